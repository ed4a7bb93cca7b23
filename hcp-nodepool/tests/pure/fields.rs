//! Fields in the wrong place, in every kind that a pool takes.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_core::input::Input;
use hcp_nodepool::check_config;
use serde_json::json;

fn findings(text: &str) -> Option<Vec<String>> {
    let input = Input::from_bytes("a.yaml", text).unwrap();
    let objects: Vec<_> = input.objects().map(Result::unwrap).collect();
    Some(check_config(&objects)?.findings.iter().map(ToString::to_string).collect())
}

fn manifest(kind: &str, spec: &str) -> String {
    let version = match kind {
        "Tuned" => "tuned.openshift.io/v1",
        "PerformanceProfile" => "performance.openshift.io/v2",
        "ImageDigestMirrorSet" | "ClusterImagePolicy" => "config.openshift.io/v1",
        "ImageContentSourcePolicy" => "operator.openshift.io/v1alpha1",
        _ => "machineconfiguration.openshift.io/v1",
    };
    format!("apiVersion: {version}\nkind: {kind}\nmetadata: {{name: a}}\nspec: {{{spec}}}\n")
}

fn config_map(key: &str, text: &str) -> String {
    let map = json!({ "kind": "ConfigMap", "metadata": { "name": "a" }, "data": { key: text } });
    map.to_string()
}

/// Returns the findings of a manifest alone, and in its ConfigMap.
fn in_both_forms(kind: &str, spec: &str) -> [Vec<String>; 2] {
    let text = manifest(kind, spec);
    let key = if matches!(kind, "Tuned" | "PerformanceProfile") { "tuning" } else { "config" };
    [findings(&text).unwrap(), findings(&config_map(key, &text)).unwrap()]
}

fn ignition(fields: &str) -> String {
    format!("config: {{ignition: {{version: 3.2.0}}, {fields}}}")
}

fn assert_one(kind: &str, spec: &str, start: &str, end: &str) {
    for found in in_both_forms(kind, spec) {
        let is_right = found.len() == 1 && found[0].starts_with(start) && found[0].ends_with(end);
        assert!(is_right, "{kind} {spec}\n{found:#?}");
    }
}

#[test]
fn a_misplaced_field_is_one_refusal_that_names_its_place() {
    let of_ignition = [
        ("storage: {files: [{contents: {path: /a}}]}", "spec.config.storage.files[0].path"),
        ("storage: {files: [{path: /a, source: 'data:,'}]}", "files[0].contents.source"),
        ("files: [{path: /a}]", "spec.config.storage.files"),
        ("storage: {systemd: {units: []}}", "spec.config.systemd"),
        ("kernelArguments: [nosmt]", "to spec.kernelArguments"),
    ];
    for (fields, place) in of_ignition {
        assert_one("MachineConfig", &ignition(fields), "refusal field-misplaced", place);
    }
    for (kind, spec, place) in [
        ("MachineConfig", "config: {version: 3.2.0}", "spec.config.ignition.version"),
        ("MachineConfig", "storage: {}", "spec.config.storage"),
        ("KubeletConfig", "maxPods: 500", "spec.kubeletConfig.maxPods"),
        ("KubeletConfig", "kubeletConfig: {autoSizingReserved: true}", "spec.autoSizingReserved"),
        ("ContainerRuntimeConfig", "pidsLimit: 9", "spec.containerRuntimeConfig.pidsLimit"),
        ("ImageDigestMirrorSet", "mirrors: [a.example]", "imageDigestMirrors[0].mirrors"),
        ("ImageContentSourcePolicy", "source: a.example", "repositoryDigestMirrors[0].source"),
        ("ClusterImagePolicy", "rootOfTrust: {}", "spec.policy.rootOfTrust"),
        ("Tuned", "recommend: [{profile: a}], priority: 9", "spec.recommend[0].priority"),
        ("Tuned", "profile: [{name: a, data: b, recommend: []}]", "to spec.recommend"),
        ("PerformanceProfile", "cpu: {reserved: '0'}, isolated: '1'", "spec.cpu.isolated"),
    ] {
        assert_one(kind, spec, "refusal field-misplaced", place);
    }
}

