//! One row for each refusal and warning of a restore's forecast.

use hcp_core::internal::denial::{Asker, Denial};
use hcp_core::internal::references::MissingReference;
use serde_json::{Value, from_value, json};

use super::bad_days::Trouble::{self, ArgoCd, Cordoned, Dead, Gone, Rolled, Upgraded};
use super::process::Run;
use crate::runbooks::data::decision::{Failure, ReadState, SiteView};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::steps::Direction;
use crate::runbooks::data::view::placement::{Demands, ManagementNode, WaitingPod};
use crate::runbooks::data::view::workloads::{API_SERVER, ETCD};
use crate::runbooks::model::samples::{self, location};
use crate::runbooks::model::world::{SOURCE, World};
use crate::runbooks::procedures::restore::plan::{Details, ResumeMode, risks};
use crate::runbooks::procedures::restore::state::RestoreState;
use crate::runbooks::procedures::restore::table::Step;
use crate::runbooks::rules::forecast::warnings;

/// The ids, the troubles, and a further change.
type Row = (&'static str, &'static [Trouble], fn(&mut SiteView));

fn taint(view: &mut SiteView, effect: &str) {
    let node = json!({
        "metadata": { "name": "node-1", "labels": view.management_nodes[1].labels },
        "spec": { "taints": [{ "key": "only", "value": "gpu", "effect": effect }] },
    });
    view.management_nodes[1] = ManagementNode::read(&from_value(node).unwrap());
}

fn demand(view: &mut SiteView, workload: &str, mut spec: Value) {
    spec["containers"] = json!([]);
    view.workload(workload).demands = Demands::read(&json!({ "spec": spec }));
}

fn lose_secret(view: &mut SiteView) {
    let secret = MissingReference { kind: "Secret", name: "tls".to_owned(), key: None };
    view.missing_references.push((ETCD.to_owned(), secret));
}

#[rustfmt::skip]
const ROWS: &[Row] = &[
    ("", &[], |_| {}),
    ("", &[Cordoned(4), Dead(5)], |_| {}),
    ("cannot-start-again", &[Cordoned(1)], |_| {}),
    ("pods-denied", &[Trouble::Denied(ETCD)], |_| {}),
    ("reference-missing", &[], lose_secret),
    ("start-lacks-reference not-checked", &[], |view| {
        lose_secret(view);
        view.etcd.health.revision = None;
    }),
    ("not-checked", &[], |view| view.missing_references = ReadState::Unreachable(Failure::default())),
    ("", &[Trouble::Denied("kube-scheduler")], |_| {}),
    ("admission-unproven", &[Trouble::Denied(ETCD)], |view| view.denials[0].is_proof = false),
    ("start-denied template-unproven not-checked", &[Trouble::Denied(ETCD), Trouble::StuckRollout], |view| view.etcd.health.revision = None),
    ("not-checked", &[], |view| view.denials = ReadState::Unreachable(Failure::default())),
    ("release-differs", &[], |view| {
        view.inventory.version = Some(view.cluster().history[0].version.clone());
        view.cluster().wanted_version = Some("4.22.1".into());
    }),
    // A volume that other nodes reach follows its pod.
    ("", &[Cordoned(1)], |view| view.member_volumes[1].affinity = None),
    ("cannot-start-again", &[Cordoned(1), Gone(3), Gone(4), Gone(5)], |view| view.member_volumes[1].affinity = None),
    ("cannot-start-again", &[], |view| taint(view, "NoSchedule")),
    ("", &[], |view| taint(view, "PreferNoSchedule")),
    ("", &[], |view| {
        taint(view, "NoSchedule");
        demand(view, ETCD, json!({ "tolerations": [{ "key": "only", "value": "gpu" }] }));
    }),
    ("cannot-start-again", &[], |view| demand(view, API_SERVER, json!({ "nodeSelector": { "a": "b" } }))),
    ("node-silent", &[Dead(2)], |_| {}),
    ("member-left", &[Gone(2)], |_| {}),
    ("member-left", &[Gone(2)], |view| {
        let etcd = view.workload(ETCD);
        (etcd.pods[2].deleted, etcd.updated) = (etcd.pods[2].created, 2);
    }),
    ("majority-lost not-checked", &[Gone(1), Gone(2)], |_| {}),
    ("disk-full", &[Trouble::DiskFull(1)], |_| {}),
    ("quota-exceeded", &[Trouble::QuotaLowered], |_| {}),
    ("quota-overdrawn", &[Trouble::QuotaLowered], |view| view.overdrafts[0].is_scoped = true),
    ("room-contested", &[], |view| view.waiting_pods.push(WaitingPod { name: "a/b".into(), priority: 0 })),
    ("", &[], |view| view.waiting_pods.push(WaitingPod { name: "a/b".into(), priority: -1 })),
    // The liveness probe restarts the last member, which is still ready.
    ("majority-lost not-checked", &[Gone(1), Gone(2)], |view| view.workload(ETCD).ready = 1),
    ("release-differs nodes-newer owner-may-unpause nodes-orphaned", &[ArgoCd, Rolled(0), Upgraded], |_| {}),
    ("nodes-newer", &[], |view| view.inventory.nodes.get_mut("computer-0").unwrap().is_ready = false),
    ("nodes-newer", &[], |view| view.machines[0].provider_id = Some("another instance".into())),
    ("volumes-gone volumes-forgotten jobs-repeat", &[], |view| {
        view.inventory.volumes.insert("old".into(), Some("shop/data".into()));
        view.live_keys.volumes.insert("new".into());
        view.inventory.jobs.insert("cronjobs/shop/bill".into(), 5);
        view.live_keys.jobs.insert("cronjobs/shop/bill".into(), 9);
    }),
    ("", &[], |view| view.cluster().has_audit_webhook = true),
    ("not-checked not-checked not-checked", &[Cordoned(1)], |view| {
        view.management_nodes = ReadState::Unreachable(Failure::default());
        view.overdrafts = ReadState::Unreachable(Failure::default());
        view.machines = ReadState::Unreachable(Failure::default());
    }),
];

