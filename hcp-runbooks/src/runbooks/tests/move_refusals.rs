//! One row for each way in which a move must refuse or wait: the place, the change, the reason.

use hcp_core::platform::PlatformType;
use serde_json::json;

use super::process::{Run, assert_rows};
use crate::runbooks::data::decision::{Failure, Probe, ReadState, SiteView};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::options::MoveChoices;
use crate::runbooks::data::steps::Direction::{self, Undo};
use crate::runbooks::data::view::addresses::ExternalDns;
use crate::runbooks::data::view::etcd::Member;
use crate::runbooks::data::view::object::Namespace;
use crate::runbooks::data::view::roots::{Cluster, RunPause};
use crate::runbooks::data::view::settings::hash;
use crate::runbooks::data::view::workloads::{API_SERVER, DEPLOYMENT, ETCD, STATEFUL_SET};
use crate::runbooks::model::attempt::{Exit, attempt};
use crate::runbooks::model::samples::{self, machine, operator, owner, read, secret, workload};
use crate::runbooks::model::tests::RUN;
use crate::runbooks::model::world::{DESTINATION, SOURCE, World};
use crate::runbooks::procedures::move_cluster::outage::default_limit;
use crate::runbooks::procedures::move_cluster::plan::plan;
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::move_cluster::table::Step::{
    self, AddBase, AddScript, BackUpDestination, CopyConfiguration, CopyMachines,
    RemoveDestination, RemoveSource, SendTail, StartChecks, StartCluster, StartEtcd, StartPools,
    StartSource, StopEtcd, StopSource, TryStore, Unpause, Unpublish,
};

type Move = Run<MoveState>;
type Change = fn(&mut Move);

/// Returns a paused cluster with the name of the one that moves.
fn stranger() -> Cluster {
    let mut other = Cluster { infra_id: Some("other".into()), ..samples::cluster() };
    other.root.meta.id.uid = "other".into();
    other.root.paused_until = Some("true".into());
    other
}

fn overwrite_key(side: &mut SiteView) {
    *side.keys[0].1 = Some(hash(&"other".into()));
}

fn overwrite_signer(side: &mut SiteView) {
    side.signers.insert("root-ca".into(), hash(&"other".into()));
}

fn lose_signer(side: &mut SiteView) {
    side.signers.clear();
    side.plane_settings.clear();
}

fn overwrite_ssh_key(run: &mut Move) {
    let copy = &mut run.destination().shared_settings[1];
    *copy = secret("ssh-key", "other");
    copy.meta.run = Some(RUN.into());
}

fn stop_source_etcd(run: &mut Move) {
    run.source().workload(ETCD).scale(0);
    run.world.settle();
}

fn lose_backup(run: &mut Move) {
    let probe = Probe::BackupIsIntact(run.state.backups.returned.clone().unwrap());
    run.world.views.probes[SOURCE].insert(0, (probe, ReadState::Unreachable(Failure::default())));
}

/// Only the source has external DNS.
fn lose_external_dns(run: &mut Move) {
    run.source().cluster().addresses.host_names.insert("api.test".into());
    *run.source().external_dns =
        ExternalDns::Installed { is_ready: true, domains: Vec::new(), owner: None, cache: None };
}

fn add_working_deployment(run: &mut Move) {
    run.state.before.working.push("own".into());
    run.source().workloads.others.push(workload(DEPLOYMENT, "own", 0));
}

