//! Tables for the rules and the reasons that all runbooks share.

use std::collections::BTreeSet;

use hcp_core::jiff::SignedDuration;
use serde_json::{from_value, json};

use crate::NextAction;
use crate::runbooks::data::decision::{Decision, SideReader, SiteView};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::{Refusal, Remedy, Risk, Wait};
use crate::runbooks::data::view::etcd::Health;
use crate::runbooks::data::view::workloads::{
    API_SERVER, DEPLOYMENT, PodView, Workload, Workloads,
};
use crate::runbooks::model::attempt::Exit;
use crate::runbooks::model::samples::{location, workload};
use crate::runbooks::model::world::{SOURCE, World};
use crate::runbooks::rules::fitness::{ReadinessCriteria, health_before_stop};
use crate::runbooks::rules::workloads::{etcd_can_restart, stop};

/// Returns the id of the reason, or nothing if the rule is met.
fn verdict(
    change: impl FnOnce(&mut SiteView),
    rule: impl FnOnce(SideReader<'_>) -> Decision,
) -> &'static str {
    let mut world = World::new();
    change(&mut world.views.sites[SOURCE]);
    rule(world.views.reader(Side::Only, world.now))
        .err()
        .map_or("", |next| Exit::Stopped(next).reasons()[0].id)
}

#[test]
fn ending_pods_are_counted_until_a_person_needs_their_names() {
    let world = World::new();
    for (seconds, expected) in [(0, "a, b, c, d and 2 more must"), (60, "a, b, c, d, e, f must")] {
        let deleted = Some(world.now - SignedDuration::from_secs(seconds));
        let pod = |name: char| PodView { name: name.into(), deleted, ..PodView::default() };
        let ending = [Workload {
            pods: ('a'..='f').map(pod).collect(),
            observed_generation: 1,
            ..workload(DEPLOYMENT, "operator", 0)
        }];
        let next = stop(world.views.reader(Side::Only, world.now), ending.iter()).unwrap_err();
        let said = Exit::Stopped(next).reasons()[0].to_string();
        assert!(said.starts_with(expected), "{said}");
    }
}

#[test]
fn each_fault_of_etcd_stops_the_steps_that_cannot_bear_it() {
    let fine = Health { revision: Some(7), has_alarm: false, healthy: 3 };
    // The results: if etcd was broken before, for the start of an API, and for success.
    for (health, expected) in [
        (fine, ["", "", ""]),
        (Health { revision: Some(6), ..fine }, ["data-lost"; 3]),
        (Health::default(), ["", "etcd-down", "etcd-down"]),
        (Health { has_alarm: true, healthy: 0, ..fine }, ["", "", "etcd-alarm"]),
        (Health { healthy: 2, ..fine }, ["", "", "members-unhealthy"]),
    ] {
        let found = [(0, false), (1, false), (3, true)].map(|(members, writes)| {
            let criteria = ReadinessCriteria {
                members,
                writes,
                ..ReadinessCriteria::data(7, Remedy::UndoMove)
            };
            verdict(|view| view.etcd.health = health, |reader| criteria.are_met(reader))
        });
        assert_eq!(found, expected, "{health:?}");
    }
}

#[test]
fn only_a_deployment_that_is_not_essential_may_be_stopped_or_removed() {
    // The replicas and the ready pods, then the results for `kube-apiserver` and for another Deployment.
    for (pods, expected) in [
        (Some((2, 1)), [false, false]),
        (Some((2, 0)), [true, true]),
        (Some((0, 2)), [true, false]),
        (None, [true, false]),
    ] {
        let is_down = [API_SERVER, "ignition-server"].map(|name| {
            let found = pods.map(|(replicas, ready)| Workload {
                ready,
                ..workload(DEPLOYMENT, name, replicas)
            });
            let criteria =
                ReadinessCriteria { deployments: vec![name], ..ReadinessCriteria::default() };
            verdict(
                |view| view.workloads.others = Vec::from_iter(found),
                |reader| criteria.are_met(reader),
            ) == "deployment-down"
        });
        assert_eq!(is_down, expected, "{pods:?}");
    }
}

#[test]
fn an_etcd_that_was_scaled_is_refused() {
    let env = json!([{ "name": "ETCD_INITIAL_CLUSTER", "value": "a=a,b=b,c=c" }]);
    for (replicas, expected) in [(0, ""), (2, "etcd-scaled"), (3, ""), (4, "etcd-scaled")] {
        let spec = json!({ "replicas": replicas, "template": { "spec": { "containers": [{ "env": env }] } } });
        let set = from_value(json!({ "metadata": { "name": "etcd" }, "spec": spec })).unwrap();
        assert_eq!(
            verdict(|view| *view.workloads = Workloads::read(&[], &[set], &[]), etcd_can_restart),
            expected
        );
    }
}