fn world_with(troubles: &[Trouble]) -> World {
    let mut world = World::new();
    world.add_nodes(SOURCE);
    for trouble in troubles {
        trouble.strike(&mut world, SOURCE);
    }
    world.settle();
    world
}

#[test]
fn a_plan_refuses_only_what_would_fail_and_warns_of_the_rest() {
    let found = ROWS.iter().map(|(_, troubles, change)| {
        let mut world = world_with(troubles);
        change(&mut world.views.sites[SOURCE]);
        let reasons = match Run::<RestoreState>::plan(world) {
            Ok(Run { world, state, .. }) => {
                let reader = world.views.reader(Side::Only, world.now);
                warnings(&risks(&state, ResumeMode::Continue, reader).unwrap(), &location())
            }
            Err(exit) => exit.reasons(),
        };
        reasons.iter().map(|reason| reason.id).collect::<Vec<_>>().join(" ")
    });
    assert_eq!(found.collect::<Vec<_>>(), ROWS.iter().map(|row| row.0).collect::<Vec<_>>());
}

#[test]
fn members_are_compared_with_the_chosen_backup_and_salvaged_only_without_a_quorum() {
    for (troubles, should_salvage) in [(&[Gone(2)][..], false), (&[Gone(1), Gone(2)], true)] {
        let Run { world, mut state, .. } = Run::<RestoreState>::plan(world_with(troubles)).unwrap();
        std::sync::Arc::make_mut(&mut state.backup).revision = 1;
        let details = Details::of(&state, world.views.reader(Side::Only, world.now)).unwrap();
        assert_eq!(details.should_salvage, should_salvage);
        assert_eq!(details.survivors.unwrap().backup.unwrap().revision, 1);
    }
}

#[test]
fn the_forecast_is_repeated_just_before_the_stop() {
    let planned = Run::<RestoreState>::plan(world_with(&[Rolled(0)])).unwrap();
    let mut run = planned.until(Direction::Run, Step::StopServers);
    Cordoned(0).strike(&mut run.world, SOURCE);
    assert_eq!(run.finish(Direction::Run).unwrap_err().reasons()[0].id, "cannot-start-again");
    assert!(run.world.serves(SOURCE) && run.source().machines[0].paused_by.is_some());
    run.finish(Direction::Undo).unwrap();
    assert_eq!(run.world.check_end(SOURCE), Ok(()));
}

#[test]
fn a_removed_pause_names_the_managers_of_the_spec() {
    let entry = |manager, field: &str| json!({ "manager": manager, "fieldsV1": { field: {} } });
    let entries = [entry("config-policy-controller", "f:spec"), entry("operator", "f:status")];
    let object = json!({ "metadata": { "managedFields": entries } });
    let mut run = Run::<RestoreState>::plan(world_with(&[Trouble::Policy])).unwrap();
    run.source().cluster().root = samples::read("HostedCluster", "prod", object);
    let reason = run.finish(Direction::Run).unwrap_err().reasons().remove(0);
    assert!(reason.problem.ends_with("are: config-policy-controller"), "{reason}");
}

#[test]
fn a_named_backup_of_unknown_origin_is_a_warning() {
    let Run { mut world, mut state, .. } = Run::<RestoreState>::plan(world_with(&[])).unwrap();
    std::sync::Arc::make_mut(&mut state.backup).openshift_id = None;
    let view = &mut world.views.sites[SOURCE];
    view.cluster().openshift_id = Some("1".into());
    view.etcd.members.clear();
    let found =
        risks(&state, ResumeMode::Continue, world.views.reader(Side::Only, world.now)).unwrap();
    assert!(warnings(&found, &location()).iter().any(|reason| reason.id == "origin-unproven"));
}

#[test]
fn a_policy_that_denies_several_workloads_is_one_refusal() {
    let security = r#"pods "POD" is forbidden: violates PodSecurity "restricted:latest": runAsNonRoot != true (container "POD")"#;
    let webhook = r#"admission webhook "a.b" denied the request: Pod/POD was blocked"#;
    let broken = r#"Internal error occurred: failed calling webhook "POD.b": timeout"#;
    for (answers, count) in
        [([security; 2], 1), ([webhook; 2], 1), ([security, webhook], 2), ([broken; 2], 2)]
    {
        let mut world = world_with(&[]);
        for (workload, answer) in [API_SERVER, ETCD].into_iter().zip(answers) {
            let denial =
                Denial::of(workload, Asker::Controller, 403, &answer.replace("POD", workload));
            world.views.sites[SOURCE].denials.extend(denial);
        }
        let reasons = Run::<RestoreState>::plan(world).err().unwrap().reasons();
        assert_eq!(
            reasons.iter().map(|reason| reason.id).collect::<Vec<_>>(),
            ["pods-denied"].repeat(count)
        );
        for workload in [API_SERVER, ETCD] {
            assert!(reasons.iter().any(|reason| reason.problem.contains(workload)), "{reasons:?}");
        }
    }
}