#[rustfmt::skip]
const OBSTACLES: &[(&str, Change)] = &[
    ("same-sides", |run| *run.destination().identity = "source".into()),
    ("no-such-cluster", |run| run.source().roots.cluster = None),
    ("only-on-destination", |run| run.world.views.sites.swap(0, 1)),
    ("on-both-sides: do not unpause", |run| run.destination().roots = run.source().roots.clone()),
    ("paused-by-lost-run: do not unpause", |run| {
        let root = &mut run.source().cluster().root;
        root.paused_until = Some("true".into());
        root.run_pause = Some(RunPause { run: "ffffffff".into(), original: None, since: jiff::Timestamp::MIN });
    }),
    ("already-paused", |run| run.source().roots.pools[0].root.paused_until = Some("true".into())),
    ("release-pending", |run| run.source().cluster().wanted_version = Some("4.19.0".into())),
    ("no-supported-versions", |run| *run.destination().operator = None),
    ("bad-supported-versions", |run| *run.destination().operator = Some(Err("empty".into()))),
    ("older-operator", |run| *run.source().operator = Some(Ok(operator("4.19")))),
    ("operator-down", |run| *run.destination().operator_is_down = true),
    ("cluster-blocked", |run| run.source().reconciliation.blocked_by = Some("no release".into())),
    ("workload-rolls-out", |run| run.source().workload(API_SERVER).updated = 1),
    ("workload-rolls-out: etcd is being rolled", |run| run.source().workload(ETCD).updated = 1),
    ("volatile-volumes", |run| run.source().workload(ETCD).deletes_volumes = true),
    ("claim-deleted", |run| run.source().claims[0].is_deleted = true),
    ("etcd-sharded", |run| run.source().workloads.others.push(workload(STATEFUL_SET, "etcd-a", 1))),
    ("no-members", |run| run.source().workload(ETCD).replicas = 0),
    ("etcd-unreachable", |run| {
        run.source().etcd.members.push(Member { name: "etcd-0".into(), status: Err("403".into()) });
    }),
    ("nested-cluster", |run| run.source().nested_clusters.push(stranger().root.meta)),
    ("pool-rolls-out", |run| run.source().machines.push(samples::machine_set("workers-2"))),
    ("", |run| run.source().machines.push(read("MachineSet", "empty", json!({})))),
    ("unsettled: Machine computer-0", |run| run.source().machines[0].provider_id = None),
    ("unsettled: HostedCluster prod", |run| run.source().cluster().root.meta.is_deleted = true),
    ("root-name-taken", |run| run.destination().all_roots.push(samples::pool().root)),
    ("namespace-taken", |run| *run.destination().namespace = Some(Namespace::default())),
    ("name-taken", |run| run.destination().shared_settings.push(secret("ssh-key", "other"))),
    ("", |run| run.destination().shared_settings.push(secret("ssh-key", "c3No"))),
    ("owned-by-neighbour", |run| {
        run.destination().shared_settings.push(secret("ssh-key", "c3No"));
        run.destination().shared_settings[0].meta.owners.push(owner("HostedCluster", "neighbour"));
    }),
    ("no-storage-class", |run| {
        run.source().etcd_set().storage_classes.push("fast".into());
        let probe = Probe::HasStorageClass("fast".into());
        run.world.views.probes[DESTINATION].push((probe, ReadState::Known(false)));
    }),
    ("user-volumes: such as pvc-1", |run| run.source().user_volumes.push("pvc-1".into())),
    ("addresses-stay: will delete api.test", lose_external_dns),
    ("key-missing", |run| *run.source().keys[0].1 = None),
    ("key-rotating operator-down pool-rolls-out namespace-taken unchecked", |run| {
        run.source().cluster().is_rotating = true;
        run.source().roots.pools[0].is_updating = true;
        run.source().etcd = ReadState::Unreachable(Failure::default());
        *run.destination().operator_is_down = true;
        *run.destination().namespace = Some(Namespace::default());
    }),
];

