//! Checks of upgrades, from the states that `HyperShift`'s controllers write.
#![cfg(all(feature = "api", feature = "yaml"))]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::changes::{change_conditions, merge};
use hcp_core::Severity;
use hcp_core::upgrade::{Cluster, Fleet, Release, UpgradeCheck, UpgradePolicy};
use jiff::Timestamp;
use proptest::prelude::*;
use serde::Deserialize;
use serde_json::{Value, json};

const SAMPLE: &str = include_str!("../../../examples/data/preflight.yaml");
const STATES: &str = include_str!("../data/upgrade/states.yaml");
const UNCHECKED: &str = "release-unchecked";

fn now() -> Timestamp {
    "2026-03-01T12:00:00Z".parse().unwrap()
}

/// The release with this tag. Without an architecture, it is `x86_64`.
fn release(tag: &str) -> Release {
    let version = tag.trim_end_matches("-multi");
    let architecture = if version == tag { "-x86_64" } else { "" };
    let image = format!("quay.io/openshift-release-dev/ocp-release:{tag}{architecture}");
    Release::new(version, &image).unwrap()
}

/// The objects of the sample: the `ConfigMap`, `prod`, `prod-workers`, `prod-metal`, `stage`, `stage-workers`.
fn sample() -> Vec<Value> {
    serde_saphyr::from_multiple(SAMPLE).unwrap()
}

/// These tests have no update graph, so their user accepts that the release is not checked.
fn without_graph() -> UpgradePolicy {
    let mut policy = UpgradePolicy::default();
    policy.accepted.insert(UNCHECKED.to_owned());
    policy
}

fn fleet(objects: Vec<Value>) -> Fleet {
    Fleet::from_objects(objects.into_iter().flat_map(hcp_core::api::read::from_value))
}

fn cluster<'a>(fleet: &'a Fleet, name: &str) -> Cluster<'a> {
    fleet.clusters().find(|cluster| cluster.name() == name).unwrap()
}

fn check(objects: Vec<Value>, target: &str) -> UpgradeCheck {
    let fleet = fleet(objects);
    cluster(&fleet, "clusters/prod").check_upgrade(&release(target), &without_graph(), now())
}

/// Severity and rule of each finding, and its object unless that is the cluster. Notices are left out,
/// and so is the warning that [`without_graph`] causes.
fn findings(check: &UpgradeCheck) -> Vec<String> {
    let findings = check.findings().iter().map(hcp_core::Finding::row);
    let findings = findings.filter(|row| row.severity > Severity::Notice && row.rule != UNCHECKED);
    let describe = |row: hcp_core::FindingRow| {
        let object = if row.object.starts_with("HostedCluster") { "" } else { &*row.object };
        format!("{} {} {object}", row.severity, row.rule).trim_end().to_owned()
    };
    findings.map(describe).collect()
}

