//! Plays the engine: one process that turns in a direction, and runs the steps.

use hcp_core::jiff::Timestamp;

use crate::runbooks::data::decision::{Decision, EngineRequest, SiteView, Views, refuse};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::options::MoveChoices;
use crate::runbooks::data::reason::Reason;
use crate::runbooks::data::steps::Direction;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::hub::Attachment;
use crate::runbooks::engine::journal::record::Stored;
use crate::runbooks::model::attempt::{Exit, attempt};
use crate::runbooks::model::samples::location;
use crate::runbooks::model::tests::RUN;
use crate::runbooks::model::world::{Broken, DESTINATION, SOURCE, World};
use crate::runbooks::procedures::move_cluster as moving;
use crate::runbooks::procedures::move_cluster::context::DecisionContext;
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::move_cluster::table::Guard;
use crate::runbooks::procedures::recover::context::SilentNodes;
use crate::runbooks::procedures::restore::plan::ResumeMode;
use crate::runbooks::procedures::restore::state::RestoreState;
use crate::runbooks::procedures::restore::{self, resume};

/// The number of attempts after which a step is stuck.
const MAX_ATTEMPTS: usize = 40;

/// The settings of a process.
#[derive(Clone, Default)]
pub(crate) struct Options {
    pub(crate) choices: MoveChoices,
    pub(crate) silent_nodes: SilentNodes,
    /// A guard that is taken out of the table.
    pub(crate) without: Option<Guard>,
}

/// A function that is called before each effect. It returns `true` to kill the process.
pub(crate) type Hook<'a, S> = &'a mut dyn FnMut(&mut World, &S, &Effect) -> bool;

/// The decisions of a runbook.
pub(crate) trait Modelled: Stored {
    /// The side that has the journal.
    const HOME: usize = SOURCE;
    /// The id with which an undo is refused near the end.
    const TOO_LATE: &str = "too-late-to-undo";
    /// The number of steps that are left when the scenarios begin their late undo.
    const STEPS_AFTER_LATE_UNDO: usize = 2;

    fn world() -> World {
        Self::prepare(World::new())
    }

    /// Returns the world in which the run begins.
    fn prepare(serving: World) -> World {
        serving
    }

    fn plan(views: &Views, now: Timestamp) -> Decision<Self>;
    fn turn(
        &self,
        direction: Direction,
        options: &Options,
        views: &Views,
        now: Timestamp,
    ) -> Decision<Self>;
    fn decide(&self, options: &Options, views: &Views, now: Timestamp) -> Decision<Self::Event>;
    /// Plans a run in the place of this one. Only a restore can do that.
    fn anew(&self, _views: &Views, _now: Timestamp) -> Decision<Self> {
        unreachable!("a {} cannot be replaced", Self::RUNBOOK)
    }
    fn clean_up(&self, views: &Views, now: Timestamp) -> Decision;
    fn check_end(&self, world: &World) -> Result<(), Broken>;
}

impl Modelled for MoveState {
    fn plan(views: &Views, now: Timestamp) -> Decision<Self> {
        let choices = MoveChoices::default().without_whole_backup(true);
        moving::plan::plan(None, &choices, RUN, views, now).map(Option::unwrap)
    }

    fn turn(
        &self,
        direction: Direction,
        options: &Options,
        views: &Views,
        now: Timestamp,
    ) -> Decision<Self> {
        let planned =
            moving::plan::plan(Some(self), &options.choices, &self.run, views, now)?.unwrap();
        let context = DecisionContext::new(&planned, &options.choices, views, now);
        match direction {
            Direction::Run => moving::turn::forward(context),
            Direction::Undo => moving::turn::back(context),
        }
    }

    fn decide(&self, options: &Options, views: &Views, now: Timestamp) -> Decision<Self::Event> {
        let context = DecisionContext::new(self, &options.choices, views, now);
        let Some(removed) = options.without else { return moving::decide::decide(context) };
        let mut guards = self.row().unwrap().guards.to_vec();
        guards.retain(|guard| *guard != removed);
        moving::decide::decide_with(context, &guards)
    }

