//! `config_hash` tells configurations apart exactly where HyperShift's own encoding does.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use hcp_nodepool::{Manifests, config_hash, hypershift_hash};
use serde_json::json;

const MACHINE_CONFIG: &str = "\
apiVersion: machineconfiguration.openshift.io/v1
kind: MachineConfig
metadata:
  name: 99-chrony
spec:
  kernelArguments: [quiet]
  config:
    ignition: {version: 3.2.0}
    storage:
      files:
      - {path: /etc/a, mode: 0644, contents: {source: 'data:,a'}}
      - {path: /etc/b, mode: 0600, contents: {source: 'data:,b'}}
";

const KUBELET_CONFIG: &str = "\
apiVersion: machineconfiguration.openshift.io/v1
kind: KubeletConfig
metadata:
  name: max-pods
spec:
  kubeletConfig: {maxPods: 300, registryBurst: 10}
";

const MIRRORS: &str = "\
apiVersion: config.openshift.io/v1
kind: ImageDigestMirrorSet
metadata:
  name: site
spec:
  imageDigestMirrors: [{source: quay.io, mirrors: [mirror.example.com/quay]}]
";

/// Edits that look alike and differ in effect: the manifest, and what is replaced in it.
const EDITS: &[(&str, &str, &str)] = &[
    (MACHINE_CONFIG, "spec:", "# A comment.\nspec:"),
    (MACHINE_CONFIG, "mode: 0644", "mode: 420"),
    (MACHINE_CONFIG, "mode: 0644", "mode: 0o644"),
    (MACHINE_CONFIG, "mode: 0644", "mode: 644"),
    (MACHINE_CONFIG, "[quiet]", "\n  - quiet"),
    (MACHINE_CONFIG, "[quiet]", "[quiet, nosmt]"),
    (MACHINE_CONFIG, "[quiet]", "[nosmt, quiet]"),
    (MACHINE_CONFIG, "[quiet]", "[]"),
    (MACHINE_CONFIG, "[quiet]", "null"),
    (MACHINE_CONFIG, "  kernelArguments: [quiet]\n", ""),
    (MACHINE_CONFIG, "[quiet]", "[quiet]\n  fips: false"),
    (MACHINE_CONFIG, "[quiet]", "[quiet]\n  fips: true"),
    (MACHINE_CONFIG, "[quiet]", "[quiet]\n  kernelType: ''"),
    (MACHINE_CONFIG, "[quiet]", "[quiet]\n  kernelType: realtime"),
    (MACHINE_CONFIG, "[quiet]", "[quiet]\n  extensions: []"),
    (MACHINE_CONFIG, "[quiet]", "[quiet]\n  kernelArgument: [nosmt]"),
    (MACHINE_CONFIG, "3.2.0}", "3.2.0, config: {}}"),
    (MACHINE_CONFIG, "3.2.0}", "3.2.0, config: null}"),
    (MACHINE_CONFIG, "{version: 3.2.0}", "{version: '3.2.0'}"),
    (MACHINE_CONFIG, "99-chrony", "99-chrony\n  labels: {}"),
    (MACHINE_CONFIG, "99-chrony", "99-chrony\n  labels: {team: a}"),
    (MACHINE_CONFIG, "99-chrony", "99-chrony\n  annotations: {team: a}"),
    (
        MACHINE_CONFIG,
        "99-chrony",
        "99-chrony\n  labels: {machineconfiguration.openshift.io/role: infra}",
    ),
    (MACHINE_CONFIG, "99-chrony", "99-chrony-2"),
    (MACHINE_CONFIG, "'data:,a'", "\"data:,a\", verification: {}"),
    (MACHINE_CONFIG, "path: /etc/a, mode: 0644", "mode: 0644, path: /etc/a"),
    (KUBELET_CONFIG, "maxPods: 300, registryBurst: 10", "registryBurst: 10, maxPods: 300"),
    (KUBELET_CONFIG, "maxPods: 300", "maxPods: 250"),
    (KUBELET_CONFIG, "spec:", "spec:\n  logLevel: 0"),
    (KUBELET_CONFIG, "spec:", "spec:\n  logLevel: null"),
    (KUBELET_CONFIG, "spec:", "spec:\n  autoSizingReserved: false"),
    (KUBELET_CONFIG, "spec:", "spec:\n  machineConfigPoolSelector: {matchLabels: {a: b}}"),
    (MIRRORS, "spec:", "# A comment.\nspec:"),
    (MIRRORS, "[{", "[ {"),
    (MIRRORS, "quay.io,", "docker.io,"),
];

