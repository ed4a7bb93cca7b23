//! Seeded clusters with a past, damage and neighbours, and a person who only follows the remedies.
//!
//! A run must refuse before it stops anything, or end with a serving API. It must destroy no healthy
//! machine, and the printed remedies must end each stuck run.

use std::collections::BTreeSet;

use fastrand::Rng;
use hcp_core::internal::denial::{Asker, Denial};
use hcp_core::internal::placement::CORDON;
use serde_json::{from_value, json};

use super::process::{Modelled, Run};
use crate::GitOps;
use crate::runbooks::data::decision::{EngineRequest, Probe, ReadState, Views};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::{Reason, Wait};
use crate::runbooks::data::steps::Direction;
use crate::runbooks::data::view::placement::{NodeState, Overdraft};
use crate::runbooks::data::view::workloads::{API_SERVER, ETCD};
use crate::runbooks::engine::journal::record::{decode, encode};
use crate::runbooks::model::attempt::{Exit, attempt};
use crate::runbooks::model::samples::{self, MACHINES, location};
use crate::runbooks::model::tests::RUN;
use crate::runbooks::model::world::{DESTINATION, SOURCE, World};
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::procedures::restore::decide::left;
use crate::runbooks::procedures::restore::state::RestoreState;
use crate::runbooks::procedures::safe_remedy::decide;
use crate::runbooks::procedures::safe_remedy::kind::SafeRemedy;
use crate::runbooks::rules::forecast::warnings;

/// Something that has happened to a cluster. Numbers are those of nodes, members or machines.
#[derive(Clone, Copy, Debug)]
pub(super) enum Trouble {
    Rolled(usize),
    ScaledUp(usize),
    Upgraded,
    Rotated {
        has_status: bool,
    },
    Cordoned(usize),
    Dead(usize),
    Gone(usize),
    DiskFull(usize),
    QuotaLowered,
    /// The old pods of the API server serve, and its new template does not work.
    StuckRollout,
    /// Admission denies new pods of this workload.
    Denied(&'static str),
    ArgoCd,
    Policy,
    Autoscaler,
}

impl Trouble {
    fn of_node(rng: &mut Rng) -> Self {
        [Self::Cordoned, Self::Dead, Self::Gone][rng.usize(..3)](rng.usize(..3))
    }

    /// Returns the troubles that leave etcd's members alone.
    fn past_and_neighbours(rng: &mut Rng) -> Vec<Self> {
        let mut all = vec![
            Self::Rolled(0),
            Self::ScaledUp(1),
            Self::Upgraded,
            Self::Rotated { has_status: rng.bool() },
            Self::ArgoCd,
            Self::Policy,
            Self::Autoscaler,
        ];
        all.retain(|_| rng.u8(..3) == 0);
        all
    }

