//! The recovery in the model: its world, and one row for each way in which it must refuse or wait.

use std::sync::{Arc, LazyLock};

use hcp_core::jiff::Timestamp;
use hcp_core::platform::PlatformType;
use hcp_etcd::backup::Backup;
use serde_json::json;

use super::bare_metal;
use super::process::{Modelled, Options, Run, assert_rows};
use crate::runbooks::data::decision::{Decision, Views};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::recovered::{Nodes, Recovered};
use crate::runbooks::data::steps::Direction::{self, Undo};
use crate::runbooks::data::view::hub::Attachment;
use crate::runbooks::data::view::object::{Namespace, Object as _};
use crate::runbooks::data::view::platform::NodeHome;
use crate::runbooks::data::view::workloads::{API_SERVER, DEPLOYMENT};
use crate::runbooks::engine::journal::record::decode;
use crate::runbooks::model::samples::{self, MACHINES};
use crate::runbooks::model::tests::{RUN as RUN_ID, flawed};
use crate::runbooks::model::world::{Broken, DESTINATION, SOURCE, World};
use crate::runbooks::procedures::recover::context::{DecisionContext, SilentNodes};
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::procedures::recover::table::Step::{
    self, AdoptMachines, AwaitNodes, CopyMachines, End, StartCluster, StartEtcd,
};
use crate::runbooks::procedures::recover::{adoption, decide, plan, undo};
use crate::runbooks::rules::contents;

type Recovery = Run<RecoverState>;
type Change<T> = fn(&mut T);
const RUN: Direction = Direction::Run;

/// Returns the name of each finished step, with the record that a real run has written then.
fn frozen() -> Vec<(String, String)> {
    let text = std::fs::read_to_string("tests/data/formats/journal-9.tsv").unwrap();
    text.lines()
        .map(|line| line.split_once('\t').unwrap())
        .map(|(step, record)| (step.to_owned(), record.to_owned()))
        .collect()
}

impl Modelled for RecoverState {
    const HOME: usize = DESTINATION;
    const TOO_LATE: &str = "recovery-serves";
    const STEPS_AFTER_LATE_UNDO: usize = 3;

    fn prepare(mut world: World) -> World {
        static BACKUP: LazyLock<Arc<Backup>> =
            LazyLock::new(|| decode::<RecoverState>(&frozen()[0].1).unwrap().state.backup);
        world.lose_source(&BACKUP);
        // A recovery does not look after the hub.
        *world.views.sites[SOURCE].attachment = Attachment::None;
        world
    }

    fn plan(views: &Views, now: Timestamp) -> Decision<Self> {
        let state = plan::choose(None, None, RUN_ID, views.reader(Side::Destination, now))?;
        plan::has_no_obstacle(DecisionContext::new(&state, SilentNodes::Await, views, now))?;
        Ok(state)
    }

    fn turn(
        &self,
        direction: Direction,
        options: &Options,
        views: &Views,
        now: Timestamp,
    ) -> Decision<Self> {
        let context = DecisionContext::new(self, options.silent_nodes, views, now);
        decide::create_namespace(context)?;
        if direction == Undo { undo::back(context) } else { undo::forward(context) }
    }

    fn decide(&self, options: &Options, views: &Views, now: Timestamp) -> Decision<Self::Event> {
        decide::decide(DecisionContext::new(self, options.silent_nodes, views, now))
    }

    fn clean_up(&self, views: &Views, now: Timestamp) -> Decision {
        undo::remove_namespace(DecisionContext::new(self, SilentNodes::Await, views, now))
    }

    fn check_end(&self, world: &World) -> Result<(), Broken> {
        world.broken.map_or(Ok(()), Err)?;
        let view = &world.views.sites[DESTINATION];
        // After an undo, the backup has the only data.
        let data = if self.is_undo { world.store[0].1 } else { world.hidden[DESTINATION].data };
        if data.writes != world.acknowledged {
            return Err(Broken::WriteLost);
        } else if self.is_undo {
            let is_empty = view.namespace.is_none()
                && view.roots.is_empty()
                && view.shared_settings.is_empty()
                && view.hosts.all().next().is_none();
            return if is_empty { Ok(()) } else { Err(Broken::Leftover) };
        }
        let mut without_archive = world.clone();
        std::mem::take(&mut *without_archive.views.sites[SOURCE].roots);
        without_archive.check_end(DESTINATION)
    }
}

pub(super) fn result(run: &Recovery) -> Recovered {
    adoption::report(DecisionContext::new(
        &run.state,
        SilentNodes::Await,
        &run.world.views,
        run.world.now,
    ))
    .unwrap()
}

/// Adds a backup to the store, as its newest one.
fn add_backup(world: &mut World, change: impl FnOnce(&mut Backup)) {
    let backups = &mut world.views.sites[DESTINATION].backups;
    backups[0].openshift_id.get_or_insert_default();
    let mut backup = backups[0].clone();
    change(&mut backup);
    backups.insert(0, backup);
}