#[rustfmt::skip]
const DURING_MOVE: &[(Step, &str, Change)] = &[
    (TryStore, "other-sides", |run| *run.destination().identity = "third".into()),
    (TryStore, "cluster-recreated", |run| run.source().roots.cluster = Some(stranger())),
    (TryStore, "small-template", |run| run.source().etcd_set().volume_size = Some("1Mi".into())),
    (TryStore, "object-differs: clusters/key on the source", |run| overwrite_key(run.source())),
    (TryStore, "object-differs: deleted Secret", |run| *run.source().keys[0].1 = None),
    (TryStore, "object-differs: created", |run| run.destination().roots.cluster = Some(stranger())),
    (CopyConfiguration, "namespace-taken",
        |run| *run.destination().namespace = Some(Namespace::default())),
    (StopSource, "no-longer-movable pool-rolls-out",
        |run| run.source().roots.pools[0].is_updating = true),
    (StopSource, "name-taken: Secret clusters/ssh-key", overwrite_ssh_key),
    (StopSource, "signer-lost: on the source", |run| overwrite_signer(run.source())),
    (StopSource, "data-lost: undo the move", |run| run.world.wipe(DESTINATION)),
    (StopSource, "members-unhealthy", |run| run.destination().etcd.health.healthy = 2),
    (StopSource, "base-outdated", |run| run.source().etcd.health.revision = Some(u64::MAX)),
    (SendTail, "", |run| run.world.write(SOURCE)),
    (SendTail, "data-lost: undo the move", |run| run.world.wipe(DESTINATION)),
    (SendTail, "source-lost-data", |run| run.world.wipe(SOURCE)),
    (CopyMachines, "late-writes", |run| run.world.write(SOURCE)),
    (CopyMachines, "history-hidden", stop_source_etcd),
    (CopyMachines, "", |run| run.source().workload(API_SERVER).generation += 1),
    (AddBase, "etcd-gone", |run| run.destination().workloads.etcd = None),
    (AddBase, "object-differs: replaced namespace", |run| {
        *run.destination().namespace = Some(Namespace { uid: "a".into(), ..Namespace::default() });
    }),
    (CopyMachines, "", |run| run.destination().namespace.as_mut().unwrap().run = None),
    (CopyMachines, "signer-lost", |run| overwrite_signer(run.source())),
    (CopyMachines, "name-taken: root-ca",
        |run| run.destination().plane_settings[0] = secret("root-ca", "own")),
    (CopyMachines, "", |run| {
        run.source().plane_settings.push(secret("injected", "old"));
        run.destination().plane_settings.push(secret("injected", "new"));
    }),
    (StartCluster, "object-differs: the release", |run| run.source().cluster().releases.push('2')),
    (StartCluster, "object-differs: changed spec.secretEncryption",
        |run| run.source().cluster().encryption = json!({})),
    (StartCluster, "object-differs: key on the destination",
        |run| overwrite_key(run.destination())),
    (StartCluster, "name-taken", overwrite_ssh_key),
    (StartCluster, "", |run| lose_signer(run.destination())),
    (StartCluster, "data-lost: undo the move", |run| run.world.wipe(DESTINATION)),
    (Unpublish, "taken-over", |run| *run.destination().lease = None),
    (Unpublish, "", |run| run.destination().cluster().root.meta.run = None),
    (Unpublish, "", |run| run.source().cluster().root.meta.is_deleted = true),
    (Unpublish, "signer-lost: on the destination", |run| overwrite_signer(run.destination())),
    (Unpublish, "writes-on-both-sides: either", |run| run.world.write(SOURCE)),
    (Unpublish, "", |run| {
        run.world.write(SOURCE);
        run.options.choices.give_up_source = true;
    }),
    (Unpublish, "object-differs: deleted HostedControlPlane prod on the destination",
        |run| run.destination().planes[0].is_deleted = true),
    (StartPools, "machines-differ: computer-0",
        |run| run.destination().machines[0].meta.is_deleted = true),
    (StartPools, "machines-differ: new", |run| run.destination().machines.push(machine("new"))),
    (StartPools, "nodes-missing: 1 of 2",
        |run| run.destination().machines[0].paused_by = Some("a person".into())),
    (StartPools, "", |run| {
        run.destination().machines[0].paused_by = Some("a person".into());
        run.options.choices.expected_nodes.insert("workers".into(), 1);
    }),
    (StartPools, "paused-by-person",
        |run| run.destination().roots.pools[0].root.paused_until = Some("true".into())),
    (StartPools, "deployment-missing", add_working_deployment),
    (StartPools, "operator-not-ready", |run| *run.destination().operator_is_down = true),
    (StartPools, "etcd-alarm", |run| run.destination().etcd.health.has_alarm = true),
    (RemoveSource, "heartbeat-missing", |run| drop(run.destination().live_nodes.pop_first())),
    (RemoveSource, "machine-left-behind", |run| run.source().machines.push(machine("late"))),
    (RemoveSource, "object-differs: create the NodePool again",
        |run| run.destination().roots.pools.clear()),
    (RemoveSource, "another-cluster", |run| run.source().roots.cluster = Some(stranger())),
    (RemoveSource, "user-volumes", |run| run.source().user_volumes.push("pvc-1".into())),
    (Unpublish, "addresses-cannot-follow: will delete api.test", lose_external_dns),
    (Unpublish, "", |run| {
        lose_external_dns(run);
        run.options.choices.addresses_by_hand = true;
    }),
    (RemoveSource, "claim-deleted", |run| run.destination().claims[0].is_deleted = true),
    (RemoveSource, "writes-on-both-sides: save what", |run| run.world.write(SOURCE)),
];