    pub(super) fn strike(self, world: &mut World, side: usize) {
        let view = &mut world.views.sites[side];
        let name = |number| format!("node-{number}");
        let mut nodes =
            view.management_nodes.iter_mut().filter(|node| node.state == NodeState::Ready);
        match self {
            Self::Rolled(machine) | Self::ScaledUp(machine) => {
                view.inventory.nodes.remove(MACHINES[machine]);
                let old = matches!(self, Self::Rolled(_)).then(|| samples::node("old"));
                view.inventory.nodes.extend(old);
                world.store[0].1.lacks_node[machine] = true;
            }
            Self::Upgraded => view.inventory.version = Some("4.17.9".to_owned()),
            Self::Rotated { has_status } => {
                let keys = json!([{ "provider": "aescbc", "name": "key-1" }]);
                view.backups[0].encryption_keys = from_value(keys).unwrap();
                world.store[0].0 = view.backups[0].clone().into();
                let names = [("old", "key-1"), ("key", "key-2")];
                view.key_secrets.extend(names.map(|(secret, key)| (secret.into(), key.into())));
                view.cluster().managed_keys = has_status.then(|| ["key".to_owned()].into());
                let probe = Probe::HasEncryptionKey("key-1".to_owned());
                world.views.probes[side].push((probe, ReadState::Known(false)));
            }
            Self::Cordoned(number) => {
                if let Some(node) = nodes.find(|node| node.name == name(number)) {
                    node.taints =
                        from_value(json!([{ "key": CORDON, "effect": "NoSchedule" }])).unwrap();
                }
            }
            Self::Dead(number) => {
                if let Some(node) = nodes.find(|node| node.name == name(number)) {
                    node.state = NodeState::Silent;
                }
            }
            Self::Gone(number) => view.management_nodes.retain(|node| node.name != name(number)),
            Self::DiskFull(number) => {
                let member = format!("etcd-{number}");
                view.disks.retain(|disk| disk.member != member);
                view.full_disks.push(member);
            }
            Self::QuotaLowered => {
                let quota = json!({ "metadata": { "name": "small" },
                    "spec": { "hard": { "requests.cpu": "1500m", "pods": "99", "secrets": "1" } },
                    "status": { "used": { "requests.cpu": "2", "pods": "99", "secrets": "9" } } });
                *view.overdrafts = Overdraft::all_of(&from_value(quota).unwrap());
            }
            Self::StuckRollout => {
                view.workload(API_SERVER).pods.iter_mut().for_each(|pod| pod.is_outdated = true);
                world.hidden[side].has_broken_template = true;
            }
            Self::Denied(workload) => {
                view.denials.extend(Denial::of(
                    workload,
                    Asker::Controller,
                    403,
                    "violates PodSecurity",
                ));
            }
            Self::ArgoCd => view.cluster().root.owner = Some(GitOps::ArgoCd),
            Self::Policy => world.hidden[side].removes_pauses = true,
            Self::Autoscaler => view.roots.pools[0].autoscaling_min = Some(1),
        }
    }
}

/// Does what a reason says. Returns `false` if it says nothing that can be done.
fn follow(reason: &Reason, world: &mut World) -> bool {
    match reason.id {
        "pause-removed" => return std::mem::take(&mut world.hidden[SOURCE].removes_pauses),
        "pods-denied" => world.views.sites[SOURCE].denials.clear(),
        // The person restarts only one of the kubelets before the command.
        "machines-held" => {
            let mut nodes = world.hidden[SOURCE].data.lacks_node.iter_mut();
            *nodes.find(|lacks| **lacks).unwrap_or(&mut false) = false;
            world.show_data(SOURCE);
        }
        _ => {}
    }
    let lines = reason.details.iter().flat_map(|details| details.lines());
    let mut has_acted = reason.id == "pods-denied";
    for line in lines {
        match &line.split_whitespace().collect::<Vec<_>>()[..] {
            ["kubectl", "-n", _, words @ ..] | ["kubectl", words @ ..] => kubectl(words, world),
            ["hcpctl", "remedy", words @ ..] => remedy(words, world),
            _ => continue,
        }
        has_acted = true;
    }
    world.run_pods_on_nodes(SOURCE);
    has_acted
}

fn remedy(words: &[&str], world: &mut World) {
    let remedy = match *words {
        ["release-machines", _] => SafeRemedy::ReleaseMachines,
        ["confirm-node-off", _, node] => SafeRemedy::ConfirmNodeOff(node.into()),
        ["replace-volume", _, member] => SafeRemedy::ReplaceVolume(member.into()),
        _ => unreachable!("hcpctl remedy {words:?}"),
    };
    let changes = decide::changes(&remedy, world.views.reader(Side::Only, world.now)).unwrap();
    let run = |views: &Views, now| {
        let reader = views.reader(Side::Only, now);
        reader.apply_all(changes.clone()).and_then(|()| decide::finish(&remedy, reader))
    };
    attempt(world, "", run, &mut |_, _| false).unwrap();
}

fn kubectl(words: &[&str], world: &mut World) {
    let view = &mut world.views.sites[SOURCE];
    let mut nodes = view.management_nodes.iter_mut();
    match words {
        ["uncordon", name] => nodes.find(|node| node.name == *name).unwrap().taints.clear(),
        ["delete", "pod", _] => {}
        ["rollout", "undo", _] => world.hidden[SOURCE].has_broken_template = false,
        ["patch", "pvc", claim, ..] => view.full_disks.retain(|member| !claim.ends_with(member)),
        ["patch", "resourcequota", ..] => view.overdrafts.clear(),
        ["patch", "hostedcluster/prod", ..] => view.cluster().root.owner = None,
        ["patch", "hostedcluster", .., patch] => {
            let managed = &mut view.cluster().managed_keys;
            assert_eq!(patch.contains("activeKey"), managed.is_some(), "{patch}");
            *managed = managed.as_ref().map(|_| ["old".to_owned()].into());
            world.views.probes[SOURCE].clear();
        }
        other => unreachable!("kubectl {other:?}"),
    }
}

/// One person and one run.
#[derive(Default)]
struct Day {
    /// A trouble that comes during the run, after this number of effects.
    late: Option<(u8, Trouble)>,
    /// The ids of the remedies that were followed.
    followed: Vec<&'static str>,
}

impl Day {
    fn play<S: Modelled>(&mut self, mut world: World) -> Result<Run<S>, String> {
        let mut run = loop {
            match Run::<S>::plan(world.clone()) {
                Ok(run) => break run,
                Err(exit) => self.obey(&exit, &mut world)?,
            }
        };
        // If the API is down already, the plan only warns of a start that would fail.
        if !run.world.serves(SOURCE) {
            run.world.hidden[SOURCE].has_broken_template = false;
            run.world.views.sites[SOURCE].denials.clear();
        }
        // If nothing changes after the plan, a serving API must not be stopped in vain.
        let is_predictable = self.late.is_none() && run.world.serves(SOURCE);
        let mut effects = 0_u8;
        loop {
            let ended = run.process(Direction::Run, &mut |world, _, _| {
                effects = effects.saturating_add(1);
                if let Some((_, trouble)) = self.late.take_if(|(after, _)| effects > *after) {
                    trouble.strike(world, SOURCE);
                    world.run_pods_on_nodes(SOURCE);
                }
                effects < 40 && world.rng.u8(..20) == 0
            });
            run.state = decode(&encode(&run.state, None).unwrap()).unwrap().state;
            match ended {
                Ok(()) => return Ok(run),
                Err(Exit::Killed)
                    if run.world.views.sites[SOURCE].namespace.is_none() && S::HOME == SOURCE =>
                {
                    return Ok(run);
                }
                Err(Exit::Killed) => {}
                Err(Exit::Stopped(EngineRequest::Refuse(_)))
                    if !is_predictable || run.world.serves(SOURCE) =>
                {
                    self.obey(&ended.unwrap_err(), &mut run.world)?;
                }
                Err(exit) if is_predictable => return Err(format!("not foreseen: {exit:?}")),
                Err(Exit::Stopped(EngineRequest::Wait(Wait::MajorityGone { .. })))
                    if self.followed.len() < 20 =>
                {
                    self.followed.push("majority-gone");
                    let anew = |views: &_, now| run.state.anew(views, now);
                    match attempt(&mut run.world, RUN, anew, &mut |_, _| false) {
                        Ok(state) => run.state = state,
                        Err(exit) => self.obey(&exit, &mut run.world)?,
                    }
                }
                Err(exit) => self.obey(&exit, &mut run.world)?,
            }
        }
    }

