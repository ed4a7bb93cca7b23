//! [`RestoreInPlace`]: all members of a hosted cluster's etcd get the data of one backup.
//!
//! This file connects the pure decisions in `procedures/restore/` to the engine.

use std::fmt;

use futures_util::FutureExt as _;
use hcp_core::jiff::Timestamp;
use serde::{Serialize, Serializer};
use serde_json::json;

use super::backup_selector::{BackupSelector, SelectedData, finished_restore, write_id};
use crate::NextAction;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::adapter::restore_record;
use crate::runbooks::data::decision::{Decision, SideReader, Views};
use crate::runbooks::data::error::{Fault, Stopped};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::outage::{Downtime, Estimate};
use crate::runbooks::data::reason::{Refusal, Remedy, rust_names};
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, RunState as _};
use crate::runbooks::engine::driver::{Opening, PlanState, Runbook, Work, claim};
use crate::runbooks::engine::journal::new_run;
use crate::runbooks::engine::step_loop;
use crate::runbooks::procedures::restore::hindrance::{self, Hindrance};
use crate::runbooks::procedures::restore::plan::{self, Details, ResumeMode, etcd_generation};
use crate::runbooks::procedures::restore::state::{Event, Phase, RestoreState};
use crate::runbooks::procedures::restore::table::{RestoreStrategy, Step};
use crate::runbooks::procedures::restore::{decide, resume};
use crate::runbooks::rules::backups::DataReview;
use crate::runbooks::rules::forecast::{warnings, write_warnings};
use crate::runbooks::rules::notice::Notice;
use crate::runbooks::rules::space::needed_space;

/// A planned restore.
pub(crate) struct RestoreInPlace {
    pub(crate) plan_state: PlanState<RestoreState>,
    /// The generation of etcd's StatefulSet at the time of the plan.
    etcd_generation: Option<i64>,
    hindrances: Vec<Hindrance>,
    details: Details,
    notices: Vec<Notice>,
}

impl RestoreInPlace {
    pub(crate) async fn find(
        mut connections: Connections,
        mut selector: BackupSelector,
        resume_mode: ResumeMode,
    ) -> Result<Self, Stopped> {
        let location = connections.location.clone();
        let describe = |fault: Fault| fault.describe(&location);
        let run = new_run();
        // The generation is read before the journal, so that a restore that ends meanwhile changes it.
        let generation = step_loop::attempt(&connections, &run, |views, now| {
            let reader = views.reader(Side::Only, now);
            Ok((hindrance::all(reader)?, etcd_generation(reader)?))
        });
        let (hindrances, etcd_generation) = generation.await.map_err(describe)?;
        let found = claim(&connections).unfinished::<RestoreState>().await.map_err(describe)?;
        let found = found.map(|entry| entry.state);
        let is_continued = found.is_some();
        let unfinished = found.as_ref().map(RestoreState::situation);
        let describe = |fault: Fault| Stopped { unfinished, ..describe(fault) };
        let run = found.as_ref().map_or(run, |found| found.run.clone());
        let kept =
            found.as_ref().filter(|found| resume_mode != ResumeMode::Replace || !found.has_begun());
        let is_anew = resume_mode == ResumeMode::Replace;
        let has_data = kept.is_some_and(|kept| kept.has_begun() || kept.is_named);
        if !has_data && resume_mode != ResumeMode::Undo {
            selector = selector.with_fold(&connections).await.map_err(describe)?;
        }
        let request = selector.request(is_anew);
        let earlier = kept.map(|kept| (&*kept.backup, &kept.origin));
        let SelectedData { named, origin } =
            selector.resolve(&mut connections, earlier, is_anew).await.map_err(describe)?;
        if let Some((kept, fold)) = kept.zip(origin.fold())
            && named.is_none()
            && resume_mode != ResumeMode::Undo
            && !kept.is_undo()
            && kept.done() < kept.number_of(Step::AllowRepairs) - 1
        {
            fold.repeat(&mut connections, &kept.backup).await.map_err(describe)?;
        }
        let planned = step_loop::attempt(&connections, &run, |views, now| {
            let reader = views.reader(Side::Only, now);
            let mut state = plan::plan(found.as_ref(), resume_mode, named.as_ref(), &run, reader)?;
            let has_choice = match resume_mode {
                ResumeMode::Continue => !state.has_begun(),
                ResumeMode::Replace => true,
                ResumeMode::Undo => false,
            };
            let mut notices = Vec::new();
            if has_choice {
                let review = DataReview::of(reader, &state.backup, request)?;
                state.revision = review.revision_above(state.revision);
                notices = review.notices;
            }
            let risks = plan::risks(&state, resume_mode, reader)?;
            Ok((risks, Details::of(&state, reader)?, notices, state))
        })
        .await;
        let (risks, details, notices, state, obstacle) = match (planned.map_err(describe), found) {
            (Ok((risks, details, notices, state)), _) => {
                (risks, details, notices, RestoreState { origin, ..state }, None)
            }
            // The run may have paused the cluster under its name, so `undo` must stay possible.
            (Err(obstacle), Some(found)) if !found.has_begun() => {
                (Vec::new(), Details::default(), Vec::new(), found, Some(Box::new(obstacle)))
            }
            (Err(obstacle), _) => return Err(obstacle),
        };
        connections.location.target.uid = Some(state.uid.clone());
        let warnings = warnings(&risks, &location);
        let plan_state =
            PlanState { obstacle, warnings, ..PlanState::new(connections, state, is_continued) };
        Ok(Self { plan_state, etcd_generation, hindrances, details, notices })
    }

