//! Opens what the runbooks of version 0.1.0 have stored. Never change the files in `tests/data/released/`.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use hcp_core::pause::Marker;
use hcp_etcd::backup::Backup;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, from_str, from_value, json};

use super::process::{Modelled, Run};
use crate::internal::journal::{Position, migrate};
use crate::runbooks::data::steps::{Direction, RunState as _};
use crate::runbooks::data::view::object::{Collection, HYPERSHIFT, Object as _, REMOVED};
use crate::runbooks::data::view::roots::{COPY_PAUSED_UNTIL, Root};
use crate::runbooks::data::view::settings::SAVED_ROOTS;
use crate::runbooks::data::view::workloads::{API_SERVER, DEPLOYMENT, Workload};
use crate::runbooks::engine::journal::record::{Stored, decode, encode};
use crate::runbooks::model::world::{DESTINATION, Data, SOURCE, World};
use crate::runbooks::procedures::move_cluster::phase::{Phase, Route};
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::move_cluster::table::Step;
use crate::runbooks::procedures::recover::context::SilentNodes;
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::procedures::recover::table::Step as RecoverStep;
use crate::runbooks::procedures::restore::state as restore;
use crate::runbooks::procedures::restore::state::RestoreState;
use crate::runbooks::procedures::restore::table::Step as RestoreStep;

const FOLDER: &str = "tests/data/released";

fn read(file: &str) -> String {
    fs::read_to_string(format!("{FOLDER}/{file}")).unwrap()
}

/// Checks that each record opens whole, stands behind the step that the release has reported, and is
/// written again with all its values.
fn open_journal<S: Stored>(name: &str) -> Vec<S> {
    let mut states = Vec::new();
    for line in read(&format!("journal/{name}.tsv")).lines() {
        let (reported, text) = line.split_once('\t').unwrap();
        let lease =
            from_value(json!({ "metadata": { "annotations": { "hcp/runbook": text } } })).unwrap();
        let state: S = crate::runbooks::engine::journal::entry(&lease).unwrap().unwrap().state;
        let Position { runbook, step, is_undo } = Position::of(&lease).unwrap();
        assert_eq!(
            json!([runbook, step, is_undo]),
            json!([S::RUNBOOK, state.step(), state.is_undo()])
        );
        let written = encode(&state, None).unwrap();
        assert_eq!(encode(&decode::<S>(&written).unwrap().state, None).unwrap(), written);
        let [written, stored] = [&written, text].map(|text| from_str::<Value>(text).unwrap());
        assert_eq!(Some(&written), migrate(stored.clone()).as_ref(), "{name}: {reported}");
        let nested = stored["work"].as_object().into_iter().flatten();
        for (field, value) in stored.as_object().unwrap().iter().chain(nested) {
            if !["format", "work", "done", "turned_at"].contains(&field.as_str()) {
                let kept = written.get(field).or_else(|| written["work"].get(field));
                assert_eq!(kept, Some(value), "{name}: {field}");
            }
        }
        let finished = state.done().checked_sub(1).map_or("-", |index| state.rows()[index].name);
        assert_eq!(finished, reported, "{name}");
        states.push(state);
    }
    let last = states.last().unwrap();
    assert_eq!((last.done(), last.is_undo()), (last.rows().len(), name.contains("undo")), "{name}");
    states
}

fn last_of<S: Stored>(name: &str) -> S {
    open_journal(name).pop().unwrap()
}

#[test]
fn every_record_of_format_8_continues_at_its_step() {
    assert_eq!(
        crate::run_id::run_of("hcp-2b1e0b62"),
        Some(last_of::<RestoreState>("restore").run())
    );
    assert_eq!(last_of::<RestoreState>("restore-undo").replicas_of("kube-apiserver"), 3);
    assert_eq!(last_of::<MoveState>("move").copies.machines.unwrap(), ["computer-0", "computer-1"]);
    assert_eq!(last_of::<MoveState>("undo-early").phase.route(), Some(Route::Early));
    assert_eq!(last_of::<MoveState>("undo-own").phase.route(), Some(Route::OwnData));
    // The volumes have directories of this name, and etcd has started at this revision.
    let script = last_of::<MoveState>("undo-refill").member_restore().unwrap().script;
    assert_eq!(
        (&*script.directory, script.revision),
        ("e35f9ba6-back-1798442808758", 3_596_885_617_516)
    );
}

#[test]
fn every_record_of_format_9_continues_at_its_step() {
    let text = fs::read_to_string("tests/data/formats/journal-9.tsv").unwrap();
    assert_eq!(text.lines().count(), 9);
    for (step, record) in text.lines().map(|line| line.split_once('\t').unwrap()) {
        let state = decode::<RecoverState>(record).unwrap().state;
        assert_eq!(state.rows()[state.done() - 1].name, step);
        let written: Value = from_str(&encode(&state, None).unwrap()).unwrap();
        assert_eq!(Some(written), migrate(from_str(record).unwrap()));
    }
}

