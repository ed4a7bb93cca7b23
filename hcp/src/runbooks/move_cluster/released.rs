//! Opens what the runbooks of version 0.1.0 have stored. Never change the files in `tests/data/released/`.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use hcp_etcd::backup::Backup;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, from_str, from_value, json};

use super::obstacle::{marker_of, paused_before};
use super::way_back::Way;
use super::{MoveCluster, sides, steps, stopped};
use crate::runbooks::journal::{self, Record};
use crate::runbooks::workload::stopped_replicas;
use crate::runbooks::{RestoreInPlace, Runbook, objects};

const FOLDER: &str = "tests/data/released";

fn read(file: &str) -> String {
    fs::read_to_string(format!("{FOLDER}/{file}")).unwrap()
}

/// Checks that each record opens whole, and stands behind the step that the release has reported. Returns the last one.
fn open_journal<R: Runbook>(name: &str) -> Record<R::Work> {
    let mut last = None;
    for line in read(&format!("journal/{name}.tsv")).lines() {
        let (reported, text) = line.split_once('\t').unwrap();
        let lease =
            from_value(json!({ "metadata": { "annotations": { "hcp/runbook": text } } })).unwrap();
        let record = journal::record::<R::Work>(&lease).unwrap().unwrap();
        assert_eq!(json!(record), from_str::<Value>(text).unwrap(), "{name}: {reported}");
        let finished = record.done.checked_sub(1).map_or("-", |index| R::steps(&record)[index].1);
        assert_eq!(finished, reported, "{name}");
        last = Some(record);
    }
    let last = last.unwrap();
    assert_eq!((last.done, last.undo), (R::steps(&last).len(), name.contains("undo")), "{name}");
    last
}

#[test]
fn every_record_of_format_8_continues_at_its_step() {
    assert_eq!(open_journal::<RestoreInPlace>("restore").owner().unwrap().as_str(), "hcp-2b1e0b62");
    assert_eq!(open_journal::<RestoreInPlace>("restore-undo").replicas_of("kube-apiserver"), 3);
    assert_eq!(open_journal::<MoveCluster>("move").work.machines, ["computer-0", "computer-1"]);
    assert_eq!(open_journal::<MoveCluster>("undo-early").work.way, Way::Early);
    assert_eq!(open_journal::<MoveCluster>("undo-own").work.way, Way::Own);
    // The volumes have directories of this name, and etcd has started at this revision.
    let refill = open_journal::<MoveCluster>("undo-refill");
    let data = refill.data().unwrap();
    assert_eq!((&*data.run, data.revision), ("e35f9ba6-back-1798442808758", 3_596_885_617_516));
}

#[test]
fn the_marks_of_a_move_are_recognised() {
    let record = open_journal::<MoveCluster>("move");
    let owner = record.owner().unwrap();
    let stored: BTreeMap<String, DynamicObject> = from_str(&read("objects.json")).unwrap();
    let cluster = &stored["paused cluster"];
    let marker = marker_of(cluster, &owner).unwrap();
    assert_eq!(marker.to_string(), cluster.annotations()["hcp-core/pause"]);
    assert_eq!((marker.set.as_deref(), paused_before(cluster, &owner)), (Some("true"), None));
    assert_eq!(stopped_replicas(&stored["stopped server"]), Some(3));
    assert!(objects::is_of(&stored["copied pool"], &record.run));
    assert_eq!(stored["copied pool"].data["spec"]["pausedUntil"], steps::PAUSED);
    assert_eq!(stored["removed namespace"].annotations()[sides::REMOVED], record.run);
    assert_eq!(stored["stopped roots"].name_any(), format!("{}e35f9ba6", stopped::STOPPED));
}

#[test]
fn a_bundle_opens_as_documented() {
    let manifest: Value = from_str(&read("bundle/manifest.json")).unwrap();
    let backup: Backup = from_value(manifest["backup"].clone()).unwrap();
    assert_eq!(Some(backup), open_journal::<MoveCluster>("move").work.moved);
    let mut age = Command::new(hcp_testkit::find_asset("age", |_| Ok(())).unwrap());
    age.current_dir(FOLDER).args([
        "--decrypt",
        "--identity",
        "bundle/test-identity.txt",
        "bundle/objects.json.age",
    ]);
    let list: Value = serde_json::from_slice(&age.output().unwrap().stdout).unwrap();
    let items: Vec<DynamicObject> = from_value(list["items"].clone()).unwrap();
    let name = |item: &DynamicObject| {
        format!(
            "{} {}/{}",
            item.types.as_ref().unwrap().kind,
            item.namespace().unwrap(),
            item.name_any()
        )
    };
    assert_eq!(items.iter().map(name).collect::<Value>(), manifest["objects"]);
    assert_eq!(items.last().unwrap().data["spec"]["pausedUntil"], steps::PAUSED);
}