fn upgrade_after_backup(world: &mut World, version: &str) {
    world.views.sites[SOURCE].inventory.version = Some(version.to_owned());
}

#[rustfmt::skip]
const OBSTACLES: &[(&str, Change<World>)] = &[
    ("no-whole-backup", |world| *world.views.sites[DESTINATION].backups = vec![samples::backup(9)]),
    ("", |world| add_backup(world, |backup| *backup = samples::backup(99))),
    ("newest-backup-lacks-data", |world| add_backup(world, |backup| *backup = samples::backup(9))),
    ("newest-backup-lacks-data", |world| add_backup(world, |backup| backup.revision = 1)),
    ("several-clusters", |world| add_backup(world, |backup| backup.openshift_id = Some("other".into()))),
    ("newer-manifest", |world| world.views.sites[DESTINATION].flawed_backups.push(flawed(2020, &json!({ "id": "newer-format", "format": 9 })))),
    ("newest-backup-in-doubt: missing or truncated", |world| world.views.sites[DESTINATION].flawed_backups.push(flawed(2099, &json!({ "id": "snapshot-lost" })))),
    ("", |world| world.views.sites[DESTINATION].flawed_backups.push(flawed(2020, &json!({ "id": "snapshot-lost" })))),
    ("key-not-in-backup", |world| *world.views.sites[SOURCE].key_obstacle = Some(Refusal::KeyNotInBackup { key: "key-1".into() })),
    ("data-newer: 4.19.0", |world| upgrade_after_backup(world, "4.19.0")),
    ("", |world| upgrade_after_backup(world, "4.18.9")),
    ("cluster-exists", |world| world.views.sites[DESTINATION].roots.cluster = Some(samples::cluster())),
    ("namespace-taken", |world| *world.views.sites[DESTINATION].namespace = Some(Namespace::default())),
    ("", |world| world.views.sites[DESTINATION].namespace.get_or_insert_default().run = Some("killed".into())),
    ("operator-down name-taken", |world| {
        *world.views.sites[DESTINATION].operator_is_down = true;
        world.views.sites[DESTINATION].shared_settings.push(samples::secret("key", "b3RoZXI="));
    }),
];

#[rustfmt::skip]
const DURING_RECOVERY: &[(Step, Direction, &str, Change<Recovery>)] = &[
    (StartEtcd, RUN, "cluster-appeared", |run| run.destination().roots.cluster = Some(samples::cluster())),
    (StartCluster, RUN, "cluster-appeared", |run| run.destination().roots.cluster = Some(samples::cluster())),
    (CopyMachines, RUN, "source-runs", |run| run.destination().backups[0].time = run.world.now),
    (StartCluster, RUN, "data-lost", |run| run.world.wipe(DESTINATION)),
    (StartCluster, RUN, "signer-differs", |run| run.destination().signers.clear()),
    (AwaitNodes, Undo, "recovery-serves", |_| {}),
    (AwaitNodes, RUN, "machines-gone", |run| run.destination().machines.retain(|object| object.id().name != MACHINES[0])),
    (StartCluster, RUN, "nodes-silent: computer-0, computer-1", |run| run.world.nodes.clear()),
    (AdoptMachines, RUN, "machine-unadopted", |run| {
        run.world.nodes.clear();
        run.destination().live_nodes.clear();
    }),
    (End, RUN, "deployment-down", |run| run.destination().workload("openshift-apiserver").ready = 0),
];

#[test]
fn a_plan_reports_all_obstacles() {
    assert_rows(OBSTACLES.iter().map(|(expected, change)| {
        let mut world = RecoverState::world();
        change(&mut world);
        (*expected, Recovery::plan(world).err())
    }));
}

#[test]
fn a_recovery_or_its_undo_stops_for_these_changes() {
    assert_rows(DURING_RECOVERY.iter().map(|(step, direction, expected, change)| {
        let mut run = Recovery::at(*step);
        change(&mut run);
        (*expected, run.finish(*direction).err())
    }));
}

#[test]
fn a_cluster_that_could_not_be_rebuilt_gets_no_whole_backup() {
    let rows: [(&str, Change<World>); 4] = [
        ("", |_| {}),
        ("not-whole: being deleted", |world| {
            world.views.sites[SOURCE].cluster().root.meta.is_deleted = true;
        }),
        ("not-whole: unfinished", |world| {
            *world.views.sites[SOURCE].lease =
                Some(samples::read("Lease", "hcp-runbook", json!({})));
        }),
        ("key-missing", |world| *world.views.sites[SOURCE].keys[0].1 = None),
    ];
    assert_rows(rows.into_iter().map(|(expected, change)| {
        let mut world = World::new();
        change(&mut world);
        (
            expected,
            contents::of_cluster(world.views.reader(Side::Only, world.now))
                .err()
                .map(crate::runbooks::model::attempt::Exit::Stopped),
        )
    }));
}