    fn obey(&mut self, exit: &Exit, world: &mut World) -> Result<(), String> {
        let mut reasons = exit.reasons();
        reasons.retain(|reason| follow(reason, world));
        self.followed.extend(reasons.iter().map(|reason| reason.id));
        if reasons.is_empty() || self.followed.len() > 20 {
            return Err(format!("no way out of {exit:?}"));
        }
        Ok(())
    }
}

/// Plays each seed, and returns the ids of all remedies that were needed.
fn assert_days(
    play: impl Fn(World, &mut Vec<Trouble>, &mut Day) -> Result<(), String>,
) -> BTreeSet<&'static str> {
    let mut followed = BTreeSet::new();
    let mut failures = Vec::new();
    for seed in 0..if hcp_testkit::is_full_run() { 20_000 } else { 1_000 } {
        let mut world = if seed % 2 == 0 { World::new() } else { World::with_exec() };
        world.rng = Rng::with_seed(seed);
        world.add_nodes(SOURCE);
        let mut troubles = Trouble::past_and_neighbours(&mut world.rng);
        for trouble in &troubles {
            trouble.strike(&mut world, SOURCE);
        }
        let mut day = Day::default();
        if let Err(failure) = play(world, &mut troubles, &mut day) {
            failures
                .push(format!("seed {seed}, {troubles:?}, after {:?}: {failure}", day.followed));
        }
        followed.extend(day.followed);
    }
    failures.sort_by_key(String::len);
    let first = failures[..failures.len().min(12)].join("\n");
    assert!(failures.is_empty(), "{} failures:\n{first}", failures.len());
    followed
}

