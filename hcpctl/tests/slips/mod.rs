//! Ordinary mistakes on the command line get a message that says what to type.

use crate::{ends, hcpctl, help};

/// The mistake, its exit code, and a part of the advice.
const SLIPS: &[(&str, i32, &str)] = &[
    // The sibling of the right command.
    ("etcd restore clusters/prod", 2, "hcpctl restore clusters/prod"),
    ("restore main", 2, "hcpctl etcd restore main"),
    ("restore main --statefulset db/kv", 2, "hcpctl etcd restore main"),
    ("recover clusters/prod", 2, "hcpctl restore clusters/prod"),
    ("accept main", 2, "hcpctl backup accept main"),
    ("status --endpoints 127.0.0.1:1", 2, "hcpctl etcd status"),
    ("serve --statefulset db/kv", 2, "hcpctl etcd protect main"),
    ("skew clusters/prod", 2, "hcpctl upgrade check"),
    ("pool status -f examples/data/fleet clusters/workers", 2, "`hcpctl status` takes -f"),
    ("status --watch", 2, "use `hcpctl serve`"),
    // A command in the wrong group, or a group without its command.
    ("backup restore", 2, "hcpctl restore clusters/prod"),
    ("backup restore main", 2, "hcpctl etcd restore main"),
    ("etcd backup", 2, "hcpctl backup take"),
    ("repair clusters/prod", 2, "hcpctl etcd repair"),
    ("list backups", 2, "hcpctl backup list"),
    ("scale clusters/workers", 2, "hcpctl pool scale"),
    ("upgrade clusters/prod", 2, "check, plan, run, status"),
    ("upgrade --to 4.18", 2, "hcpctl upgrade plan"),
    ("backup clusters/prod", 2, "hcpctl backup take clusters/prod"),
    // The words of other tools, and typing errors.
    ("backup create", 2, "hcpctl backup take"),
    ("backup rm main", 2, "hcpctl backup delete"),
    ("etcd defrag", 2, "hcpctl etcd maintain"),
    ("-n backup etcd member list", 2, "hcpctl etcd status"),
    ("etcd snapshot save a.db", 2, "hcpctl backup take"),
    ("get", 2, "hcpctl status"),
    ("migrate clusters/prod", 2, "hcpctl move"),
    ("resume clusters/prod", 2, "hcpctl unpause"),
    ("must-gather", 2, "hcpctl dump"),
    ("stauts", 2, "hcpctl status"),
    ("status --json", 2, "write -o json"),
    ("restore clusters/prod --from-backup a", 2, "write --backup ID"),
    ("serve --port 80", 2, "write --listen ADDRESS"),
    ("pause clusters/prod --for 2h", 2, "write --until now+2h"),
    // An argument in the wrong place.
    ("status --cluster clusters/prod", 2, "write the cluster without --cluster"),
    ("dump cluster --name prod", 2, "write the cluster as NAMESPACE/NAME"),
    ("upgrade check --to quay.io/ocp:4.18.9-multi", 2, "write VERSION=IMAGE"),
    ("--store . backup list main", 2, "write --store after the name"),
    ("status Cargo.toml", 3, "write -f Cargo.toml"),
    ("status examples/data/fleet", 2, "write -f examples/data/fleet"),
    ("upgrade status examples/data/preflight.yaml", 3, "write -f examples/data/preflight.yaml"),
    ("skew examples/data", 2, "write -f examples/data"),
    ("metrics lint examples/data", 2, "write -f examples/data"),
    ("serve -f deploy/base/config.yaml", 3, "write --config deploy/base/config.yaml"),
    ("serve deploy/base/config.yaml", 2, "write --config deploy/base/config.yaml"),
    // A wrong or missing value.
    ("pause clusters/prod --until 2h", 2, "--until now+2h"),
    ("backup import main a.db --time yesterday", 2, "now-30m"),
    ("pool scale clusters/workers --to 0", 2, "--to zero"),
    ("backup take --statefulset db/kv", 2, "hcpctl backup take main --statefulset db/kv"),
    ("serve --listen 127.0.0.1", 2, "write an IP address and a port"),
    ("etcd protect main --listen :8080", 2, "write an IP address and a port"),
    (
        "status -f examples/data/fleet examples/data/preflight.yaml",
        3,
        "write -f examples/data/preflight.yaml",
    ),
    ("etcd status main", 2, "hcpctl etcd status --endpoints"),
];

fn commands(text: &str) -> Vec<String> {
    let joined = text.replace("\\\n", "");
    joined.lines().filter(|line| line.starts_with("  hcpctl ")).map(str::to_owned).collect()
}