    fn attempt<T: Send + 'static>(&self, state: RestoreState, decide: Decide<T>) -> Work<'_, T> {
        self.plan_state
            .attempt(state, move |state, views, now| decide(state, views.reader(Side::Only, now)))
    }

    fn write_outage(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = &self.plan_state.state;
        let [stop, start] = [Step::StopServers, Step::StartServers].map(|it| state.number_of(it));
        write!(f, "The API is down from step {stop} to step {start}")?;
        self.estimate().iter().try_for_each(|estimate| write!(f, ", for {estimate}"))?;
        let unprepared = self.details.why_unprepared;
        match state.detour.as_deref().or(unprepared) {
            Some(cause) => writeln!(
                f,
                ". The backup is transferred during this downtime instead of \
                before it, because {cause}."
            ),
            None => writeln!(f, "."),
        }
    }
}

type Decide<T> = fn(&RestoreState, SideReader<'_>) -> Decision<T>;

impl Runbook for RestoreInPlace {
    type State = RestoreState;
    type Prepared = ();

    fn plan_state(&self) -> &PlanState<RestoreState> {
        &self.plan_state
    }

    fn plan_state_mut(&mut self) -> &mut PlanState<RestoreState> {
        &mut self.plan_state
    }

    fn advice(&self) -> Vec<NextAction> {
        Vec::from_iter(self.details.should_salvage.then_some(NextAction::Salvage))
    }

    fn estimate(&self) -> Option<Estimate> {
        let state = &self.plan_state.state;
        let estimate = match state.strategy {
            RestoreStrategy::Prepared => self.details.starts?.prepared_restore(state.backup.size),
            RestoreStrategy::Script => self.details.starts?.plain_restore(state.backup.size),
        };
        (!state.is_undo() && state.downtime == Downtime::default()).then_some(estimate)
    }

    fn turned_back(&self, begun: RestoreState) -> Work<'_, RestoreState> {
        std::future::ready(resume::turned(&begun).map_err(Fault::from)).boxed()
    }

    fn prepare(&self, direction: Direction) -> Work<'_, ()> {
        async move {
            let PlanState { state, is_continued, .. } = &self.plan_state;
            match direction {
                Direction::Undo if state.attempts > 0 => Err(Refusal::ReplacementHasNoUndo.into()),
                Direction::Run if !is_continued => {
                    let found =
                        self.attempt(state.clone(), |_, reader| etcd_generation(reader)).await?;
                    if found == self.etcd_generation {
                        Ok(())
                    } else {
                        Err(Refusal::EtcdChanged.into())
                    }
                }
                Direction::Run | Direction::Undo => Ok(()),
            }
        }
        .boxed()
    }

    fn replaces(&self, found: &RestoreState) -> Result<bool, Refusal> {
        resume::replaces(&self.plan_state.state, found)
    }

    fn open(&self, direction: Direction, state: RestoreState) -> Work<'_, Opening<RestoreState>> {
        async move {
            if self.attempt(state.clone(), resume::is_abandoned).await? {
                return self.attempt(state, resume::release).await.map(Opening::Over);
            }
            match direction {
                Direction::Run => self.attempt(state, resume::forward).await.map(Opening::Go),
                Direction::Undo if state.phase == Phase::Forward(Step::End) => {
                    Ok(Opening::Over(Refusal::RestoreComplete))
                }
                Direction::Undo => self.attempt(state, resume::back).await.map(Opening::Go),
            }
        }
        .boxed()
    }

    fn decide(&self, state: &RestoreState, views: &Views, now: Timestamp) -> Decision<Event> {
        decide::decide(state, views.reader(Side::Only, now))
    }

    fn conclude(&self, state: RestoreState, mut result: RunResult) -> Work<'_, RunResult> {
        result.outage_seconds = state.downtime.longest;
        result.notes.extend(state.detour.iter().filter(|_| !state.is_undo()).map(|cause| {
            format!(
                "the downtime was longer than planned, because {cause}; the copy that was \
                 prepared in advance could then not be used, so the same backup was transferred \
                 during the downtime; the restored data are not affected"
            )
        }));
        async move {
            let left = self.attempt(state.clone(), decide::left).await?;
            let left = warnings(&left, &self.plan_state.connections.location);
            result.notes.extend(left.iter().map(|work| format!("{work:#}")));
            if !state.is_undo() {
                let RestoreState { backup, origin, since, revision, .. } = &state;
                let restore = finished_restore(backup, origin, *since, *revision);
                let connections = &self.plan_state.connections;
                result.notes.extend(restore_record::write(connections, Side::Only, restore).await);
            }
            self.attempt(state, resume::outdate_undone_backup).await.map(|()| result)
        }
        .boxed()
    }

    /// Waiting does not bring a volume back.
    fn explain(stopped: Stopped) -> Stopped {
        stopped.or_if("etcd has lost a volume during this run", &Remedy::RestoreAnew)
    }
}