fn damage(world: &mut World, side: usize, troubles: &mut Vec<Trouble>, trouble: Trouble) {
    trouble.strike(world, side);
    world.run_pods_on_nodes(side);
    troubles.push(trouble);
}

fn ends_well<S: Modelled>(mut run: Run<S>) -> Result<(), String> {
    run.world.settle();
    run.state.check_end(&run.world).map_err(|broken| format!("{broken:?}"))
}

#[test]
fn a_restore_never_makes_a_bad_day_worse() {
    let followed = assert_days(|mut world, troubles, day| {
        for _ in 0..world.rng.u8(..4) {
            let trouble = match world.rng.u8(..10) {
                8 => Trouble::StuckRollout,
                9 => Trouble::Denied([ETCD, API_SERVER][world.rng.usize(..2)]),
                0 => Trouble::QuotaLowered,
                1 => Trouble::DiskFull(world.rng.usize(..3)),
                _ => Trouble::of_node(&mut world.rng),
            };
            damage(&mut world, SOURCE, troubles, trouble);
        }
        let late = (world.rng.u8(..45), Trouble::of_node(&mut world.rng));
        day.late = Some(late).filter(|_| world.rng.bool());
        troubles.extend(day.late.map(|(_, trouble)| trouble));
        let mut run = day.play::<RestoreState>(world)?;
        for _ in MACHINES {
            run.world.settle();
            let work = left(&run.state, run.world.views.reader(Side::Only, run.world.now)).unwrap();
            for reason in warnings(&work, &location()) {
                day.followed.extend(follow(&reason, &mut run.world).then_some(reason.id));
            }
        }
        assert_eq!(run.source().cluster().held_nodes, None);
        ends_well(run)
    });
    for id in "backup-key-missing cannot-start-again disk-full machines-held node-must-be-off \
        majority-gone node-silent pause-removed pod-unplaced pods-denied quota-exceeded \
        workload-rolls-out"
        .split(' ')
    {
        assert!(followed.contains(id), "no seed needs the remedy of {id}");
    }
}

#[test]
fn a_move_never_makes_a_bad_day_worse() {
    let followed = assert_days(|mut world, troubles, day| {
        world.add_nodes(DESTINATION);
        for side in [SOURCE, DESTINATION] {
            let trouble = Trouble::of_node(&mut world.rng);
            damage(&mut world, side, troubles, trouble);
        }
        ends_well(day.play::<MoveState>(world)?)
    });
    assert_eq!(followed, ["node-silent", "owner-recreates", "pause-removed"].into());
}

#[test]
fn a_recovery_never_makes_a_bad_day_worse() {
    let followed = assert_days(|world, troubles, day| {
        let mut world = RecoverState::prepare(world);
        world.add_nodes(DESTINATION);
        for _ in 0..2 {
            let trouble = Trouble::of_node(&mut world.rng);
            damage(&mut world, DESTINATION, troubles, trouble);
        }
        ends_well(day.play::<RecoverState>(world)?)
    });
    assert_eq!(followed, [].into());
}