#[rustfmt::skip]
const AT_TURN: &[(Step, &str, Change)] = &[
    (TryStore, "object-differs: clusters/key on the source", |run| overwrite_key(run.source())),
    (TryStore, "", |run| run.destination().roots.cluster = Some(stranger())),
    (StopSource, "signer-lost", |run| lose_signer(run.source())),
    (SendTail, "data-lost: restore", |run| run.world.wipe(SOURCE)),
    (CopyMachines, "data-lost: resume the move", |run| run.world.wipe(SOURCE)),
    (CopyMachines, "etcd-unfit", stop_source_etcd),
    (CopyMachines, "", |run| lose_signer(run.source())),
    (CopyMachines, "another-cluster", |run| run.destination().roots.cluster = Some(stranger())),
    (CopyMachines, "object-differs: so the move cannot be undone",
        |run| run.source().machines[0].meta.is_deleted = true),
    (StartCluster, "signer-lost", |run| overwrite_signer(run.source())),
    (StartPools, "taken-over", |run| *run.destination().lease = None),
    (StartPools, "object-differs: deleted NodePool", |run| run.source().roots.pools.clear()),
    (StartPools, "object-differs: deleted Machine", |run| drop(run.source().machines.remove(0))),
    (StartPools, "object-differs: deleted HostedControlPlane", |run| run.source().planes.clear()),
    (StartPools, "writes-on-both-sides", |run| run.world.write(SOURCE)),
    (StartPools, "operator-down", |run| *run.source().operator_is_down = true),
    (StartPools, "cluster-blocked",
        |run| run.source().reconciliation.blocked_by = Some("no release".into())),
    (StartPools, "members-not-ready", |run| run.source().workload(ETCD).ready = 2),
    (StartPools, "setting-changed: release", |run| run.destination().cluster().releases.push('2')),
    (StartPools, "setting-changed: secretEncryption",
        |run| run.destination().cluster().is_rotating = true),
    (StartPools, "object-differs: key on the destination", |run| overwrite_key(run.destination())),
    (StartPools, "only-volumes-left", |run| run.destination().workloads.etcd = None),
    (StartPools, "destination-lacks-data", |run| run.world.wipe(DESTINATION)),
    (StartPools, "", |run| {
        run.world.wipe(DESTINATION);
        run.options.choices.give_up_destination = true;
    }),
    (StartPools, "volatile-volumes",
        |run| run.destination().workloads.others[1].deletes_volumes = true),
    (StartPools, "machine-left-behind", |run| run.destination().machines.push(machine("new"))),
    (StartPools, "", |run| run.destination().routes = ReadState::Unreachable(Failure::default())),
    (RemoveSource, "too-late-to-undo", |_| {}),
    (Step::End, "too-late-to-undo", |_| {}),
];

