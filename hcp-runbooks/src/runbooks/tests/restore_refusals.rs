//! One row for each way in which a restore must refuse or wait: the place, the change, the reason.

use hcp_core::jiff::SignedDuration;
use serde_json::{from_value, json};

use super::process::{Modelled as _, Run, assert_rows};
use crate::runbooks::data::decision::{Probe, ReadState};
use crate::runbooks::data::steps::Direction::{self, Undo};
use crate::runbooks::data::view::etcd::{Member, MemberStatus};
use crate::runbooks::data::view::workloads::{API_SERVER, Disk, ETCD, RecoveryJob, Script};
use crate::runbooks::model::tests::flawed;
use crate::runbooks::model::world::{SOURCE, World};
use crate::runbooks::procedures::restore::state::{OldData, RestoreState};
use crate::runbooks::procedures::restore::table::RestoreStrategy;
use crate::runbooks::procedures::restore::table::Step::{
    self, AddScript, AllowRepairs, End, ForbidRepairs, Pause, Prepare, RemoveScript, StartEtcd,
    StopEtcd, StopServers, Swap, Unpause,
};

type Restore = Run<RestoreState>;
type Change = fn(&mut Restore);

const RUN: Direction = Direction::Run;

fn age(run: &mut Restore) {
    run.world.now += SignedDuration::from_hours(2);
}

/// A person has started the API, and now etcd is down.
fn use_and_break(run: &mut Restore) {
    age(run);
    run.source().workload(API_SERVER).generation += 2;
    run.source().workload(ETCD).scale(1);
    run.world.settle();
}

/// Gives a volume of 8 Gi a database, and perhaps a measurement of its free and left-over space, all in MB.
fn fill(run: &mut Restore, size: u64, measured: Option<(u64, u64)>) {
    const MB: u64 = 1_000_000;
    let view = run.source();
    view.backups[0].size = size * MB;
    let status =
        MemberStatus { cluster_id: view.backups[0].cluster_id, revision: 1, db_size: size * MB };
    view.etcd.members.push(Member { name: "etcd-0".into(), status: Ok(status) });
    view.claims[0].capacity = Some("8Gi".into());
    view.disks.extend(measured.map(|(free, old)| Disk {
        member: "etcd-0".into(),
        free: free * MB,
        left_over: old * MB,
    }));
}

fn lose_member(run: &mut Restore) {
    run.source().workload(ETCD).ready = 2;
    run.world.show_data(SOURCE);
}

#[rustfmt::skip]
const OBSTACLES: &[(&str, Change)] = &[
    ("no-backup", |run| run.source().backups.clear()),
    ("newer-manifest", |run| run.source().flawed_backups.push(flawed(2020, &json!({ "id": "newer-format", "format": 9 })))),
    ("newest-backup-in-doubt: missing or truncated", |run| run.source().flawed_backups.push(flawed(2099, &json!({ "id": "snapshot-lost" })))),
    ("", |run| run.source().flawed_backups.push(flawed(2020, &json!({ "id": "snapshot-lost" })))),
    ("branch-in-doubt: two etcd clusters", |run| {
        let mut copy = json!(run.source().backups[0]);
        let later = "2026-01-02T00:00:00Z";
        let pair = json!({ "original": copy["cluster_id"], "copy": "1", "since": later, "is_declared": false });
        json_patch::merge(&mut copy, &json!({ "cluster_id": "1", "time": later, "file": "b.db", "copies_1": [pair] }));
        run.source().backups.insert(0, from_value(copy).unwrap());
    }),
    ("foreign-backup", |run| run.source().backups[0].cluster = "clusters/other".into()),
    ("no-replicas", |run| run.source().workload(API_SERVER).replicas = 0),
    ("no-replicas", |run| run.source().workload(ETCD).replicas = 0),
    ("cannot-pause", |run| *run.source().pause_obstacle = Some("a person holds the pause".into())),
    ("etcd-signer-replaced", |run| run.source().etcd_certificates.have_lost_signer = true),
    ("workload-rolls-out", |run| run.source().workload(API_SERVER).updated = 0),
    // A pod with the new template is ready.
    ("", |run| run.source().workload(API_SERVER).updated = 1),
    ("etcd-scaled", |run| run.source().workload(ETCD).replicas = 2),
    ("workload-rolls-out", |run| run.source().workload(ETCD).updated = 1),
    ("", |run| [run.source().workload(ETCD).updated, run.source().workload(ETCD).ready] = [1, 1]),
    ("small-volume: has 10 MB", |run| {
        let member = Member { name: "etcd-0".into(), status: Err("down".into()) };
        run.source().etcd.members.push(member);
        run.source().workload(ETCD).ready = 0;
        run.source().claims[0].capacity = Some("10Mi".into());
    }),
    ("", |run| fill(run, 3_800, None)),
    ("small-volume: to 9Gi", |run| fill(run, 4_000, None)),
    ("", |run| fill(run, 4_000, Some((4_200, 0)))),
    ("small-volume: to 12Gi", |run| fill(run, 4_000, Some((1_000, 0)))),
    ("small-volume: earlier restores", |run| fill(run, 2_000, Some((1_000, 4_000)))),
    ("backup-key-missing", |run| {
        let keys = json!([{ "provider": "aescbc", "name": "key-1" }]);
        run.source().backups[0].encryption_keys = from_value(keys).unwrap();
        let probe = Probe::HasEncryptionKey("key-1".into());
        run.world.views.probes[SOURCE].push((probe, ReadState::Known(false)));
    }),
    ("claim-deleted no-backup no-replicas", |run| {
        run.source().claims[0].is_deleted = true;
        run.source().backups.clear();
        run.source().workload(API_SERVER).replicas = 0;
    }),
];

