//! Seeded scenarios: kills, outages and turns at the effects of a run, and people who meddle.

use std::collections::HashSet;
use std::mem::{Discriminant, discriminant};

use fastrand::Rng;

use super::bare_metal;
use super::process::{Modelled, Run};
use crate::runbooks::data::decision::EngineRequest;
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::steps::Direction;
use crate::runbooks::data::view::workloads::API_SERVER;
use crate::runbooks::engine::journal::record::{decode, encode};
use crate::runbooks::model::attempt::Exit;
use crate::runbooks::model::world::{Broken, DESTINATION, SOURCE, World};
use crate::runbooks::procedures::move_cluster::phase::{Phase, Route};
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::move_cluster::table::{Guard, Step, Transfer};
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::procedures::restore::state::RestoreState;
use crate::runbooks::procedures::restore::table::{RestoreStrategy, Step as RestoreStep};

const SCENARIOS: u64 = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Fault {
    Kill,
    Outage(usize),
    /// A kill, after which the next process goes in the other direction.
    Turn,
}

const FAULTS: [Fault; 4] =
    [Fault::Kill, Fault::Outage(SOURCE), Fault::Outage(DESTINATION), Fault::Turn];

/// An effect in a step: the direction, the name of the step, and the kind of effect.
type Point = (bool, &'static str, Discriminant<Effect>);

fn point<S: Modelled>(state: &S, effect: &Effect) -> Point {
    (state.is_undo(), state.row().map_or("end", |row| row.name), discriminant(effect))
}

/// Does something that people must not do, if this phase allows a way out that loses nothing.
/// Returns `true` if it has.
type Meddler<S> = fn(&mut World, &S) -> bool;

fn meddle_with_move(world: &mut World, state: &MoveState) -> bool {
    let is_filling = matches!(
        state.phase,
        Phase::Forward(
            Step::AddScript
                | Step::StartEtcd
                | Step::RemoveScript
                | Step::SendTail
                | Step::CopyMachines
        )
    );
    let is_refilling = matches!(
        state.phase,
        Phase::Undo {
            route: Route::Refill,
            step: Step::StopEtcd | Step::AddScript | Step::StartEtcd,
            ..
        }
    );
    let [source, destination] = &mut world.views.sites;
    match world.rng.u8(..4) {
        // An API server has outlived its pod.
        0 if is_filling => world.write(SOURCE),
        0 if is_refilling => world.write(DESTINATION),
        1 if is_filling => source.cluster().root.paused_until = None,
        // The state of etcd there is healthy, so only its revision shows the loss.
        2 if state.phase == Phase::Forward(Step::CopyMachines) => world.wipe(DESTINATION),
        2 if is_refilling => source.machines[0].meta.is_deleted = true,
        // Argo CD creates the cluster again, paused.
        3 if is_refilling => {
            destination.roots.cluster.clone_from(&source.roots.cluster);
            destination.cluster().root.paused_until =
                Some(crate::runbooks::data::view::roots::COPY_PAUSED_UNTIL.to_owned());
            destination.cluster().root.run_pause = None;
        }
        _ => return false,
    }
    true
}

/// The faults of one scenario.
struct Schedule<'a, S> {
    direction: Direction,
    faults_left: u8,
    /// The number of effects before the next fault.
    countdown: u32,
    /// The first fault and its effect. With `None`, both are random.
    aim: Option<(Point, Fault)>,
    meddler: Option<Meddler<S>>,
    has_meddled: bool,
    has_restarted_source: bool,
    struck: &'a mut HashSet<(Point, Fault)>,
    log: Vec<String>,
}