fn steps(check: &UpgradeCheck) -> Vec<String> {
    check.steps().iter().map(ToString::to_string).collect()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct State {
    name: String,
    running: Option<String>,
    operator: Option<Vec<String>>,
    #[serde(default)]
    cluster: Value,
    #[serde(default)]
    workers: Value,
    #[serde(default)]
    metal: Value,
    target: Option<String>,
    #[serde(default)]
    via: Vec<String>,
    #[serde(default)]
    accepted: Vec<String>,
    finds: Vec<String>,
    says: Option<String>,
    steps: Vec<String>,
    images: Option<Vec<String>>,
}

/// Applies a merge patch, and the changes of conditions and of their generation in it.
fn change(object: &mut Value, mut patch: Value) {
    let Some(fields) = patch.as_object_mut() else { return };
    let (conditions, generation) = (fields.remove("conditions"), fields.remove("generation"));
    merge(object, &patch);
    if let Some(conditions) = conditions {
        change_conditions(object, &conditions);
    }
    if let Some(generation) = generation {
        for condition in object["status"]["conditions"].as_array_mut().unwrap() {
            condition["observedGeneration"] = generation.clone();
        }
    }
}

#[test]
fn every_state_that_hypershift_writes_gets_the_right_answer() {
    let states: Vec<State> = serde_saphyr::from_str(STATES).unwrap();
    assert!(states.len() >= 45);
    for state in states {
        let mut objects = sample();
        if let Some(versions) = state.operator {
            objects[0]["data"]["supported-versions"] =
                json!({ "versions": versions }).to_string().into();
        }
        for object in &mut objects[1..4] {
            let running = state.running.as_deref().unwrap_or("4.16.20");
            *object =
                serde_json::from_str(&object.to_string().replace("4.16.20", running)).unwrap();
        }
        change(&mut objects[1], state.cluster);
        change(&mut objects[2], state.workers);
        change(&mut objects[3], state.metal);
        let mut policy = without_graph();
        policy.via = state.via.iter().map(|tag| release(tag)).collect();
        policy.accepted.extend(state.accepted);
        let target = release(state.target.as_deref().unwrap_or("4.17.12"));
        let fleet = fleet(objects);
        let check = cluster(&fleet, "clusters/prod").check_upgrade(&target, &policy, now());
        let (name, text) = (state.name, check.to_string());
        assert_eq!(findings(&check), state.finds, "{name}\n{text}");
        assert_eq!(steps(&check), state.steps, "{name}\n{text}");
        assert!(text.contains(&state.says.unwrap_or_default()), "{name}\n{text}");
        assert!(text.lines().skip(1).all(|line| line.starts_with("  ")), "{name}\n{text}");
        if let Some(images) = state.images {
            let found =
                check.steps().iter().map(|step| step.image.split_once([':', '@']).unwrap().1);
            assert_eq!(found.collect::<Vec<_>>(), images, "{name}");
        }
        let refused = state.finds.iter().any(|finding| finding.starts_with("refusal"));
        assert_eq!(check.is_allowed(), !refused, "{name}");
    }
}

#[test]
fn a_check_is_printed_with_its_findings_and_steps() {
    let etcd = include_str!("../../../examples/data/preflight_etcd.yaml");
    let fleet = Fleet::from_yaml(&[SAMPLE, etcd].concat()).unwrap();
    let target = release("4.17.12");
    let checks = fleet
        .clusters()
        .map(|cluster| cluster.check_upgrade(&target, &without_graph(), now()).to_string());
    insta::assert_snapshot!(checks.collect::<Vec<_>>().join("\n\n"));
}

#[test]
fn a_patch_needs_no_upgradeable_cluster_and_a_downgrade_is_refused() {
    let mut objects = sample();
    change_conditions(
        &mut objects[1],
        &json!({ "ClusterVersionUpgradeable": { "status": "False" } }),
    );
    assert_eq!(findings(&check(objects, "4.16.31")), [""; 0]);
    assert_eq!(findings(&check(sample(), "4.15.30")).first().unwrap(), "refusal minor-downgrade");
    let down = check(sample(), "4.16.19");
    assert_eq!(findings(&down)[0], "refusal patch-downgrade");
    assert!(
        findings(&down).contains(&"warning pool-ahead NodePool clusters/prod-metal".to_owned())
    );
    assert_eq!(steps(&check(sample(), "4.16.20")), [""; 0]);
}

#[test]
fn the_operator_limits_the_versions_of_each_platform() {
    assert_eq!(
        findings(&check(sample(), "4.18.3")),
        ["refusal minor-skip", "refusal above-operator"]
    );
    let mut objects = sample();
    objects[0]["data"]["supported-versions"] = r#"{"versions":["4.15","4.14","4.13"]}"#.into();
    objects.truncate(4);
    let old = |object: &mut Value| {
        let text = object.to_string().replace("4.16.20", "4.13.5");
        *object = serde_json::from_str(&text).unwrap();
    };
    objects[1..].iter_mut().for_each(old);
    assert_eq!(findings(&check(objects.clone(), "4.13.9")), ["refusal below-minimum"]);
    objects[1]["spec"]["platform"] = json!({ "type": "Agent" });
    assert_eq!(findings(&check(objects, "4.13.9")), [""; 0]);
}

#[test]
fn what_is_missing_or_repeated_in_the_input_is_named_and_refused() {
    let without = |index: usize, count: usize| {
        let mut objects = sample();
        objects.drain(index..index + count);
        findings(&check(objects, "4.17.12"))
    };
    assert_eq!(without(0, 1), ["refusal operator-unknown"]);
    assert_eq!(without(2, 2), ["refusal no-node-pools"]);

    let map = "refusal unusable-object ConfigMap hypershift/supported-versions";
    let twice = [
        vec![map, "refusal operator-unknown"],
        vec!["refusal unusable-object"],
        vec!["refusal unusable-object NodePool clusters/prod-workers"],
    ];
    for (index, expected) in twice.into_iter().enumerate() {
        let mut objects = sample();
        objects.push(objects[index].clone());
        assert_eq!(fleet(objects.clone()).clusters().count(), 2);
        assert_eq!(findings(&check(objects, "4.17.12")), expected);
    }
    let mut objects = sample();
    let pools = objects.split_off(4);
    objects.push(json!({ "apiVersion": "v1", "kind": "List", "items": pools, "metadata": { "continue": "x" } }));
    assert_eq!(findings(&check(objects, "4.17.12")), ["refusal unusable-object List"]);

    let mut objects = sample();
    objects[0]["data"]["supported-versions"] = "4.17".into();
    assert_eq!(findings(&check(objects.clone(), "4.17.12")), [map, "refusal operator-unknown"]);
    let mut fleet_by_hand = fleet(objects);
    fleet_by_hand.operator = Some(hcp_core::Operator::new("4.17".parse().unwrap()).unwrap());
    let prod = cluster(&fleet_by_hand, "clusters/prod");
    let check = prod.check_upgrade(&release("4.17.12"), &without_graph(), now());
    assert_eq!(findings(&check), [""; 0]);

    let mut objects = sample();
    objects.drain(2..4);
    let mut complete = fleet(objects);
    complete.complete = true;
    let target = release("4.17.12");
    let check = cluster(&complete, "clusters/prod").check_upgrade(&target, &without_graph(), now());
    assert!(check.is_allowed(), "{check}");
}

#[test]
fn a_control_plane_without_nodes_can_be_upgraded() {
    let entry = |version: &str, state: &str| {
        let image = format!("quay.io/openshift-release-dev/ocp-release:{version}-x86_64");
        json!({ "state": state, "startedTime": "2026-02-01T09:14:02Z", "completionTime": null, "version": version, "image": image })
    };
    let release_of =
        |entry: &Value| json!({ "version": entry["version"], "image": entry["image"] });
    let without_nodes = |cluster: Value, history: Value| {
        let mut objects = sample();
        let desired = release_of(&history[0]);
        let status = json!({ "version": { "desired": desired, "history": history } });
        merge(
            &mut objects[1],
            &json!({ "spec": { "release": { "image": desired["image"] } }, "status": status }),
        );
        merge(&mut objects[1], &cluster);
        let message = json!({ "message": "Cluster operators ingress and monitoring are not available", "status": "False" });
        let payload =
            format!("Payload loaded version={} image={}", desired["version"], desired["image"]);
        change_conditions(
            &mut objects[1],
            &json!({ "ClusterVersionSucceeding": message, "ClusterVersionReleaseAccepted": { "message": payload } }),
        );
        for pool in &mut objects[2..4] {
            merge(pool, &json!({ "spec": { "replicas": 0 }, "status": { "replicas": 0 } }));
            let empty = json!({ "status": "False", "reason": "AsExpected" });
            change_conditions(
                pool,
                &json!({ "AllMachinesReady": empty, "AllNodesHealthy": empty }),
            );
        }
        objects
    };
    let rolling = json!({ "ClusterVersionProgressing": { "status": "True", "reason": "ClusterOperatorsNotAvailable" } });

    // Nobody has started the nodes since the installation. Operators before 4.20 do not report the control plane.
    let installed = entry("4.16.20", "Partial");
    let control_plane =
        json!({ "desired": release_of(&installed), "history": [entry("4.16.20", "Completed")] });
    for reported in [Value::Null, control_plane] {
        let cluster = json!({ "status": { "controlPlaneVersion": reported } });
        let mut objects = without_nodes(cluster, json!([installed]));
        change_conditions(&mut objects[1], &rolling);
        let healthy = check(objects.clone(), "4.17.12");
        assert_eq!(findings(&healthy), [""; 0], "{healthy}");
        assert_eq!(steps(&healthy)[0], "hosted cluster 4.16.20 -> 4.17.12");
        assert!(healthy.to_string().contains("no-nodes"), "{healthy}");
        objects.drain(2..4);
        assert_eq!(findings(&check(objects.clone(), "4.17.12")), ["refusal no-node-pools"]);
        change_conditions(&mut objects[1], &json!({ "Degraded": { "status": "True" } }));
        assert!(findings(&check(objects, "4.17.12")).contains(&"refusal rollout-failed".into()));
    }

    // The operator would refuse the new release for pools, and they could get no nodes any more.
    let mut history = json!([entry("4.17.12", "Partial"), installed]);
    history[1]["completionTime"] = "2026-02-02T09:00:00Z".into();
    assert_eq!(steps(&check(without_nodes(json!({}), history), "4.17.12")), [""; 0]);

    // The nodes were stopped for the night.
    let objects = without_nodes(json!({}), sample()[1]["status"]["version"]["history"].clone());
    let night = check(objects.clone(), "4.17.12");
    assert_eq!((findings(&night), night.steps().len()), (vec![], 3), "{night}");
    for nodes in [
        json!({ "spec": { "replicas": 2 } }),
        json!({ "status": { "replicas": 1 } }),
        json!({ "spec": { "autoScaling": { "min": 0, "max": 3 } } }),
    ] {
        let mut objects = objects.clone();
        merge(&mut objects[2], &nodes);
        assert!(findings(&check(objects, "4.17.12")).contains(&"refusal rollout-failed".into()));
    }

    // An upgrade began after the nodes were stopped, and has waited for them since.
    let history = json!([entry("4.17.12", "Partial"), entry("4.16.20", "Completed")]);
    let mut objects = without_nodes(json!({}), history);
    change_conditions(&mut objects[1], &rolling);
    let same = check(objects.clone(), "4.17.12");
    assert_eq!(findings(&same), [""; 0], "{same}");
    assert_eq!(steps(&same)[0], "hosted cluster 4.16.20 -> 4.17.12 (in progress)");
    let patch = check(objects.clone(), "4.17.20");
    assert_eq!(findings(&patch), [""; 0], "{patch}");
    assert_eq!(steps(&patch)[0], "hosted cluster 4.16.20 -> 4.17.20");
    // An admission webhook sees the new spec with the old status.
    let mut changed = objects.clone();
    let image = "quay.io/openshift-release-dev/ocp-release:4.17.20-x86_64";
    let spec = json!({ "release": { "image": image } });
    merge(&mut changed[1], &json!({ "metadata": { "generation": 5 }, "spec": spec }));
    let changed = check(changed, "4.17.20");
    assert_eq!(findings(&changed), ["warning age-unknown"], "{changed}");
    assert_eq!(findings(&check(objects.clone(), "4.16.30")), ["refusal minor-downgrade"]);
    objects[0]["data"]["supported-versions"] = r#"{"versions":["4.18","4.17"]}"#.into();
    assert_eq!(findings(&check(objects, "4.18.3")), ["refusal minor-skip"]);
}

#[test]
fn a_config_map_of_a_tenant_does_not_speak_for_the_operator() {
    let mut objects = sample();
    let mut tenants = objects[0].clone();
    tenants["metadata"]["namespace"] = "clusters".into();
    tenants["data"]["supported-versions"] = r#"{"versions":["4.99"]}"#.into();
    objects.push(tenants);
    assert_eq!(fleet(objects.clone()).operator.unwrap().newest(), "4.17".parse().unwrap());
    objects.remove(0);
    assert_eq!(fleet(objects).operator, None);
}

#[test]
fn one_bad_object_affects_only_its_own_cluster() {
    let bad = SAMPLE.replacen(
        "clusterName: prod\n",
        "clusterName: prod\n  replicas: many\n  nodeCount: x\n",
        1,
    );
    let bad = bad.replacen("  replicas: 3\n", "", 1);
    let fleet = Fleet::from_yaml(&bad).unwrap();
    assert_eq!(fleet.unreadable.len(), 1, "{fleet:?}");
    let policy = without_graph();
    let check = cluster(&fleet, "clusters/prod").check_upgrade(&release("4.17.12"), &policy, now());
    let expected = ["refusal unusable-object NodePool clusters/prod-workers"];
    assert_eq!(findings(&check), expected, "{check}");
    let check =
        cluster(&fleet, "clusters/stage").check_upgrade(&release("4.17.12"), &policy, now());
    assert!(!check.to_string().contains("unusable-object"), "{check}");

    // A loop over the clusters also finds a hosted cluster that cannot be read.
    let fleet =
        Fleet::from_yaml(&SAMPLE.replacen("channel: stable-4.16", "channel: [4]", 1)).unwrap();
    let check = |cluster: Cluster<'_>| cluster.check_upgrade(&release("4.17.12"), &policy, now());
    let checks: Vec<_> = fleet.clusters().map(check).collect();
    let [_, prod] = &*checks else { panic!("{checks:?}") };
    assert!(prod.to_string().starts_with("clusters/prod unknown -> 4.17.12: REFUSED"), "{prod}");
    assert!(!prod.is_allowed() && prod.to_string().contains("spec.channel"), "{prod}");

    let cut = format!("{SAMPLE}---\napiVersion: v1\nitems: []\n");
    let fleet = Fleet::from_yaml(&cut).unwrap();
    let check = check(cluster(&fleet, "clusters/prod"));
    assert!(check.to_string().contains("YAML document 7"), "{check}");

    let broken = format!("{SAMPLE}---\nkind: [\n");
    let fleet = Fleet::from_yaml(&broken).unwrap();
    assert_eq!((fleet.clusters().count(), fleet.unreadable.len()), (2, 1));
    assert!(
        !cluster(&fleet, "clusters/prod")
            .check_upgrade(&release("4.17.12"), &policy, now())
            .is_allowed()
    );
    assert!(Fleet::from_yaml("kind: [\n").unwrap_err().to_string().contains("YAML document 1"));
}

#[test]
fn a_large_fleet_is_read_from_one_text() {
    let (config_map, objects) = SAMPLE.split_once("---\n").unwrap();
    let mut text = config_map.to_owned();
    for number in 0..50 {
        let objects = objects.replace("prod", &format!("prod-{number}"));
        text += "---\n";
        text += &objects.replace("stage", &format!("stage-{number}"));
    }
    let fleet = Fleet::from_yaml(&text).unwrap();
    assert_eq!(fleet.unreadable, []);
    assert_eq!(fleet.clusters().count(), 100);
    let pools: usize = fleet.clusters().map(|cluster| cluster.node_pools.len()).sum();
    assert_eq!(pools, 150);
    let list = serde_json::to_string(&json!({ "apiVersion": "v1", "kind": "List",
        "items": serde_saphyr::from_multiple_with_options::<Value>(&text, serde_saphyr::options! { budget: None }).unwrap() }));
    assert_eq!(Fleet::from_yaml(&list.unwrap()).unwrap().clusters().count(), 100);
}

#[test]
fn several_minor_versions_need_a_release_of_each() {
    let mut objects = sample();
    objects[0]["data"]["supported-versions"] =
        r#"{"versions":["4.20","4.19","4.18","4.17","4.16","4.15","4.14"]}"#.into();
    let fleet = fleet(objects);
    let cluster = cluster(&fleet, "clusters/prod");
    let mut policy = without_graph();
    let refused = cluster.check_upgrade(&release("4.18.5"), &policy, now());
    assert_eq!(findings(&refused), ["refusal minor-skip"]);
    assert_eq!(refused.steps(), []);
    policy.via = vec![release("4.17.3"), release("4.17.12"), release("4.16.40")];
    let planned = cluster.check_upgrade(&release("4.18.5"), &policy, now());
    assert!(!planned.is_allowed(), "4.18 cannot be written now");
    assert_eq!(
        steps(&planned),
        [
            "hosted cluster 4.16.20 -> 4.17.12",
            "hosted cluster 4.17.12 -> 4.18.5",
            "node pool prod-metal 4.16.20 -> 4.18.5",
            "node pool prod-workers 4.16.20 -> 4.18.5",
        ]
    );
    // A pool of 4.16 is too old for 4.20.
    policy.via.extend([release("4.18.5"), release("4.19.2")]);
    let far = cluster.check_upgrade(&release("4.20.1"), &policy, now());
    assert_eq!(steps(&far)[3], "node pool prod-metal 4.16.20 -> 4.19.2", "{far}");
    assert_eq!(far.steps().len(), 8, "{far}");
}

#[test]
fn a_precaution_can_be_accepted_but_not_a_rule_of_the_operator() {
    let fleet = fleet(sample());
    let cluster = cluster(&fleet, "clusters/prod");
    let mut policy = without_graph();
    policy.accepted = ["minor-skip", "above-operator"].map(ToOwned::to_owned).into();
    let check = cluster.check_upgrade(&release("4.18.5"), &policy, now());
    assert_eq!(findings(&check), ["warning minor-skip", "refusal above-operator"]);
}

#[test]
fn a_release_has_the_version_of_its_tag() {
    let error = Release::new("4.17.12", "quay.io/ocp/release:4.16.3-x86_64").unwrap_err();
    assert!(error.to_string().contains("is the image of 4.16.3"), "{error}");
    for (version, image) in [
        ("4.17", "quay.io/ocp/release:4.17.12"),
        ("4.17.12", "not an image"),
        ("4.17.12", "quay.io/ocp/release"),
        ("3.11.0", "quay.io/a:b"),
    ] {
        assert!(Release::new(version, image).is_err(), "{version} {image}");
    }
    let digest = format!("quay.io/ocp/release@sha256:{}", "0".repeat(64));
    assert!(Release::new("4.17.12", &digest).is_ok());
}

#[test]
fn an_image_that_the_cluster_knows_as_another_version_is_refused() {
    let mut objects = sample();
    let version = &mut objects[1]["status"]["version"];
    let installed = version["history"][1]["image"].as_str().unwrap().to_owned();
    let offered = format!("quay.io/openshift-release-dev/ocp-release@sha256:{}", "7".repeat(64));
    version["availableUpdates"] = json!([{ "version": "4.16.30", "image": offered }]);
    let fleet = fleet(objects);
    let mirrored = offered.replace("quay.io", "registry.example");
    for (image, expected) in [(installed, "4.16.11"), (offered, "4.16.30"), (mirrored, "4.16.30")] {
        let target = Release::new("4.17.12", &image).unwrap();
        let check =
            cluster(&fleet, "clusters/prod").check_upgrade(&target, &without_graph(), now());
        assert_eq!(findings(&check), ["refusal wrong-image"], "{check}");
        assert!(check.to_string().contains(expected), "{check}");
    }
}

/// Carries out a step completely, as the controllers report it.
fn carry_out(objects: &mut [Value], step: &hcp_core::upgrade::Step) {
    let (to, image) = (step.to.to_string(), json!(step.image));
    let name = step.node_pool.as_deref().unwrap_or("prod");
    let object = objects.iter_mut().find(|object| object["metadata"]["name"] == *name).unwrap();
    object["spec"]["release"]["image"] = image.clone();
    if step.node_pool.is_some() {
        object["status"]["version"] = json!(to);
        let message = format!("Using release image: {}", step.image);
        change_conditions(object, &json!({ "ValidReleaseImage": { "message": message } }));
        return;
    }
    let entry = json!({ "state": "Completed", "startedTime": "2026-03-01T10:00:00Z", "completionTime": "2026-03-01T11:00:00Z", "version": to, "image": image });
    object["status"]["version"]["desired"] = json!({ "version": to, "image": image });
    object["status"]["version"]["history"].as_array_mut().unwrap().insert(0, entry);
    let message = format!("Payload loaded version=\"{to}\" image=\"{}\"", step.image);
    change_conditions(object, &json!({ "ClusterVersionReleaseAccepted": { "message": message } }));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: crate::repeats(40, 100), failure_persistence: None, ..ProptestConfig::default() })]

    /// Each step is allowed when its turn comes, and the steps that are computed then are the rest of the plan.
    #[test]
    fn a_plan_holds_until_its_end(
        start in 14_u16..20, up in 0_u16..4, behind in prop::collection::vec(0_u16..6, 2), operator in 18_u16..23, upgradeable: bool,
    ) {
        let mut objects = sample();
        let versions: Vec<_> = (12..=operator).rev().map(|minor| format!("4.{minor}")).collect();
        objects[0]["data"]["supported-versions"] = json!({ "versions": versions }).to_string().into();
        let at = |object: &mut Value, minor: u16| {
            *object = serde_json::from_str(&object.to_string().replace("4.16.20", &format!("4.{minor}.20"))).unwrap();
        };
        at(&mut objects[1], start);
        at(&mut objects[2], start.saturating_sub(behind[0]).max(10));
        at(&mut objects[3], start.saturating_sub(behind[1]).max(10));
        if !upgradeable {
            change_conditions(&mut objects[1], &json!({ "ClusterVersionUpgradeable": { "status": "False" } }));
        }
        let mut policy = without_graph();
        policy.via = (12..24).map(|minor| release(&format!("4.{minor}.30"))).collect();
        let target = release(&format!("4.{}.40", start + up));
        let check = |objects: &[Value]| {
            let fleet = fleet(objects.to_vec());
            cluster(&fleet, "clusters/prod").check_upgrade(&target, &policy, now())
        };
        let first = check(&objects);
        prop_assert!(!first.is_allowed() || !first.steps().is_empty(), "{}", first);
        for (done, step) in first.steps().iter().enumerate() {
            let again = check(&objects);
            prop_assert_eq!(steps(&again), &steps(&first)[done..], "{}", again);
            if step.node_pool.is_none() {
                let next = release(&step.to.to_string());
                let fleet = fleet(objects.clone());
                let single = cluster(&fleet, "clusters/prod").check_upgrade(&next, &without_graph(), now());
                prop_assert!(single.is_allowed(), "{}", single);
            }
            carry_out(&mut objects, step);
        }
        if !first.steps().is_empty() {
            let last = check(&objects);
            prop_assert!(last.is_allowed() && last.steps().is_empty(), "{}", last);
        }
    }
}

#[test]
fn an_operator_without_a_ready_pod_is_a_warning() {
    for (status, expected) in [
        (json!({ "observedGeneration": 1 }), true),
        (json!({ "observedGeneration": 1, "readyReplicas": 1 }), false),
        (json!({}), false),
    ] {
        let metadata = json!({ "namespace": "hypershift", "name": "operator" });
        let operator = json!({ "apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "status": status });
        let found = findings(&check([sample(), vec![operator]].concat(), "4.17.12"));
        assert_eq!(found.contains(&"warning operator-down".to_owned()), expected, "{found:?}");
    }
}