/// The unit tests of the program parse each example of each help.
#[test]
fn each_slip_gets_advice_whose_commands_are_examples_of_the_help() {
    let examples: Vec<_> = help::all().iter().flat_map(|help| commands(&help.page)).collect();
    let mut unhelpful = Vec::new();
    for (line, code, advice) in SLIPS {
        let (out, err) = ends(&mut hcpctl(line), *code);
        let printed = commands(&err);
        let are_known = printed.iter().all(|command| examples.contains(command));
        if !err.contains(advice) || printed.is_empty() || !are_known || !out.is_empty() {
            unhelpful.push(format!("$ hcpctl {line}\n{err}"));
        }
    }
    assert!(unhelpful.is_empty(), "{} slips:\n{}", unhelpful.len(), unhelpful.join("\n"));
}

#[test]
fn advice_has_no_secret_and_no_misleading_guess() {
    for (line, code, unwanted) in [
        ("etcd status --password=hunter2", 2, "hunter2"),
        ("etcd health --user root:hunter2", 2, "hunter2"),
        ("backup restore main --yes", 2, "--yes"),
        ("backup restore", 2, "'history'"),
        ("status --wide", 2, "as a value"),
        ("status clusters/prod", 3, "Examples"),
        ("serve -f Cargo.toml", 3, "--config"),
    ] {
        let (_, err) = ends(&mut hcpctl(line), code);
        assert!(!err.contains(unwanted), "{line}\n{err}");
    }
}

#[test]
fn the_status_takes_the_namespace_of_a_control_plane() {
    let (out, err) = ends(&mut hcpctl("status -f examples/data/fleet -n clusters-dev"), 1);
    assert!(out.contains("clusters/dev") && !out.contains("clusters/shop"), "{out}{err}");
}

#[test]
fn the_status_without_a_kubeconfig_suggests_a_login_or_a_dump() {
    let home = tempfile::tempdir().unwrap();
    let mut status = hcpctl("status");
    status.env("HOME", home.path()).env_remove("KUBECONFIG");
    let (_, err) = ends(&mut status, 3);
    assert!(err.contains("log in") && err.contains("add -f PATH"), "{err}");
    assert!(!err.contains("in-cluster"), "{err}");
}

#[test]
fn the_address_of_the_flag_wins_over_the_configuration() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap();
    let line = format!("serve --filename examples/data/fleet --listen {address}");
    let (_, err) = ends(&mut hcpctl(&line), 3);
    assert!(err.contains(&format!("cannot listen on {address}")), "{err}");
}

#[test]
fn an_unknown_name_gets_the_clusters_of_the_dump() {
    let (_, err) = ends(&mut hcpctl("status -f examples/data/fleet prd"), 3);
    assert!(err.contains("its clusters are: ") && err.contains("clusters/prod"), "{err}");
}

#[test]
fn a_namespace_selects_in_files_as_it_does_in_a_cluster() {
    let sample = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/preflight.yaml");
    let copy = tempfile::NamedTempFile::new().unwrap();
    let text = std::fs::read_to_string(sample).unwrap();
    std::fs::write(&copy, text.replace("namespace: clusters", "namespace: staging")).unwrap();
    let line = format!("status -f examples/data/fleet -f {} -o json", copy.path().display());
    for (flags, expected) in [
        ("-n staging", "staging"),
        ("-n clusters prod", "clusters"),
        ("-n staging -A", "clusters staging"),
        ("-n nosuch", "clusters staging"),
    ] {
        let output = hcpctl(&format!("{line} {flags}")).output().unwrap();
        let fleet: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let names =
            fleet["clusters"].as_array().unwrap().iter().map(|it| it["cluster"].as_str().unwrap());
        let namespaces: std::collections::BTreeSet<_> =
            names.filter_map(|name| name.split('/').next()).collect();
        assert_eq!(Vec::from_iter(namespaces).join(" "), expected, "{flags}");
        let is_noted =
            String::from_utf8_lossy(&output.stderr).contains("no cluster in the namespace");
        assert_eq!(is_noted, flags.contains("nosuch"));
    }
}

#[test]
fn a_key_in_place_of_a_path_is_not_repeated() {
    let key = "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----";
    for flag in [vec![format!("--key={key}")], vec!["--key".to_owned(), key.to_owned()]] {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_hcpctl"));
        let output = command.env_clear().args(["etcd", "status"]).args(flag).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(error.contains("give the path") && !error.contains("c2VjcmV0"), "{error}");
    }
}
