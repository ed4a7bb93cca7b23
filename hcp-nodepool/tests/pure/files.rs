//! Previews of whole files, in which some pools are broken.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_core::input::Input;
use hcp_nodepool::simulate::Comparison;
use hcp_nodepool::{ConfigError, Manifests, Previews, preview_all};

const CONFIG: &str = "config: [{name: x}]";
const TUNING: &str = "tuningConfig: [{name: x}]";
const MACHINE: &str =
    "apiVersion: machineconfiguration.openshift.io/v1\nkind: MachineConfig\nmetadata: {name: m}\n";
const PROFILE: &str = "apiVersion: performance.openshift.io/v2\nkind: PerformanceProfile\nmetadata: {name: p}\nspec:\n  cpu: {reserved: 0-1, isolated: 2-7}\n";

/// Returns two lines.
fn pool(namespace: &str, fields: &str) -> String {
    format!(
        "{{apiVersion: hypershift.openshift.io/v1beta1, kind: NodePool, metadata: {{name: blue, namespace: {namespace}}}, \
         spec: {{clusterName: lab, replicas: 3, management: {{upgradeType: Replace}}, platform: {{type: None}}, \
         release: {{image: 'quay.io/ocp:4.16.2'}}, {fields}}}}}\n---\n"
    )
}

/// Returns a pool and its ConfigMap. The text begins in line 8.
fn with(key: &str, text: &str) -> String {
    let (pool, text) =
        (pool("a", if key == "config" { CONFIG } else { TUNING }), text.replace('\n', "\n    "));
    format!(
        "{pool}apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: x, namespace: a}}\ndata:\n  {key}: |\n    {text}\n---\n"
    )
}

fn compare(before: &str, after: &str) -> Result<Previews, ConfigError> {
    let read = |text| Manifests::from_input(&Input::from_bytes("f", text).unwrap());
    preview_all(&read(before)?, &read(after)?)
}

#[test]
fn each_pool_has_its_own_result() {
    let (plain, broken, unreadable) = (pool("a", ""), pool("a", CONFIG), pool("a", "taints: 1"));
    let machine = |rest| with("config", &format!("{MACHINE}{rest}"));
    let profile = |rest| with("tuning", &format!("{PROFILE}{rest}"));
    for (before, after, expected) in [
        (&plain, &plain, "leaves 3 nodes of a/blue"),
        (&String::new(), &plain, "adds a/blue"),
        (&broken, &broken, "no preview of a/blue: NodePool blue: spec.config[0] refers to"),
        (&String::new(), &broken, "no preview of a/blue"),
        (&plain, &unreadable, "no preview of a/blue: f, line 1: "),
        (&unreadable, &plain, "no preview of a/blue: f, line 1: "),
        (&broken, &machine(""), "may roll 3 nodes of a/blue"),
        (&broken, &machine("").replace("4.16.2", "4.16.3"), "rolls 3 nodes of a/blue"),
        (
            &machine("spec: {kernelType: b}"),
            &machine("spec: {kernelType: a, kernelType: b}"),
            "leaves 3 nodes of a/blue",
        ),
        (
            &profile(""),
            &with("tuning", &format!("# ours\n---\n{PROFILE}---\n# end")),
            "leaves 3 nodes of a/blue",
        ),
        (
            &plain,
            &profile("  hugePages: {}"),
            "no preview of a/blue: f, line 13: ConfigMap a/x, key \"tuning\", document 1, line 6: HyperShift refuses",
        ),
        (
            &plain,
            &profile("  net: {devices: [{vendorID: 0x8086}]}"),
            "no preview of a/blue: f, line 13: ",
        ),
        (&plain, &profile("  cpu: {}"), "no preview of a/blue: f, line 13: "),
        (
            &plain,
            &profile("").replace("name: p}", r#"name: "\e[2J\nb"}"#),
            r"profile openshift-node-performance-\u{1b}[2J\nb",
        ),
    ] {
        let other = pool("b", "");
        let all = compare(
            &format!("{before}{other}"),
            &format!("{after}{}", other.replace("4.16.2", "4.16.3")),
        )
        .unwrap();
        let said = all.to_string();
        assert!(
            said.contains(expected) && said.contains("rolls 3 nodes of b/blue"),
            "{expected}\n{said}"
        );
        assert!(!said.contains("deletes") && !said.contains('\u{1b}'), "{said}");
        assert_eq!(all.is_complete(), !expected.starts_with("no preview"), "{said}");
        let json = &serde_json::json!(all)["pools"][all.pools.len() - 1];
        assert_eq!([&json["namespace"], &json["changes"][0]["effect"]], ["b", "rolls"]);
    }
}

#[test]
fn input_that_may_lack_pools_is_an_error() {
    assert!(matches!(compare("kind: Pod", "kind: Pod"), Err(ConfigError::NoPools)));
    for after in ["", "kind: [", "apiVersion: v1\nitems: []"] {
        assert!(matches!(compare(&pool("a", ""), after), Err(ConfigError::Read(_))), "{after}");
    }
}

#[test]
fn a_setting_of_a_simulation_is_used_or_refused() {
    let finishes = |pool: &str, run: &str| {
        let text = format!(
            "pool: {{{pool}}}\nminutes: 60\nruns: [{{name: a, strategy: {{update: blueGreen}}, {run}}}]"
        );
        Some(Comparison::from_input(&Input::from_text(&text)).ok()?.run()[0].1.finished)
    };
    assert_eq!(finishes("", ""), Some(true));
    assert_eq!(finishes("events: {0: [{bad: 4.16.2}]}", "events: {0: [uncordoned]}"), Some(false));
    assert_eq!(finishes("", "events: {'0': [{bad: 4.16.2}]}"), Some(false));
    assert_eq!(finishes("", "event: {}"), None);
    assert_eq!(finishes("nodes: 4000000000", ""), None);
}

#[test]
fn a_stale_copy_in_another_file_does_not_hide_a_change() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("a.yaml"), pool("a", CONFIG)).unwrap();
    let with_copy = |fields| {
        std::fs::write(directory.path().join("z.yaml"), pool("a", fields)).unwrap();
        Manifests::from_input(&Input::read([&directory]).unwrap())
    };
    with_copy(CONFIG).unwrap();
    assert!(with_copy("").unwrap_err().to_string().contains("a.yaml, line 1 has another version"));
}

#[test]
fn a_copy_in_another_wrapper_does_not_hide_a_change() {
    let wrapped = |cluster: &str, fields| {
        let pool = pool("a", fields).replace("\n---\n", "");
        format!(
            "{{apiVersion: work.open-cluster-management.io/v1, kind: ManifestWork, \
             metadata: {{name: w, namespace: {cluster}}}, spec: {{workload: {{manifests: [{pool}]}}}}}}\n---\n"
        )
    };
    let after_east = |text: String| Manifests::from_yaml(&(wrapped("east", CONFIG) + &text));
    after_east(wrapped("west", CONFIG)).unwrap();
    let error = after_east(wrapped("west", "")).unwrap_err().to_string();
    assert!(error.contains("has another version of NodePool"), "{error}");
    // A change that is appended by hand still counts.
    assert_eq!(after_east(pool("a", "")).unwrap(), Manifests::from_yaml(&pool("a", "")).unwrap());
}