/// Every edit on its own, and the manifests in other orders.
fn variants() -> Vec<Vec<String>> {
    let all = [MACHINE_CONFIG, KUBELET_CONFIG, MIRRORS];
    let edited = EDITS.iter().map(|(manifest, from, to)| {
        let new = manifest.replacen(from, to, 1);
        assert_ne!(new, *manifest, "{from} is not there");
        all.map(|text| if text == *manifest { new.clone() } else { text.to_owned() }).to_vec()
    });
    let [a, b, c] = all.map(str::to_owned);
    let orders = [
        vec![a.clone(), b.clone(), c.clone()],
        vec![c.clone(), a.clone(), b.clone()],
        vec![a.clone(), a.clone(), b.clone(), c],
        vec![a, b],
    ];
    orders.into_iter().chain(edited).collect()
}

/// Our hash of a pool whose ConfigMaps hold one manifest each.
fn ours(manifests: &[String]) -> String {
    let name = |index| format!("config-{index}");
    let config: Vec<_> = (0..manifests.len()).map(|index| json!({ "name": name(index) })).collect();
    let mut items = vec![json!({
        "apiVersion": "hypershift.openshift.io/v1beta1",
        "kind": "NodePool",
        "metadata": { "name": "workers", "namespace": "clusters" },
        "spec": {
            "clusterName": "prod",
            "release": { "image": "quay.io/ocp:4.16.2" },
            "platform": { "type": "None" },
            "management": { "upgradeType": "Replace" },
            "config": config,
        },
    })];
    items.extend(manifests.iter().enumerate().map(|(index, text)| {
        let metadata = json!({ "name": name(index), "namespace": "clusters" });
        let data = json!({ "config": text });
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data })
    }));
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": items }).to_string();
    let manifests = Manifests::from_yaml(&list).unwrap();
    config_hash(&manifests, &manifests.pools[0]).unwrap()
}

/// HyperShift's hash of each variant.
fn theirs(variants: &[Vec<String>]) -> Vec<String> {
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("hypershift");
    let build = Command::new("go")
        // With the settings of `cargo xtask assets`, Go reuses the packages that it has compiled.
        .env("CGO_ENABLED", "0")
        .args(["build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-o"])
        .arg(&program)
        .arg(".")
        .current_dir(
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../../hcp-nodepool/tests/hypershift"),
        )
        .status();
    assert!(build.expect("this test needs `go` on PATH").success(), "go build failed");
    let mut child =
        Command::new(program).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let input: String = variants.iter().map(|texts| json!(texts).to_string() + "\n").collect();
    let mut stdin = child.stdin.take().unwrap();
    let writer = std::thread::spawn(move || stdin.write_all(input.as_bytes()).unwrap());
    let output = child.wait_with_output().unwrap();
    writer.join().unwrap();
    assert!(output.status.success(), "the oracle failed: {}", output.status);
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn two_configurations_are_equal_for_us_if_they_are_for_hypershift() {
    let variants = variants();
    let theirs = theirs(&variants);
    assert_eq!(theirs.len(), variants.len());
    let ours: Vec<_> = variants.iter().map(|texts| ours(texts)).collect();
    let (mut equal, mut wrong) = (0, Vec::new());
    for (a, b) in (0..ours.len()).flat_map(|b| (0..b).map(move |a| (a, b))) {
        equal += u32::from(theirs[a] == theirs[b]);
        if (ours[a] == ours[b]) != (theirs[a] == theirs[b]) {
            wrong.push(format!("{:#?}\n{:#?}", variants[a], variants[b]));
        }
    }
    assert!(wrong.is_empty(), "{} pairs differ, first\n{}", wrong.len(), wrong[0]);
    assert!(equal > 50, "only {equal} pairs are equal");
}

/// Source: the table of HyperShift's `config_test.go`.
#[test]
fn the_hash_of_hypershift_is_exact() {
    let base = ["test config", "4.7.0", "pull-secret", "trust-bundle", "global config", ""];
    let with = |index: usize, text| {
        let mut parts = base;
        parts[index] = text;
        hypershift_hash(&parts)
    };
    assert_eq!(with(1, "4.8.0"), "27bb7699");
    assert_eq!(with(0, "different"), "25f99ac5");
    assert_eq!(with(2, "different"), "d0d6f6e9");
    assert_eq!(with(3, "different"), "42d42744");
    assert_eq!(with(4, "different"), "e916ddfe");
    assert_eq!(with(5, "rhel-10"), "2dbbd41b");
    assert_eq!(hypershift_hash(&["test config", "pull-secret", "trust-bundle"]), "85234650");
    assert_eq!(hypershift_hash(&["nodepool-1"]), "9fefc949");
}