impl<S: Modelled> Schedule<'_, S> {
    fn before_effect(&mut self, world: &mut World, state: &S, effect: &Effect) -> bool {
        self.has_restarted_source |= state.is_undo()
            && matches!(effect, Effect::Scale(changes) if changes.iter().any(|change| change.name == API_SERVER && change.replicas > 0));
        // The world does not stand still between a decision and its effect.
        if world.rng.u8(..8) == 0 {
            world.tick();
        }
        if let Some(meddle) = self.meddler
            && !self.has_meddled
            && world.rng.u8(..12) == 0
            && meddle(world, state)
        {
            self.has_meddled = true;
            // Together with an outage, a hidden write is a conflict that only a person can settle.
            self.faults_left = 0;
            world.hidden.iter_mut().for_each(|side| side.outage = 0);
            self.log.push(format!("meddling at {:?}", point(state, effect).1));
        }
        self.countdown = self.countdown.saturating_sub(1);
        let is_due = self.aim.map_or(self.countdown == 0, |(at, _)| at == point(state, effect));
        if !is_due || self.faults_left == 0 {
            return false;
        }
        self.faults_left -= 1;
        let span = if world.rng.bool() { 12 } else { 48 };
        self.countdown = world.rng.u32(1..span);
        let random = FAULTS[world.rng.usize(..6).min(3)];
        let fault = self.aim.take().map_or(random, |(_, fault)| fault);
        self.struck.insert((point(state, effect), fault));
        self.log.push(format!("{fault:?} at {:?}: {effect}", point(state, effect).1));
        match fault {
            Fault::Kill => {}
            Fault::Turn => self.turn(),
            Fault::Outage(side) => {
                world.hidden[1 - side].outage = 0;
                world.hidden[side].outage = world.rng.u32(1..12);
                if world.rng.bool() {
                    return false;
                }
                // An outage is the usual reason for a turn.
                self.turn();
            }
        }
        true
    }

    const fn turn(&mut self) {
        self.direction = match self.direction {
            Direction::Run => Direction::Undo,
            Direction::Undo => Direction::Run,
        };
    }

    /// Starts processes until one ends. After a refusal, this follows its remedy.
    fn play(&mut self, run: &mut Run<S>) -> Result<(), Broken> {
        for _ in 0..12 {
            let result = run.process(self.direction, &mut |world, state, effect| {
                self.before_effect(world, state, effect)
            });
            run.world.broken.map_or(Ok(()), Err)?;
            match result {
                Ok(()) => return run.state.check_end(&run.world),
                // The journal has gone with the namespace, so the next plan finds a finished move.
                Err(Exit::Killed) if run.world.views.sites[S::HOME].namespace.is_none() => {
                    return run.state.check_end(&run.world);
                }
                Err(Exit::Killed) => {}
                Err(Exit::Stopped(request)) => {
                    self.log.push(format!("{:?} stops with {request:?}", self.direction));
                    let refusal = if let EngineRequest::Refuse(refusals) = &request {
                        refusals.first()
                    } else {
                        None
                    };
                    match refusal {
                        Some(Refusal::WritesDuringUndo) => {}
                        Some(
                            Refusal::TooLateToUndo
                            | Refusal::MustFinishUndo
                            | Refusal::RestoreBeingUndone
                            | Refusal::RestoreComplete
                            | Refusal::RecoveryServes
                            | Refusal::RecoveryBeingUndone,
                        ) => self.turn(),
                        // The source has served again, so an undo can no longer be abandoned.
                        Some(Refusal::WritesOnBothSides { .. })
                            if run.state.is_undo() && self.direction == Direction::Run =>
                        {
                            self.turn();
                        }
                        // The pods that an abandoned undo had started took writes before their next stop.
                        Some(Refusal::LateWrites { .. }) if self.has_restarted_source => {
                            self.turn();
                        }
                        _ if self.has_meddled => self.turn(),
                        _ => return Err(Broken::Detour),
                    }
                }
            }
            // The next process knows only the stored journal.
            run.state = decode(&encode(&run.state, None).unwrap()).unwrap().state;
            for _ in 0..run.world.rng.u8(..3) {
                run.world.tick();
            }
        }
        Err(Broken::NoWayOut)
    }
}

/// Plays the scenario of a seed. Fails with the broken promise and what has led to it.
fn scenario<S: Modelled>(
    start: &Run<S>,
    direction: Direction,
    seed: u64,
    aim: Option<(Point, Fault)>,
    meddler: Option<Meddler<S>>,
    struck: &mut HashSet<(Point, Fault)>,
) -> Result<(), (Broken, String)> {
    let mut run = start.clone();
    run.options.choices.abandon_undo = true;
    run.world.rng = Rng::with_seed(seed);
    let countdown = run.world.rng.u32(1..14);
    let faults_left = run.world.rng.u8(1..5);
    let meddler = meddler.filter(|_| run.world.rng.u8(..4) == 0);
    let mut schedule = Schedule {
        direction: if start.state.is_undo() { Direction::Undo } else { direction },
        faults_left,
        countdown,
        aim,
        meddler,
        has_meddled: false,
        has_restarted_source: false,
        struck,
        log: Vec::new(),
    };
    schedule.play(&mut run).map_err(|broken| {
        (broken, format!("seed {seed}: {broken:?}\n  {}", schedule.log.join("\n  ")))
    })
}

/// Returns an undisturbed run at the start of each step, also of those of a late undo.
fn starts<S: Modelled>(planned: &Run<S>) -> Vec<Run<S>> {
    let rows = planned.state.rows().iter();
    let mut starts: Vec<Run<S>> =
        rows.map(|row| planned.clone().until(Direction::Run, row.step)).collect();
    let mut undo = starts[starts.len() - S::STEPS_AFTER_LATE_UNDO].clone();
    undo.world.settle();
    undo.start(Direction::Undo, &mut |_, _, _| false).unwrap();
    while undo.state.row().is_some() {
        starts.push(undo.clone());
        undo.step(&mut |_, _, _| false).unwrap();
    }
    starts
}

fn planned<S: Modelled>(serving: World) -> Run<S> {
    Run::plan(S::prepare(serving)).unwrap()
}