#[rustfmt::skip]
const DURING_RESTORE: &[(Step, Direction, &str, Change)] = &[
    (Pause, RUN, "restore-forgotten", |run| {
        run.state.is_named = true;
        age(run);
    }),
    (ForbidRepairs, RUN, "cluster-recreated", |run| run.source().reconciliation.uid = "new".into()),
    (ForbidRepairs, RUN, "claim-deleted", |run| run.source().claims[0].is_deleted = true),
    (ForbidRepairs, RUN, "", |run| *run.source().recovery_job = RecoveryJob::Active),
    (ForbidRepairs, RUN, "recovery-job-runs",
        |run| *run.source().recovery_job = RecoveryJob::Stopping),
    (StopServers, RUN, "restore-outdated: undo that restore", age),
    (StopServers, RUN, "restore-outdated: unpause", |run| {
        run.state.attempts = 1;
        age(run);
    }),
    (StopServers, RUN, "restore-closed", |run| {
        run.source().reconciliation.is_paused = false;
        age(run);
    }),
    (StopServers, Undo, "data-lost", |run| run.world.wipe(SOURCE)),
    (StopServers, Undo, "", lose_member),
    (StopEtcd, RUN, "pods-do-not-end: --force", |run| {
        run.source().workload(ETCD).pods[0].deleted = Some(run.world.now);
        run.world.is_still = true;
    }),
    (StopEtcd, Undo, "no-quorum-before", |run| run.state.old = OldData::default()),
    (AddScript, RUN, "", age),
    (AddScript, RUN, "", |run| run.source().workload(ETCD).scale(3)),
    (AddScript, Undo, "replacement-has-no-undo", |run| run.state.attempts = 1),
    (StartEtcd, RUN, "", |run| run.world.hidden[SOURCE].url = None),
    (StartEtcd, RUN, "", |run| {
        run.source().cluster().root.paused_until = None;
        run.world.settle();
    }),
    (StartEtcd, RUN, "download-untrusted: store_ca", |run| {
        run.source().workload(ETCD).pods.resize_with(1, Default::default);
        run.source().workload(ETCD).pods[0].script = Script::DistrustsStore;
        run.world.is_still = true;
    }),
    (StartEtcd, Undo, "data-lost: save the volume", |run| run.world.wipe(SOURCE)),
    (RemoveScript, RUN, "script-runs",
        |run| run.source().workload(ETCD).pods[0].script = Script::Pending),
    (RemoveScript, Undo, "old-data-gone", |run| {
        run.world.write(SOURCE);
        run.world.hidden[SOURCE].replaced.clear();
    }),
    (RemoveScript, Undo, "last-writes-missing", |run| run.state.old.last_write = Some(1_000)),
    (AllowRepairs, RUN, "restored-data-written", |run| {
        run.world.write(SOURCE);
        age(run);
    }),
    (AllowRepairs, RUN, "restored-data-not-served", use_and_break),
    (AllowRepairs, Undo, "writes-cannot-be-saved", use_and_break),
    (AllowRepairs, RUN, "data-lost: ::anew", |run| run.world.wipe(SOURCE)),
    (Unpause, Undo, "restore-closed", age),
    (End, Undo, "restore-complete", |_| {}),
    (End, RUN, "etcd-alarm", |run| run.source().etcd.health.has_alarm = true),
    (End, RUN, "members-unhealthy: 2 of 3", lose_member),
    (End, RUN, "deployment-down", |run| run.source().workload("openshift-apiserver").ready = 0),
];