/// Rows for an undo that has begun in step 12.
#[rustfmt::skip]
const DURING_UNDO: &[(Step, Direction, &str, Change)] = &[
    (BackUpDestination, Undo, "setting-changed: abandon_undo",
        |run| run.destination().saved_roots.cluster.as_mut().unwrap().encryption = json!({})),
    (StopEtcd, Direction::Run, "move-being-undone", |_| {}),
    (StopEtcd, Undo, "", |run| run.options.choices.give_up_destination = true),
    (AddScript, Undo, "", lose_backup),
    (AddScript, Undo, "backup-unreadable", |run| {
        lose_backup(run);
        run.world.hidden[DESTINATION].outage = 100;
    }),
    (StartEtcd, Undo, "too-late-to-give-up",
        |run| run.options.choices.give_up_destination = true),
    (StartEtcd, Undo, "", |run| run.source().workload(API_SERVER).scale(1)),
    (StartEtcd, Undo, "object-differs: abandon_undo",
        |run| run.source().cluster().root.meta.is_deleted = true),
    (StartSource, Undo, "data-lost", |run| run.world.wipe(SOURCE)),
    (Unpause, Direction::Run, "must-finish-undo", |run| run.options.choices.abandon_undo = true),
    (StartChecks, Undo, "heartbeat-missing", |run| drop(run.source().live_nodes.pop_first())),
    (RemoveDestination, Undo, "writes-on-both-sides: save", |run| run.world.write(DESTINATION)),
];

fn changed(mut run: Move, change: Change) -> Move {
    run.world.settle();
    change(&mut run);
    run
}

#[test]
fn a_plan_reports_all_obstacles() {
    assert_rows(OBSTACLES.iter().map(|(expected, change)| {
        (*expected, Move::plan(changed(Move::at(Step::Pause), *change).world).err())
    }));
}

#[test]
fn a_move_stops_for_these_changes() {
    assert_rows(DURING_MOVE.iter().map(|(step, expected, change)| {
        (*expected, changed(Move::at(*step), *change).finish(Direction::Run).err())
    }));
}

#[test]
fn an_undo_does_not_begin_or_end_after_these_changes() {
    assert_rows(AT_TURN.iter().map(|(step, expected, change)| {
        (*expected, changed(Move::at(*step), *change).finish(Undo).err())
    }));
}

#[test]
fn an_undo_that_has_begun_stops_for_these_changes() {
    let served = changed(Move::at(StartPools), |run| run.world.write(DESTINATION));
    assert_rows(DURING_UNDO.iter().map(|(step, direction, expected, change)| {
        (*expected, changed(served.clone().until(Undo, *step), *change).finish(*direction).err())
    }));
}

#[test]
fn nobody_must_give_up_writes_if_the_source_has_served_on_the_returned_data() {
    let mut run =
        changed(Move::at(StartPools), |run| run.world.write(DESTINATION)).until(Undo, StartSource);
    run.options.choices.abandon_undo = true;
    run.source().workload(API_SERVER).scale(3);
    let mut run = changed(run.until(Direction::Run, StartCluster), |run| run.world.write(SOURCE));
    assert_eq!(run.finish(Direction::Run).unwrap_err().reasons()[0].id, "late-writes");
    run.finish(Undo).unwrap();
    assert_eq!(run.world.hidden[SOURCE].data.writes, run.world.acknowledged);
}

#[test]
fn a_plan_is_outdated_by_a_new_key() {
    let mut run = changed(Move::at(Step::Pause), |run| overwrite_key(run.source()));
    assert_eq!(run.steps(&mut |_, _, _| false).unwrap_err().reasons()[0].id, "plan-outdated");
}

#[test]
fn a_move_has_finished_only_when_the_destination_is_released() {
    let has_finished = |world: &World| {
        matches!(plan(None, &MoveChoices::default(), "ffffffff", &world.views, world.now), Ok(None))
    };
    let mut run = Move::at(RemoveSource);
    let mut without_source = run.clone();
    *without_source.source() = SiteView::empty();
    assert!(!has_finished(&run.world) && !has_finished(&without_source.world));
    run.finish(Direction::Run).unwrap();
    assert!(has_finished(&run.world));
}