impl Serialize for RestoreInPlace {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let PlanState { connections, state, is_continued, .. } = &self.plan_state;
        let details = json!({
            "warnings": self.plan_state.warnings,
            "backup": *state.backup,
            "needed_space": needed_space(&state.backup),
            "estimated_outage_seconds": self.estimate(),
            "notices": self.notices,
            "hindrances": self.hindrances,
            "survivors": self.details.survivors,
            "unsaved": self.details.unsaved,
            "obstacle": self.plan_state.obstacle.as_ref().map(ToString::to_string),
        });
        state.planned(&connections.location, *is_continued, details).serialize(to)
    }
}

impl fmt::Display for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PlanState { connections, state, obstacle, .. } = &self.plan_state;
        let backup = &state.backup;
        writeln!(f, "restore {} from {backup}", connections.location.target)?;
        state.listing().fmt(f)?;
        write_id(f, &state.backup)?;
        write_warnings(f, &self.plan_state.warnings)?;
        for hindrance in &self.hindrances {
            writeln!(f, "Obstacle: {hindrance}")?;
        }
        if state.is_undo() {
            return f.write_str("This restore is being undone.");
        }
        if let Some(obstacle) = obstacle {
            f.write_str(
                "This restore has not finished its first step, and may have paused the \
                cluster. Either undo it, or run it again after you have resolved the following: ",
            )?;
            return obstacle.fmt(f);
        }
        if let Some(survivors) = &self.details.survivors {
            writeln!(
                f,
                "etcd is not healthy. These data were found on its members and in the \
                backup:\n{survivors}"
            )?;
        }
        if self.details.should_salvage {
            let names = if f.alternate() { String::new() } else { rust_names(&self.advice()) };
            writeln!(
                f,
                "To lose fewer writes, make a backup of the newest member{names}, and restore that backup."
            )?;
        }
        self.notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        if backup.imported.is_some() {
            writeln!(f, "All writes after revision {} are lost.", backup.revision)?;
        } else {
            writeln!(
                f,
                "All writes since {:.0} are lost. If etcd still answers, you can keep a copy of \
                 these writes by taking a new backup first. If you do, give this plan's backup or \
                 restore point explicitly when you restore, because the default is the newest \
                 data.",
                backup.time
            )?;
        }
        if !backup.unsaved_keys.is_empty() {
            // Otherwise, the plan has been refused.
            writeln!(
                f,
                "The cluster still has the encryption key, so this backup is enough for a restore."
            )?;
        }
        self.details.unsaved.iter().try_for_each(|gap| writeln!(f, "{gap}"))?;
        let space = needed_space(backup).div_ceil(1_000_000);
        writeln!(f, "Each volume of etcd needs {space} MB of free space.")?;
        self.write_outage(f)?;
        let stop = state.number_of(Step::StopServers);
        if state.attempts > 0 {
            f.write_str(
                "This restore replaces an earlier, unfinished restore, and cannot be undone.",
            )
        } else if state.had_quorum() {
            write!(
                f,
                "Until step {} is done, `undo` can give the etcd members their old data back. But \
                 from one hour after step {}, `undo` is refused if the API servers have been \
                 started again.",
                state.number_of(Step::Unpause),
                state.number_of(Step::StopEtcd)
            )
        } else {
            write!(
                f,
                "etcd has no quorum, so the restore cannot be undone after step {stop}. The \
                 volumes keep their old data."
            )
        }
    }
}

impl fmt::Debug for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RestoreInPlace")
            .field("state", &self.plan_state.state)
            .finish_non_exhaustive()
    }
}