#[test]
fn other_mistakes_have_rules_of_their_own() {
    let file = |fields: &str| ignition(&format!("storage: {{files: [{{{fields}}}]}}"));
    for (kind, spec, start, end) in [
        ("MachineConfig", &*file("path: /a, mode: '0644'"), "refusal field-value", "a number"),
        ("MachineConfig", &file("path: '${PATH}'"), "refusal field-value", "an absolute path"),
        ("MachineConfig", &file("mode: 420"), "refusal field-missing", "add it"),
        ("MachineConfig", "kernelarguments: []", "refusal field-misspelt", "kernelArguments"),
        ("MachineConfig", "config: {ignition: {version: '3.2'}}", "refusal field-value", "3.2.0"),
        ("MachineConfig", "config: {ignition: {version: 2.2.0}, networkd: {}}", "notice", "3.2.0"),
        ("KubeletConfig", "kubeletConfig: {maxPod: 9}", "warning field-unknown", "the field"),
        ("Tuned", "profiles: []", "refusal field-unknown", "the field"),
        ("Tuned", "profile: [{data: 'name: a'}]", "refusal field-missing", "add it"),
    ] {
        assert_one(kind, spec, start, end);
    }
}

#[test]
fn right_manifests_have_no_finding() {
    let machine = ignition(
        "storage: {files: [{path: /a, mode: 0644, overwrite: yes, user: {name: core}, \
         contents: {source: 'data:,', verification: {}}}]}, passwd: {}, \
         systemd: {units: [{name: a.service, enabled: true, dropins: [{name: a, contents: b}]}]}",
    );
    for (kind, spec) in [
        ("MachineConfig", &*machine),
        ("MachineConfig", "config: null, kernelArguments: [nosmt], fips: false, osImageURL: ''"),
        // The reader of this part ignores the case.
        ("KubeletConfig", "kubeletConfig: {maxpods: 500, systemReserved: {cpu: 500m}}"),
        ("ContainerRuntimeConfig", "containerRuntimeConfig: {logLevel: debug, logSizeMax: 5}"),
        ("ImageDigestMirrorSet", "imageDigestMirrors: [{source: a.example, mirrors: [b.example]}]"),
        (
            "Tuned",
            "recommend: [{profile: a, priority: 9, match: [{label: a, match: [{label: b}]}]}]",
        ),
        ("PerformanceProfile", "cpu: {reserved: '0', isolated: 1-3}, nodeSelector: {a: ''}"),
    ] {
        assert_eq!(in_both_forms(kind, spec), [[""; 0]; 2], "{kind} {spec}");
    }
}

#[test]
fn a_config_map_counts_if_a_pool_names_it_or_if_it_has_a_known_kind() {
    let pool = "{kind: NodePool, spec: {config: [{name: a}]}}";
    for (key, text, cause) in [
        ("config", "{apiVersion: v1, kind: Pod}", "HyperShift accepts no \"Pod\""),
        ("config", "etcd: [", "manifest-refused"),
        ("config.yaml", &manifest("MachineConfig", ""), "data.config has no text"),
    ] {
        let map = config_map(key, text);
        assert_eq!(findings(&map), None, "{text}");
        let found = findings(&format!("{map}\n---\n{pool}")).unwrap();
        assert!(found.len() == 1 && found[0].contains(cause), "{found:#?}");
    }
    let found = findings(&config_map("config", &manifest("Tuned", ""))).unwrap();
    assert!(found[0].contains("the NodePool lists in spec.tuningConfig"), "{found:#?}");
    let without_bar = "{kind: ConfigMap, data: {config: {kind: MachineConfig}}}";
    assert!(findings(without_bar).unwrap()[0].contains("below \"config: |\""));
}