    fn clean_up(&self, views: &Views, now: Timestamp) -> Decision {
        if self.is_undo() {
            Ok(())
        } else {
            moving::forward::remove_namespace(views.reader(Side::Source, now), "old")
        }
    }

    fn check_end(&self, world: &World) -> Result<(), Broken> {
        let side = if self.is_undo() { SOURCE } else { DESTINATION };
        if world.hidden[side].data.writes != world.acknowledged {
            return Err(Broken::WriteLost);
        }
        world.check_end(side)?;
        if let Attachment::Found(found) = &*world.views.sites[SOURCE].attachment
            && (found.shield.is_some() || (found.hosting == found.destination) == self.is_undo())
        {
            return Err(Broken::Detached);
        }
        let created = world.views.sites[side].roots.cluster.as_ref().and_then(|it| it.created);
        let has_old_pod = !self.is_undo() && world.ovn.iter().any(|pod| pod.created < created);
        let has_old_host =
            world.views.sites[1 - side].hosts.all().any(|it| it.id.kind() == "Agent");
        if has_old_pod || has_old_host { Err(Broken::Leftover) } else { Ok(()) }
    }
}

impl Modelled for RestoreState {
    fn plan(views: &Views, now: Timestamp) -> Decision<Self> {
        restore::plan::plan(None, ResumeMode::Continue, None, RUN, views.reader(Side::Only, now))
    }

    fn turn(
        &self,
        direction: Direction,
        _: &Options,
        views: &Views,
        now: Timestamp,
    ) -> Decision<Self> {
        let reader = views.reader(Side::Only, now);
        let planned =
            restore::plan::plan(Some(self), ResumeMode::Continue, None, &self.run, reader)?;
        match direction {
            _ if resume::is_abandoned(&planned, reader)? => {
                refuse(resume::release(&planned, reader)?)
            }
            Direction::Run => resume::forward(&planned, reader),
            Direction::Undo => resume::back(&planned, reader),
        }
    }

    fn decide(&self, _: &Options, views: &Views, now: Timestamp) -> Decision<Self::Event> {
        restore::decide::decide(self, views.reader(Side::Only, now))
    }

    fn anew(&self, views: &Views, now: Timestamp) -> Decision<Self> {
        let reader = views.reader(Side::Only, now);
        restore::plan::plan(Some(self), ResumeMode::Replace, Some(&self.backup), &self.run, reader)
    }

    fn clean_up(&self, _: &Views, _: Timestamp) -> Decision {
        Ok(())
    }

    /// A restore drops writes on purpose. It must serve the right data, and keep the old ones whole.
    fn check_end(&self, world: &World) -> Result<(), Broken> {
        let hidden = &world.hidden[SOURCE];
        let is_right = if self.is_undo() {
            hidden.replaced.is_empty()
                && hidden.data.revision < self.revision
                && Some(hidden.data.revision) >= self.old.highest
        } else {
            let (_, saved) = world.store.iter().find(|(backup, _)| *backup == self.backup).unwrap();
            let old: u32 = hidden.replaced.values().map(|data| data.writes).sum();
            hidden.data.revision >= self.revision
                && old + hidden.data.writes
                    == world.acknowledged + saved.writes * (self.attempts + 1)
        };
        if is_right { world.check_end(SOURCE) } else { Err(Broken::WriteLost) }
    }
}

/// A run in its world.
#[derive(Clone)]
pub(crate) struct Run<S> {
    pub(crate) world: World,
    /// The state in the journal.
    pub(crate) state: S,
    pub(crate) options: Options,
}

impl<S: Modelled> Run<S> {
    pub(crate) fn plan(mut world: World) -> Result<Self, Exit> {
        let state = attempt(&mut world, RUN, S::plan, &mut |_, effect| {
            unreachable!("a plan wants to {effect}")
        })?;
        Ok(Self { world, state, options: Options::default() })
    }