fn assert_promises<S: Modelled>(planned: &Run<S>, scenarios: u64, meddler: Option<Meddler<S>>) {
    let starts = starts(planned);
    let mut struck = HashSet::new();
    let mut failures: Vec<_> = (0..scenarios)
        .zip(starts.iter().cycle())
        .filter_map(|(seed, start)| {
            Some(scenario(start, Direction::Run, seed, None, meddler, &mut struck).err()?.1)
        })
        .collect();
    failures.sort_by_key(String::len);
    assert!(
        failures.is_empty(),
        "{} failures:\n{}",
        failures.len(),
        failures[..failures.len().min(25)].join("\n")
    );

    // Each fault has met each effect of the run, and of the undo from each of its steps.
    for start in starts.iter().filter(|start| !start.state.is_undo()) {
        for direction in [Direction::Run, Direction::Undo] {
            let result = start.clone().process(direction, &mut |_, state, effect| {
                for fault in FAULTS {
                    let point = point(state, effect);
                    // If the random scenarios missed this pair, inject the fault at this effect.
                    for seed in SCENARIOS..2 * SCENARIOS {
                        if struck.contains(&(point, fault)) {
                            break;
                        }
                        let aim = Some((point, fault));
                        scenario(start, direction, seed, aim, meddler, &mut struck).unwrap();
                    }
                    assert!(
                        struck.contains(&(point, fault)),
                        "no {fault:?} at {point:?}: {effect}"
                    );
                }
                false
            });
            assert!(result.is_ok() || result.unwrap_err().reasons()[0].id == S::TOO_LATE);
        }
    }
}

#[test]
fn a_move_keeps_its_promises_with_faults_at_every_effect() {
    assert_promises::<MoveState>(&planned(World::new()), SCENARIOS, Some(meddle_with_move));
}

#[test]
fn a_restore_keeps_its_promises_with_faults_at_every_effect() {
    assert_promises::<RestoreState>(&planned(World::new()), SCENARIOS, None);
}

#[test]
fn a_prepared_restore_keeps_its_promises_with_faults_at_every_effect() {
    let run = planned::<RestoreState>(World::with_exec());
    assert_eq!(run.state.strategy, RestoreStrategy::Prepared);
    assert_promises(&run, SCENARIOS, None);
}

#[test]
fn a_move_of_an_older_version_keeps_its_promises_with_faults_at_every_effect() {
    let mut run = planned::<MoveState>(World::new());
    run.state.transfer = Transfer::Whole;
    assert_promises(&run, SCENARIOS / 2, Some(meddle_with_move));
}

#[test]
fn a_recovery_keeps_its_promises_with_faults_at_every_effect() {
    assert_promises::<RecoverState>(&planned(World::new()), SCENARIOS, None);
}

#[test]
fn a_move_keeps_hosts_and_hub_with_faults_at_every_effect() {
    assert_promises::<MoveState>(&planned(bare_metal::world()), SCENARIOS / 4, None);
}

#[test]
fn a_recovery_keeps_hosts_with_faults_at_every_effect() {
    assert_promises::<RecoverState>(&planned(bare_metal::world()), SCENARIOS / 4, None);
}

#[test]
fn the_model_fails_without_any_one_of_these_guards() {
    for (guard, promise) in [
        (Guard::NoLateWrites, Broken::WriteLost),
        (Guard::RouteHolds, Broken::WriteLost),
        (Guard::Fit, Broken::WriteLost),
        (Guard::AsExpected, Broken::MachineDeleted),
        (Guard::SourceStopped, Broken::TwoOwners),
        (Guard::SourcePaused, Broken::Detour),
        (Guard::SourceUnpublished, Broken::Detour),
    ] {
        let mut starts = starts::<MoveState>(&planned(World::new()));
        for start in &mut starts {
            start.options.without = Some(guard);
        }
        let mut failures = (0..SCENARIOS).zip(starts.iter().cycle()).filter_map(|(seed, start)| {
            scenario(start, Direction::Run, seed, None, Some(meddle_with_move), &mut HashSet::new())
                .err()
        });
        let failure = failures.find(|(broken, _)| *broken == promise);
        println!(
            "without {guard:?}: {}",
            failure.unwrap_or_else(|| panic!("no {promise:?} without {guard:?}")).1
        );
    }
}

#[test]
fn an_early_undo_starts_the_source_while_the_destination_is_down() {
    let mut run = Run::<MoveState>::at(Step::CopyMachines);
    run.world.hidden[DESTINATION].outage = u32::MAX;
    let mut run = run.until(Direction::Undo, Step::RemoveDestination);
    assert!(run.source().workloads.serves_api() && !run.source().reconciliation.is_paused);
    assert!(matches!(
        run.finish(Direction::Undo),
        Err(Exit::Stopped(EngineRequest::Unreachable(_)))
    ));
}

#[test]
fn a_late_undo_does_not_start_the_source_while_the_destination_is_down() {
    let mut run = Run::<MoveState>::at(Step::StartCluster);
    run.world.hidden[DESTINATION].outage = u32::MAX;
    assert!(matches!(
        run.finish(Direction::Undo),
        Err(Exit::Stopped(EngineRequest::Unreachable(_)))
    ));
    assert!(!run.source().workloads.wants_api());
}

#[test]
fn the_revision_rises_though_an_earlier_restore_had_a_fast_clock() {
    let mut state = Run::<RestoreState>::at(RestoreStep::Pause).state;
    state.old.highest = Some(4_000_000_000_000);
    state.stamp(state.since);
    assert!(Some(state.revision) > state.old.highest);
}