#[test]
fn a_control_plane_starts_on_kubevirt_and_after_a_copy_by_an_older_version() {
    let mut run = Move::at(StartCluster);
    run.source().cluster().platform = PlatformType::KubeVirt;
    run.step(&mut |_, _, effect| matches!(effect, Effect::SetPausedUntil(..))).unwrap_err();
    run.destination().cluster().has_been_available = true;
    run.finish(Direction::Run).unwrap();
    assert_eq!(run.world.check_end(DESTINATION), Ok(()));
}

#[test]
fn only_a_new_move_needs_a_whole_backup() {
    let refusals = |mut world: World, begun: Option<&MoveState>| {
        let decide = |views: &_, now| plan(begun, &MoveChoices::default(), RUN, views, now);
        let exit = attempt(&mut world, RUN, decide, &mut |_, _| false).err();
        exit.iter().flat_map(Exit::reasons).map(|reason| reason.id).collect::<Vec<_>>()
    };
    assert_eq!(refusals(World::new(), None), ["no-way-back"]);
    for step in [Step::Pause, TryStore, StartCluster] {
        let mut run = Move::at(step);
        assert_eq!(refusals(run.world.clone(), Some(&run.state)), [""; 0]);
        run.finish(Direction::Run).unwrap();
    }
    let mut with_key = World::new();
    *with_key.views.sites[SOURCE].keeps_secrets = true;
    assert_eq!(refusals(with_key, None), [""; 0]);
}

#[test]
fn a_move_gets_a_default_limit_until_it_stops_the_api() {
    let limit = |step| default_limit(&Move::at(step).state, None);
    assert_eq!([TryStore, StopSource, StartCluster].map(limit), [Some(900), None, None]);
}

#[test]
fn api_servers_with_an_audit_webhook_are_not_killed() {
    for has_webhook in [false, true] {
        let mut run = Move::at(StopSource);
        run.source().cluster().has_audit_webhook = has_webhook;
        let mut is_killed = false;
        run.step(&mut |_, _, effect| {
            is_killed |= matches!(effect, Effect::KillServers(..));
            false
        })
        .unwrap();
        assert_eq!(is_killed, !has_webhook);
    }
}

#[test]
fn a_destination_that_does_not_start_is_quoted_and_ends_the_move_at_the_limit() {
    let mut run = Move::at(StartCluster);
    run.step(&mut |_, _, effect| matches!(effect, Effect::SetPausedUntil(..))).unwrap_err();
    run.world.is_still = true;
    run.destination().cluster().obstacle = Some("ReconciliationSucceeded is False".into());
    let mut limited = run.clone();
    limited.options.choices.max_outage_seconds = Some(600);
    let exits = [&mut run, &mut limited].map(|run| run.finish(Direction::Run).err());
    let expected =
        ["operator-fails: ReconciliationSucceeded", "outage-too-long: ReconciliationSucceeded"];
    assert_rows(expected.into_iter().zip(exits));

    // The process dies after its turn, and the next one is asked for the move.
    limited.world.is_still = false;
    limited.state.went_back_for = Some("a cause".into());
    limited.start(Undo, &mut |_, _, _| false).unwrap();
    limited.finish(Direction::Run).unwrap();
    assert_eq!(limited.world.check_end(SOURCE), Ok(()));
}

#[test]
fn the_api_serves_until_the_destination_has_its_base_and_a_backup_gets_the_tail() {
    let mut run = Move::at(StopSource);
    assert!(run.world.serves(SOURCE) && run.destination().etcd.health.healthy == 3);
    run.world.write(SOURCE);
    let sent = run.world.acknowledged;
    run.finish(Direction::Run).unwrap();
    assert!(run.world.store.last().unwrap().1.writes >= sent);
    assert!(run.state.downtime.longest > Some(0) && run.state.downtime.since.is_none());
}