    /// Returns a run that has come to this step.
    pub(crate) fn at(step: S::Step) -> Self {
        Self::plan(S::world()).unwrap().until(Direction::Run, step)
    }

    pub(crate) fn until(mut self, direction: Direction, step: S::Step) -> Self {
        self.start(direction, &mut |_, _, _| false).unwrap();
        while self.state.step() != step {
            self.step(&mut |_, _, _| false).unwrap();
        }
        self
    }

    pub(crate) fn source(&mut self) -> &mut SiteView {
        &mut self.world.views.sites[SOURCE]
    }

    pub(crate) fn destination(&mut self) -> &mut SiteView {
        &mut self.world.views.sites[DESTINATION]
    }

    /// Runs a process that nothing disturbs.
    pub(crate) fn finish(&mut self, direction: Direction) -> Result<(), Exit> {
        self.process(direction, &mut |_, _, _| false)
    }

    pub(crate) fn process(&mut self, direction: Direction, hook: Hook<'_, S>) -> Result<(), Exit> {
        self.start(direction, hook)?;
        self.steps(hook)
    }

    pub(crate) fn steps(&mut self, hook: Hook<'_, S>) -> Result<(), Exit> {
        while self.state.row().is_some() {
            self.step(hook)?;
        }
        self.repeat(|state, _, views, now| state.clean_up(views, now), hook)
    }

    /// Begins a process.
    pub(crate) fn start(&mut self, direction: Direction, hook: Hook<'_, S>) -> Result<(), Exit> {
        for view in &mut self.world.views.sites {
            *view.url_is_fresh = false;
        }
        self.state = self.repeat(
            |state, options, views, now| state.turn(direction, options, views, now),
            hook,
        )?;
        self.state.reopen();
        Ok(())
    }

    pub(crate) fn step(&mut self, hook: Hook<'_, S>) -> Result<(), Exit> {
        let event = self.repeat(S::decide, hook)?;
        self.state.finish_step(event);
        Ok(())
    }

    fn repeat<T>(
        &mut self,
        decide: impl Fn(&S, &Options, &Views, Timestamp) -> Decision<T>,
        hook: Hook<'_, S>,
    ) -> Result<T, Exit> {
        let Self { world, state, options } = self;
        let mut attempts = 0;
        loop {
            let decide = |views: &Views, now| decide(state, options, views, now);
            match attempt(world, state.run(), decide, &mut |world, effect| {
                hook(world, state, effect)
            }) {
                Err(Exit::Stopped(EngineRequest::Wait(_) | EngineRequest::Unreachable(_)))
                    if attempts < MAX_ATTEMPTS =>
                {
                    world.tick();
                }
                ended => return ended,
            }
            attempts += 1;
        }
    }
}

impl Exit {
    pub(crate) fn reasons(&self) -> Vec<Reason> {
        match self {
            Self::Stopped(EngineRequest::Refuse(refusals)) => {
                refusals.iter().map(|refusal| refusal.describe(&location())).collect()
            }
            Self::Stopped(EngineRequest::Wait(wait)) => vec![wait.describe(&location())],
            _ => Vec::new(),
        }
    }
}

/// Checks the rows of a table. Each has the ids of its reasons, then a colon and a part of their
/// text if the id is not enough. A row without an id must succeed.
pub(crate) fn assert_rows<'a>(rows: impl Iterator<Item = (&'a str, Option<Exit>)>) {
    let wrong = rows.enumerate().filter_map(|(number, (expected, exit))| {
        let (ids, text) = expected.split_once(": ").unwrap_or((expected, ""));
        let reasons = exit.as_ref().map(Exit::reasons).unwrap_or_default();
        let has_ids = reasons.iter().map(|reason| reason.id).eq(ids.split_whitespace())
            && exit.is_none() == ids.is_empty();
        let has_text =
            text.is_empty() || reasons.iter().any(|reason| reason.to_string().contains(text));
        (!has_ids || !has_text)
            .then(|| format!("row {number}: expected {expected:?}, found {exit:?}"))
    });
    let wrong: Vec<_> = wrong.collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
