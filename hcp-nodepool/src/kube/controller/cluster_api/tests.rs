//! Reads the annotations that version 0.1.0 has written. Never change the files in `tests/data/released/`.

use serde_json::{from_str, from_value};

use super::*;
use crate::rollout::Updating;

fn read(file: &str) -> String {
    std::fs::read_to_string(format!("tests/data/released/{file}")).unwrap()
}

/// If this test fails, an update of this crate replaces every machine.
#[test]
fn a_template_has_the_revision_that_the_release_gave_it() {
    let rows: Vec<Value> =
        read("revisions.jsonl").lines().map(|line| from_str(line).unwrap()).collect();
    assert_eq!(rows[0]["revision"], "4.21.5-af0946b6-934ddb68");
    for row in rows {
        assert_eq!(revision(&row["template"]), row["revision"]);
    }
    let pool: Value = from_str(&read("machine.json")).unwrap();
    let created = machine(&from_value(pool["machine"].clone()).unwrap(), None).state;
    assert_eq!([&created.revision, &revision(&pool["template"])], ["4.16.2-5a6bc361-34f27db3"; 2]);
    assert!(created.name.starts_with(&format!("workers-{}-", hash(&created.revision))));
}

#[test]
fn an_update_in_place_goes_on() {
    let mut state = Node::new("a", "old", Timestamp::UNIX_EPOCH);
    read_update(&mut state, &from_str(&read("updating-node.json")).unwrap());
    let started = "2026-12-28T07:33:05.439601238Z".parse().unwrap();
    assert_eq!(state.updating, Some(Updating::new("4.16.3-5678597d", started)));
}

#[test]
fn a_pool_at_zero_keeps_its_strategy_and_gets_its_nodes_back() {
    let pool: NodePool = from_str(&read("pool-at-zero.json")).unwrap();
    assert!(matches!(Strategy::of(&pool).unwrap().update, Update::InPlace { .. }));
    let patch = crate::scale::restore(&pool).unwrap().unwrap();
    let expected = json!({ "hcp-nodepool/before-zero": null, "hcp-nodepool/replicas": "3" });
    assert_eq!(patch.merge_patch()["metadata"]["annotations"], expected);
}

/// If this test fails, the removal of `v1beta1` replaces every machine.
#[test]
fn a_template_has_one_revision_in_both_versions_of_cluster_api() {
    let objects = read("../stuck.jsonl");
    let objects = objects.lines().map(|line| from_str::<Value>(line).unwrap());
    let deployments: Vec<_> =
        objects.filter(|object| object["kind"] == "MachineDeployment").collect();
    let [older, newer] = [0, 1].map(|index| &deployments[index]["spec"]["template"]);
    assert_ne!(older, newer);
    assert_eq!(revision(older), revision(newer));
}