#[test]
fn nodes_that_have_appeared_or_vanished_are_named_and_left_alone() {
    let mut run = Recovery::at(StartCluster);
    run.world.nodes = vec![MACHINES[0], "newcomer"];
    assert_eq!(run.finish(RUN).unwrap_err().reasons()[0].id, "nodes-silent");
    assert!(run.destination().machines.iter().all(|object| object.paused_by.is_some()));
    run.options.silent_nodes = SilentNodes::Leave;
    run.finish(RUN).unwrap();
    run.world.settle();
    assert_eq!(run.world.broken, None);
    let recovered = result(&run);
    assert_eq!([recovered.adopted, recovered.without_machine], [[MACHINES[0]], ["newcomer"]]);
    let paused = run.destination().machines.iter().filter(|object| object.paused_by.is_some());
    assert!(paused.map(|object| &object.id().name).eq([&recovered.silent[0].name]));
    assert_eq!(recovered.silent[0].name, MACHINES[1]);
}

#[test]
fn without_agents_and_on_kubevirt_only_the_control_plane_comes_back() {
    let mut without_agents = bare_metal::world();
    without_agents.views.sites[SOURCE].hosts.agents.clear();
    let mut kubevirt = World::new();
    let cluster = kubevirt.views.sites[SOURCE].cluster();
    cluster.platform = PlatformType::KubeVirt;
    cluster.node_home = NodeHome::ManagementCluster;
    for (world, nodes) in [(&without_agents, Nodes::Unmanaged), (&kubevirt, Nodes::Lost)] {
        let world = RecoverState::prepare(world.clone());
        let mut run = Recovery::plan(world).unwrap();
        run.finish(RUN).unwrap();
        run.world.settle();
        assert!(run.destination().workloads.serves_api() && run.destination().machines.is_empty());
        let recovered = result(&run);
        assert_eq!(
            (run.world.broken, recovered.nodes, recovered.paused_pools),
            (None, nodes, vec!["workers".to_owned()])
        );
    }
}

#[test]
fn a_control_plane_starts_on_kubevirt_and_after_a_copy_by_an_older_version() {
    let mut world = RecoverState::world();
    world.views.sites[SOURCE].cluster().platform = PlatformType::KubeVirt;
    let mut run = Recovery::plan(world).unwrap().until(RUN, StartCluster);
    let is_copied = |effect: &Effect| matches!(effect, Effect::SetPausedUntil(..));
    run.step(&mut |_, _, effect| is_copied(effect)).unwrap_err();
    run.destination().cluster().has_been_available = true;
    run.finish(RUN).unwrap();
    assert_eq!(run.state.check_end(&run.world), Ok(()));
}

#[test]
fn a_recovery_whose_api_has_not_started_can_be_undone_until_the_first_write() {
    let mut stuck = Recovery::at(StartCluster);
    stuck.world.is_still = true;
    assert_eq!(stuck.finish(RUN).unwrap_err().reasons()[0].id, "cluster-unseen");
    stuck.destination().workloads.others.push(samples::workload(DEPLOYMENT, API_SERVER, 3));
    stuck.start(Undo, &mut |_, _, _| false).unwrap();
    stuck.step(&mut |_, _, effect| matches!(effect, Effect::KillServers(..))).unwrap_err();
    stuck.world.is_still = false;

    let mut undone = stuck.clone();
    undone.finish(Undo).unwrap();
    assert_eq!(undone.state.check_end(&undone.world), Ok(()));

    stuck.world.write(DESTINATION);
    assert_eq!(stuck.finish(Undo).unwrap_err().reasons()[0].id, "recovery-serves");
}

#[test]
fn a_recovery_after_which_no_node_reports_has_not_succeeded() {
    let mut world = World::new();
    world.views.sites[SOURCE].machines.clear();
    world.views.sites[SOURCE].roots.pools.clear();
    let mut run = Recovery::plan(RecoverState::prepare(world)).unwrap().until(RUN, StartCluster);
    run.world.nodes.clear();
    run.destination().known_nodes.insert("metal-1".to_owned());
    assert_eq!(run.finish(RUN).unwrap_err().reasons()[0].id, "no-node-reports");
    run.options.silent_nodes = SilentNodes::Leave;
    run.finish(RUN).unwrap();
    assert!(result(&run).has_no_node());
}

#[test]
fn a_recovered_machine_without_its_agent_stays_paused() {
    let mut run =
        Run::plan(RecoverState::prepare(bare_metal::world())).unwrap().until(RUN, StartCluster);
    run.destination().hosts.agents.pop();
    assert_eq!(run.finish(RUN).unwrap_err().reasons()[0].id, "agents-missing");
    run.options.silent_nodes = SilentNodes::Leave;
    run.finish(RUN).unwrap();
    run.world.settle();
    assert_eq!((run.world.broken, &*result(&run).silent[0].name), (None, MACHINES[1]));
}