#[test]
fn a_plan_reports_all_obstacles() {
    assert_rows(OBSTACLES.iter().map(|(expected, change)| {
        let mut run = Restore::at(Pause);
        change(&mut run);
        (*expected, Restore::plan(run.world).err())
    }));
}

#[test]
fn a_restore_or_its_undo_stops_for_these_changes() {
    assert_rows(DURING_RESTORE.iter().map(|(step, direction, expected, change)| {
        let mut run = Restore::at(*step);
        change(&mut run);
        (*expected, run.finish(*direction).err())
    }));
}

#[test]
fn a_late_undo_backs_up_the_writes_to_the_restored_data() {
    let mut run = Restore::at(AllowRepairs);
    run.world.write(SOURCE);
    age(&mut run);
    let writes = run.world.hidden[SOURCE].data.writes;
    run.finish(Undo).unwrap();
    assert_eq!(run.world.store[1].1.writes, writes);
}

#[test]
fn the_ban_of_a_person_on_repairs_outlasts_the_run() {
    let mut run = Restore::at(StopServers);
    run.source().repairs.hands_off = Some("do not touch".into());
    run.finish(RUN).unwrap();
    assert_eq!(run.source().repairs.hands_off.as_deref(), Some("do not touch"));
}

#[rustfmt::skip]
const DETOURS: &[(Step, Option<&str>, Change)] = &[
    (Prepare, None, |_| {}),
    (Prepare, Some("the trial pods are skipped"), |run| *run.source().skips_trial = true),
    (Prepare, Some("ReadWriteOncePod"), |run| run.source().claims[0].is_exclusive = true),
    (Prepare, Some("pods/exec"), |run| drop(run.source().disks.pop())),
    (Prepare, Some("hcp-prepare-etcd-0 has failed: no space"), |run| {
        run.step(&mut |_, _, _| false).unwrap();
        run.state.phase = crate::runbooks::procedures::restore::state::Phase::Forward(Prepare);
        let preparer = &mut run.source().workloads.preparers[0];
        preparer.is_done = false;
        preparer.pod.has_ended = true;
        preparer.pod.failure = Some("has failed: no space".into());
    }),
    (StopServers, Some("have reached a higher revision"), |run| {
        run.world.hidden[SOURCE].data.revision = run.state.revision;
        run.world.show_data(SOURCE);
    }),
    (Swap, Some("has ended"), |run| drop(run.source().workloads.preparers.pop())),
    (Swap, None, |run| run.source().workload(ETCD).scale(3)),
];

#[test]
fn the_script_does_what_a_preparation_cannot_and_the_cause_is_kept() {
    for (step, expected, change) in DETOURS {
        let mut run = Restore::plan(World::with_exec()).unwrap().until(RUN, *step);
        change(&mut run);
        run.finish(RUN).unwrap();
        assert_eq!(run.state.check_end(&run.world), Ok(()), "{expected:?}");
        let found = run.state.detour.unwrap_or_default();
        assert!(
            expected.map_or(found.is_empty(), |text| found.contains(text)),
            "{expected:?}: {found}"
        );
        assert!(run.state.downtime.longest.is_some());
    }
}

#[test]
fn members_that_lose_their_volumes_after_the_swap_get_the_backup_again() {
    let mut run = Restore::plan(World::with_exec()).unwrap().until(RUN, StartEtcd);
    run.world.wipe(SOURCE);
    run.finish(RUN).unwrap();
    assert!(run.world.hidden[SOURCE].data.revision >= run.state.revision);
    assert_eq!(run.state.detour.as_deref(), Some("a member has lost its new data"));
}

#[test]
fn the_data_are_prepared_beside_members_that_crash_on_working_nodes() {
    for (has_run, expected) in [(true, RestoreStrategy::Prepared), (false, RestoreStrategy::Script)]
    {
        let mut world = World::new();
        world.add_nodes(SOURCE);
        let etcd = world.views.sites[SOURCE].workload(ETCD);
        etcd.ready = 0;
        etcd.pods.iter_mut().for_each(|pod| (pod.is_ready, pod.has_run) = (false, has_run));
        world.show_data(SOURCE);
        assert_eq!(Restore::plan(world).unwrap().state.strategy, expected);
    }
}

#[test]
fn a_node_that_joins_after_the_plan_is_saved() {
    let mut run = Restore::at(StopServers);
    let now = run.world.now;
    run.source().machines.iter_mut().for_each(|machine| machine.node_changed = Some(now));
    run.world.store[0].1.lacks_node[0] = true;
    run.finish(RUN).unwrap();
    assert_eq!(run.state.check_end(&run.world), Ok(()));
}
