//! Paths and risks in an update graph.
#![cfg(all(feature = "api", feature = "yaml"))]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_core::input::Input;
use hcp_core::upgrade::{
    Fleet, GraphError, PathFinder, Release, UpdateGraph, UpgradeCheck, UpgradePolicy, UpgradeRecord,
};
use hcp_core::{Rule as _, Severity};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::changes::merge;

const SAMPLE: &str = include_str!("../../../examples/data/preflight.yaml");
const GRAPH: &str = include_str!("../../../examples/data/update-graph.json");
const NOW: Timestamp = Timestamp::constant(1_772_366_400, 0);

fn graph(texts: &[&str]) -> Result<UpdateGraph, GraphError> {
    UpdateGraph::from_inputs(&texts.iter().map(|it| Input::from_text(it)).collect::<Vec<_>>(), None)
}

fn policy(risks: &[&str]) -> UpgradePolicy {
    let mut policy = UpgradePolicy::default();
    policy.graphs.push(graph(&[GRAPH]).unwrap());
    policy.accepted_risks.extend(risks.iter().map(|name| (*name).to_owned()));
    policy
}

/// Returns `prod` with one pool, at a version of the graph.
fn fleet(version: &str, change: &Value) -> Fleet {
    let graph = graph(&[GRAPH]).unwrap();
    let image = |version: &str| graph.release(&version.parse().unwrap()).unwrap().image();
    let text = SAMPLE.replace(image("4.16.20"), image(version)).replace("4.16.20", version);
    let text = text.replace(r#"["4.17","#, r#"["4.18","4.17","#);
    let mut objects: Vec<Value> = serde_saphyr::from_multiple(&text).unwrap();
    merge(&mut objects[1], change);
    Fleet::from_objects(objects.into_iter().take(3).flat_map(hcp_core::api::read::from_value))
}

fn check(fleet: &Fleet, target: &str, policy: &UpgradePolicy) -> UpgradeCheck {
    let clusters: Vec<_> = fleet.clusters().collect();
    let mut finder = PathFinder::new(policy, NOW);
    let version = finder.version(&target.parse().unwrap(), &clusters).unwrap();
    finder.check(&clusters[0], &finder.release(&clusters[0], &version).unwrap())
}

fn check_tag(fleet: &Fleet, version: &str, policy: &UpgradePolicy) -> UpgradeCheck {
    let target = Release::new(version, &format!("quay.io/ocp/release:{version}")).unwrap();
    fleet.clusters().next().unwrap().check_upgrade(&target, policy, NOW)
}

/// Returns the findings without notices, and then the steps.
fn summary(check: &UpgradeCheck) -> String {
    let findings = check.findings_of_steps().iter().filter(|it| it.severity > Severity::Notice);
    let findings = findings.map(|it| format!("{} {}", it.severity, it.rule.id()));
    let steps = check.steps().iter().map(|step| match step.node_pool {
        Some(_) => "pool".to_owned(),
        None => step.to.to_string(),
    });
    findings.chain(steps).collect::<Vec<_>>().join(", ")
}

/// Returns the status of a cluster that has evaluated the risk of 4.17.15.
fn evaluated(status: &str, reason: &str, applies: Option<&str>) -> Value {
    let mut risks =
        serde_json::from_str::<Value>(GRAPH).unwrap()["conditionalEdges"][1]["risks"].take();
    risks[0]["conditions"] =
        json!(applies.map(|status| [json!({ "type": "Applies", "status": status })]));
    let conditions = json!([{ "type": "Recommended", "status": status, "reason": reason }]);
    let update =
        json!({ "release": { "version": "4.17.15" }, "risks": risks, "conditions": conditions });
    json!({ "status": { "version": { "conditionalUpdates": [update] } } })
}

#[test]
fn the_path_prefers_recommended_updates_and_replaces_nodes_once() {
    for (from, target, risks, expected) in [
        ("4.16.20", "4.18", &[][..], "4.17.14, 4.18.4, pool"),
        ("4.16.2", "4.18", &[], "4.16.31, 4.17.14, 4.18.4, pool"),
        ("4.16.20", "4.17", &[], "4.17.14, pool"),
        ("4.16.20", "4.17", &["SlowVolumes"], "warning risk-not-evaluated, 4.17.15, pool"),
        ("4.16.20", "4.17.15", &[], "refusal risk-not-evaluated"),
        ("4.16.20", "4.17.15", &["LostRoutes"], "refusal risk-not-evaluated"),
        ("4.16.20", "4.17.12", &[], "4.16.31, 4.17.12, pool"),
        ("4.16.20", "4.17.12", &["LostRoutes"], "4.16.31, 4.17.12, pool"),
        ("4.16.20", "4.18.6", &[], "refusal risk-applies"),
        ("4.16.20", "4.18.6", &["LostRoutes"], "warning risk-applies, 4.17.14, 4.18.6, pool"),
        ("4.17.15", "4.18.4", &[], "refusal no-path"),
        ("4.18.4", "4.18", &[], ""),
    ] {
        let check = check(&fleet(from, &json!({})), target, &policy(risks));
        assert_eq!(summary(&check), expected, "{from} to {target}\n{check}");
    }
}

#[test]
fn only_the_cluster_answers_a_risk_with_promql() {
    for (status, reason, applies, expected) in [
        ("True", "NotExposedToRisks", None, "4.17.15, pool"),
        ("False", "SlowVolumes", None, "refusal risk-applies"),
        ("Unknown", "EvaluationFailed", None, "refusal risk-not-evaluated"),
        ("True", "AllExposedRisksAccepted", Some("True"), "refusal risk-applies"),
        ("True", "AllExposedRisksAccepted", Some("False"), "4.17.15, pool"),
    ] {
        let fleet = fleet("4.16.20", &evaluated(status, reason, applies));
        assert_eq!(summary(&check(&fleet, "4.17.15", &policy(&[]))), expected, "{reason}");
    }
}

#[test]
fn a_risk_has_its_name_and_link_with_and_without_a_graph() {
    let fleet = fleet("4.16.20", &evaluated("False", "SlowVolumes", None));
    for mut policy in [policy(&[]), UpgradePolicy::default()] {
        let refused = check_tag(&fleet, "4.17.15", &policy);
        let text = refused.to_string();
        assert!(!refused.is_allowed() && text.contains("SlowVolumes"), "{text}");
        assert_eq!(text.matches("https://example.com/slow-volumes").count(), 1, "{text}");
        policy.accepted_risks.insert("SlowVolumes".to_owned());
        assert_eq!(check_tag(&fleet, "4.17.15", &policy).worst(), Some(Severity::Warning));
    }
}

#[test]
fn a_release_that_nobody_offers_is_never_allowed_in_silence() {
    let old = fleet("4.16.2", &json!({}));
    let unchecked = check_tag(&old, "4.17.999", &UpgradePolicy::default()).to_string();
    assert!(unchecked.contains("refusal release-unchecked"), "{unchecked}");
    assert!(unchecked.contains("the existence and the risks of 4.17.999 were not checked"));
    assert_eq!(summary(&check_tag(&old, "4.17.999", &policy(&[]))), "refusal not-in-graph");
    let too_far = check_tag(&old, "4.17.12", &policy(&[]));
    assert_eq!(json!(too_far)["is_allowed"], false);
    assert_eq!(summary(&too_far), "4.16.31, 4.17.12, pool");
    for target in ["4.19", "4.17.999"] {
        assert!(PathFinder::new(&policy(&[]), NOW).version(&target.parse().unwrap(), &[]).is_err());
    }
}

#[test]
fn the_graph_of_another_architecture_is_refused() {
    let arm = fleet("4.16.20", &json!({ "status": { "payloadArch": "ARM64" } }));
    assert_eq!(summary(&check_tag(&arm, "4.17.14", &policy(&[]))), "refusal no-graph");
    let mut mistaken = UpgradePolicy::default();
    mistaken.graphs.push(graph(&[&GRAPH.replace("sha256:2d", "sha256:ff")]).unwrap());
    let check = check(&fleet("4.16.20", &json!({})), "4.17", &mistaken);
    assert_eq!(summary(&check), "refusal graph-differs");
}

#[test]
fn a_malformed_graph_is_an_error() {
    for (pointer, value) in [
        ("/version", json!(2)),
        ("/nodes", json!([])),
        ("/nodes/0/version", json!("four")),
        ("/nodes/0/payload", json!("")),
        ("/edges/0", json!([0, 99])),
        ("/conditionalEdges", json!("none")),
        ("/conditionalEdges/0/risks", json!([])),
        ("/conditionalEdges/0/risks/0", json!({})),
    ] {
        let mut answer: Value = serde_json::from_str(GRAPH).unwrap();
        *answer.pointer_mut(pointer).unwrap() = value;
        assert!(graph(&[&answer.to_string()]).is_err(), "{pointer}");
    }
    let other_image = GRAPH.replace("sha256:2d", "sha256:ff");
    let cut = &GRAPH[..GRAPH.find("\"conditionalEdges").unwrap()];
    for text in ["", "<html>Log in</html>", r#"{"kind": "missing_params"}"#, cut, &other_image] {
        assert!(graph(&[GRAPH, text]).is_err(), "{text}");
    }
    assert_eq!(graph(&[GRAPH, GRAPH]).unwrap(), graph(&[GRAPH]).unwrap());
}

#[test]
fn a_record_of_format_1_opens_whole() {
    let frozen = include_str!("../data/upgrade/record-1.json");
    let read = |text: &str| {
        let fleet =
            fleet("4.18.4", &json!({ "metadata": { "annotations": { "hcp/upgrade": text } } }));
        UpgradeRecord::of(fleet.clusters().next().unwrap().hosted_cluster.unwrap())
    };
    assert_eq!(json!(read(frozen).unwrap()), serde_json::from_str::<Value>(frozen).unwrap());
    assert!(read(&frozen.replace("\"format\":1", "\"format\":2")).is_err());
}

#[test]
fn the_metadata_of_a_release_may_have_any_value() {
    let mut answer: Value = serde_json::from_str(GRAPH).unwrap();
    answer["nodes"][0]["metadata"]["other"] = json!({ "a": [1, true] });
    let version = answer["nodes"][0]["version"].as_str().unwrap().parse().unwrap();
    assert!(graph(&[&answer.to_string()]).unwrap().release(&version).is_some());
}

#[test]
fn an_unfinished_upgrade_is_named_until_the_pools_have_its_target() {
    for (to, pool, finished, expected) in [
        ("4.16.21", "4.16.20", None, Some(Severity::Warning)),
        ("4.16.21", "4.16.20", Some(NOW), None),
        ("4.16.20", "4.16.11", None, Some(Severity::Warning)),
        ("4.16.20", "4.16.20", None, None),
        ("4.17.12", "4.16.20", None, Some(Severity::Notice)),
    ] {
        let mut record = UpgradeRecord::new("4.16.11".parse().unwrap(), to.parse().unwrap(), NOW);
        record.finished = finished;
        let mut objects: Vec<Value> = serde_saphyr::from_multiple(SAMPLE).unwrap();
        objects[1]["metadata"]["annotations"]["hcp/upgrade"] = json!(record).to_string().into();
        objects[2]["status"]["version"] = pool.into();
        let objects = objects.into_iter().take(3).flat_map(hcp_core::api::read::from_value);
        let check = check_tag(&Fleet::from_objects(objects), "4.17.12", &UpgradePolicy::default());
        let found = check.findings().iter().find(|it| it.rule.id() == "other-upgrade");
        assert_eq!(found.map(|it| it.severity), expected, "{to} {pool}\n{check}");
    }
}