#[test]
fn a_record_of_format_10_keeps_its_step_and_its_key() {
    let text = fs::read_to_string("tests/data/formats/journal-10.json").unwrap();
    let entry = decode::<RestoreState>(&text).unwrap();
    assert_eq!(entry.state.rows()[entry.state.done()].name, "stop the API servers");
    assert_eq!(entry.key.as_deref(), Some("95ada965-aa63-404b-8ae8-e2ad9df1579d"));
    let written = encode(&entry.state, entry.key.as_deref()).unwrap();
    assert_eq!(from_str::<Value>(&written).unwrap(), from_str::<Value>(&text).unwrap());
}

#[test]
fn records_of_format_11_keep_their_way_and_their_values() {
    fn open<S: Stored>(name: &str, step: &str) -> S {
        let text =
            fs::read_to_string(format!("tests/data/formats/journal-11-{name}.json")).unwrap();
        let state: S = decode(&text).unwrap().state;
        assert_eq!(state.rows()[state.done() - 1].name, step);
        let written = encode(&state, None).unwrap();
        assert_eq!(from_str::<Value>(&written).unwrap(), from_str::<Value>(&text).unwrap());
        state
    }
    assert!(open::<RestoreState>("restore", "put the backup in place").downtime.since.is_some());
    let origin = open::<RestoreState>("moment", "put the backup in place").origin;
    assert!(origin.moment() == Some("latest") && origin.fold().is_none());
    let backups = open::<MoveState>("move", "start the control plane on the destination").backups;
    assert!(backups.of_destination() > backups.of_source().pop());
}

#[test]
fn records_of_format_12_keep_their_values() {
    let open = |name: &str| {
        let text =
            fs::read_to_string(format!("tests/data/formats/journal-12-{name}.json")).unwrap();
        let entry = decode::<RestoreState>(&text).unwrap();
        let written = encode(&entry.state, entry.key.as_deref()).unwrap();
        assert_eq!(from_str::<Value>(&written).unwrap(), from_str::<Value>(&text).unwrap());
        entry.state
    };
    let folded = open("fold");
    assert!(folded.origin.fold().is_some() && !folded.backup.to_string().contains("stored"));
    let workers = open("workers").workers;
    assert_eq!((workers.newer.len(), workers.orphaned.len()), (2, 2));
}

#[test]
fn every_record_of_a_recovery_resumes_and_undoes() {
    for (name, too_late) in [("recover", 3), ("recover-undo", 0)] {
        let mut found = 0;
        for record in open_journal::<RecoverState>(name) {
            let mut world = World::new();
            world.lose_source(&record.backup);
            // In the recorded run, the node of the second machine has not reported.
            world.nodes = vec!["computer-0", "newcomer"];
            let mut run = Run::<RecoverState>::plan(world).unwrap();
            run.options.silent_nodes = SilentNodes::Leave;
            run.state = RecoverState {
                is_undo: false,
                step: RecoverStep::CopyConfiguration,
                ..record.clone()
            };
            let reached = if record.is_undo { RecoverStep::StartEtcd } else { record.step };
            run = run.until(Direction::Run, reached);
            run.state = record;
            if !run.state.is_undo {
                let mut resumed = run.clone();
                resumed.finish(Direction::Run).unwrap();
                let machines = resumed.destination().machines.iter();
                let paused = machines.filter(|object| object.paused_by.is_some());
                assert!(
                    paused.map(|machine| machine.id().name.as_str()).eq(["computer-1"]),
                    "{name}"
                );
                assert!(resumed.world.serves(DESTINATION) && resumed.world.broken.is_none());
            }
            match run.finish(Direction::Undo) {
                Ok(()) => assert_eq!(run.state.check_end(&run.world), Ok(()), "{name}"),
                Err(exit) => {
                    assert_eq!(exit.reasons()[0].id, "recovery-serves");
                    found += 1;
                }
            }
        }
        assert_eq!(found, too_late, "{name}");
    }
}