#[test]
fn every_id_is_unique_and_none_is_taken_away() {
    let ids: BTreeSet<_> = Refusal::IDS.iter().chain(Wait::IDS).chain(Risk::IDS).copied().collect();
    assert_eq!(ids.len(), Refusal::IDS.len() + Wait::IDS.len() + Risk::IDS.len());
    let listed = std::fs::read_to_string("tests/data/reason-ids.txt").unwrap();
    assert_eq!(ids, listed.lines().collect(), "add new ids to the file, and never remove one");
}

#[test]
fn a_refusal_is_retryable_if_waiting_is_the_remedy_for_each_reason() {
    let text = String::new;
    let passing = [
        Refusal::WorkloadRollsOut { side: Side::Only, kind: "", name: text() },
        Refusal::ReleaseInstalling,
        Refusal::ReleasePending { wanted: text() },
        Refusal::KeyRotating,
        Refusal::UnknownVersion { error: text() },
        Refusal::PoolRollsOut { pool: text() },
        Refusal::Unsettled { object: text() },
        Refusal::Unchecked { cause: text() },
        Refusal::PlanOutdated,
        Refusal::AnotherRun,
        Refusal::AnotherKey { key: text() },
        Refusal::NotWhole { state: "", remedy: "", may_pass: true },
        Refusal::ClusterExists { is_deleted: true },
    ];
    let lasting = [
        Refusal::NoBackup,
        Refusal::ClusterExists { is_deleted: false },
        // Without a key, a retry would restore a second time.
        Refusal::RunEnded,
        Refusal::EtcdChanged,
    ];
    let is_retryable = |refusals: &[Refusal]| {
        Fault::Refused(refusals.to_vec()).describe(&location()).is_retryable()
    };
    assert!(is_retryable(&passing) && passing.chunks(1).all(is_retryable));
    for refusal in lasting {
        assert!(!is_retryable(&[refusal.clone(), Refusal::KeyRotating]), "{refusal:?}");
        assert!(!is_retryable(&[refusal]));
    }
}

#[test]
fn only_the_text_for_rust_names_a_method() {
    let untrusted = Refusal::StoreUntrusted { side: Side::Only, output: String::new() };
    let slow = Fault::Stuck("start etcd", Wait::SlowAnswers).describe(&location());
    for (stopped, name, action) in [
        (
            Fault::from(untrusted).describe(&location()),
            "`RunOptions::store_ca`",
            NextAction::GiveStoreCa,
        ),
        (
            slow.or_if("it is lost", &Remedy::RestoreAnew),
            "`RestoreChoices::anew`",
            NextAction::RestoreAnew,
        ),
    ] {
        assert!(stopped.to_string().contains(name), "{stopped}");
        assert!(!format!("{stopped:#}").contains('`'), "{stopped:#}");
        assert_eq!(stopped.next_actions()[0], action);
    }
    for table in [
        include_str!("../data/reason/refusal/cluster.rs"),
        include_str!("../data/reason/refusal/move_plan.rs"),
        include_str!("../data/reason/refusal/move_run.rs"),
        include_str!("../data/reason/refusal/recover.rs"),
        include_str!("../data/reason/refusal/restore.rs"),
        include_str!("../data/reason/refusal/run.rs"),
        include_str!("../data/reason/wait.rs"),
    ] {
        let texts = table.lines().filter(|line| !line.trim_start().starts_with("//"));
        let named: Vec<_> =
            texts.filter(|line| line.contains('`') && !line.contains("`age ")).collect();
        assert_eq!(named, [""; 0], "give the reason a `next` instead");
    }
}

#[test]
fn etcd_is_probed_unless_no_majority_runs() {
    for (ready, stopped, is_probed) in [(0, 2, false), (0, 1, true), (1, 2, true)] {
        let mut world = World::new();
        let etcd = &mut world.views.sites[SOURCE].etcd_set().workload;
        etcd.ready = ready;
        etcd.pods = vec![PodView { is_etcd_stopped: true, ..PodView::default() }; stopped];
        let health = health_before_stop(world.views.reader(Side::Only, world.now)).unwrap();
        assert_eq!(health.revision.is_some(), is_probed, "{ready} ready, {stopped} stopped");
    }
}