/// Leads the model through a journal. From each record, one process resumes and another one undoes.
/// Returns the number of records for which an undo came too late.
fn resume_and_undo<S: Modelled>(mut run: Run<S>, name: &str, fit: fn(&mut Run<S>)) -> usize {
    let mut too_late = 0;
    for record in open_journal::<S>(name) {
        while run.state.done() < record.done() {
            run.step(&mut |_, _, _| false).unwrap();
        }
        run.state = record;
        fit(&mut run);
        for direction in [Direction::Undo, Direction::Run]
            .into_iter()
            .take(if run.state.is_undo() { 1 } else { 2 })
        {
            let mut process = run.clone();
            let place = format!("{name}: {direction:?} after {} steps", run.state.done());
            match process.finish(direction) {
                Ok(()) => assert_eq!(process.state.check_end(&process.world), Ok(()), "{place}"),
                Err(exit) => {
                    assert!(
                        ["too-late-to-undo", "restore-complete"].contains(&exit.reasons()[0].id),
                        "{place}: {exit:?}"
                    );
                    too_late += 1;
                }
            }
        }
    }
    too_late
}

#[test]
fn every_record_of_a_move_resumes_and_undoes() {
    for (name, too_late) in [("move", 2), ("undo-early", 0), ("undo-own", 0), ("undo-refill", 0)] {
        let last: MoveState = last_of(name);
        let mut run = Run::<MoveState>::at(Step::Pause);
        run.world.now = last.backups.trial.as_ref().unwrap().time;
        run.world.frozen = last.backups.clone();
        run.source().cluster().root.meta.id.uid.clone_from(&last.uid);
        (*run.destination().identity).clone_from(&last.copies.management_cluster);
        run.state = MoveState {
            uid: last.uid,
            transfer: last.transfer,
            ..MoveState::new(last.run, last.copies.management_cluster)
        };
        if let Phase::Undo { route, turned_at, .. } = last.phase {
            run = run.until(Direction::Run, turned_at);
            run.world.settle();
            run = run.until(Direction::Undo, route.rows()[0].step);
        }
        let found = resume_and_undo(run, name, |run| {
            if let Some(generation) = run.state.stop_generations.source
                && !run.source().workloads.wants_api()
            {
                run.source().workload(API_SERVER).generation = generation;
                run.source().workload(API_SERVER).observed_generation = generation;
            }
        });
        assert_eq!(found, too_late, "{name}");
    }
}

#[test]
fn every_record_of_a_restore_resumes_and_undoes() {
    for (name, too_late) in [("restore", 1), ("restore-undo", 0)] {
        let last: RestoreState = last_of(name);
        let mut run = Run::<RestoreState>::plan(World::new()).unwrap();
        let revision = last.old.highest.unwrap();
        run.world.now = last.since;
        run.world.store[0].0 = last.backup.clone();
        run.world.hidden[SOURCE].data = Data {
            revision,
            last_write: revision,
            writes: run.world.acknowledged,
            ..Data::default()
        };
        run.world.show_data(SOURCE);
        run.source().backups[0] = Backup::clone(&last.backup);
        run.source().reconciliation.uid.clone_from(&last.uid);
        run.state =
            RestoreState { phase: restore::Phase::Forward(RestoreStep::Pause), ..last.clone() };
        if last.is_undo() {
            run = run
                .until(Direction::Run, RestoreStep::RemoveScript)
                .until(Direction::Undo, RestoreStep::ForbidRepairs);
        }
        assert_eq!(resume_and_undo(run, name, |_| {}), too_late, "{name}");
    }
}

#[test]
fn the_marks_of_a_move_are_recognised() {
    let run = last_of::<MoveState>("move").run;
    let stored: BTreeMap<String, DynamicObject> = from_str(&read("objects.json")).unwrap();
    let root = |name: &str| {
        Root::read(&Collection::new("clusters", HYPERSHIFT, "NodePool"), &stored[name])
    };
    let text = &stored["paused cluster"].annotations()["hcp-core/pause"];
    let marker = Marker::parse(text).unwrap();
    assert_eq!((&marker.to_string(), marker.set.as_deref()), (text, Some("true")));
    assert_eq!(root("paused cluster").pause_of(&run).unwrap().original, None);
    assert_eq!(
        Workload::read(DEPLOYMENT, &stored["stopped server"], &[]).stopped_replicas,
        Some(3)
    );
    assert!(root("copied pool").is_of(&run) && root("copied pool").is_paused_copy());
    assert_eq!(stored["removed namespace"].annotations()[REMOVED], run);
    assert_eq!(stored["stopped roots"].name_any(), format!("{SAVED_ROOTS}e35f9ba6"));
}

#[test]
fn a_bundle_opens_as_documented() {
    let manifest: Value = from_str(&read("bundle/manifest.json")).unwrap();
    let backup: Backup = from_value(manifest["backup"].clone()).unwrap();
    assert_eq!(Some(backup.into()), last_of::<MoveState>("move").backups.moved);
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
    assert_eq!(items.last().unwrap().data["spec"]["pausedUntil"], COPY_PAUSED_UNTIL);
}
