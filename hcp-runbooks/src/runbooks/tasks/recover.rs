//! [`RecoverCluster`]: a hosted cluster is rebuilt from its store alone.
//!
//! This file connects the pure decisions in `procedures/recover/` to the engine.

use std::fmt;

use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_core::jiff::Timestamp;
use serde::{Serialize, Serializer};
use serde_json::json;

use super::backup_selector::{BackupSelector, SelectedData, finished_restore, write_id};
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::adapter::restore_record;
use crate::runbooks::data::decision::{Decision, Views};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::recovered;
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, RunState as _};
use crate::runbooks::data::view::addresses::Addresses;
use crate::runbooks::engine::driver::{Opening, PlanState, Runbook, Work, claim};
use crate::runbooks::engine::journal::{Journal, new_run};
use crate::runbooks::engine::step_loop;
use crate::runbooks::procedures::recover::context::{DecisionContext, SilentNodes};
use crate::runbooks::procedures::recover::state::{Event, RecoverState};
use crate::runbooks::procedures::recover::table::Step;
use crate::runbooks::procedures::recover::{adoption, decide, plan, undo};
use crate::runbooks::rules::backups::DataReview;
use crate::runbooks::rules::forecast::{warnings, write_warnings};
use crate::runbooks::rules::notice::Notice;

/// Your statement that the old control plane is off, and cannot start again.
///
/// A recovery cannot check this. If the source runs, two control planes create and delete the same machines.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::exhaustive_structs, reason = "callers make the statement by writing its name")]
pub struct SourceIsOff;

/// A planned recovery.
pub(crate) struct RecoverCluster {
    pub(crate) plan_state: PlanState<RecoverState>,
    pub(crate) silent_nodes: SilentNodes,
    pub(crate) notices: Vec<Notice>,
    addresses: Addresses,
}

impl RecoverCluster {
    pub(crate) async fn find(
        mut connections: Connections,
        mut selector: BackupSelector,
    ) -> Result<Self, Fault> {
        let begun = claim(&connections).unfinished::<RecoverState>().await?;
        let begun = begun.map(|entry| entry.state);
        let run = new_run();
        if begun.is_none() {
            selector = selector.with_fold(&connections).await?;
        }
        let request = selector.request(false);
        let earlier = begun.as_ref().map(|begun| (&*begun.backup, &begun.origin));
        let SelectedData { named, origin } =
            selector.resolve(&mut connections, earlier, false).await?;
        let (mut state, review) = step_loop::attempt(&connections, &run, |views, now| {
            let destination = views.reader(Side::Destination, now);
            let state = plan::choose(begun.as_ref(), named.as_ref(), &run, destination)?;
            let review = match begun {
                Some(_) => DataReview::default(),
                None => DataReview::of(destination, &state.backup, request)?,
            };
            Ok((state, review))
        })
        .await?;
        if let Some(fold) = origin.fold() {
            fold.repeat(&mut connections, &state.backup).await?;
        }
        state.origin = origin;
        state.revision = review.revision_above(state.revision);
        let of_archive = connections.open(&state.backup).await?;
        let mut planned = Self {
            plan_state: PlanState::new(connections, state.clone(), begun.is_some()),
            silent_nodes: SilentNodes::Await,
            notices: Vec::new(),
            addresses: Addresses::default(),
        };
        if begun.is_none() {
            let risks = planned.attempt(state.clone(), plan::has_no_obstacle).await?;
            planned.plan_state.warnings =
                warnings(&risks, &planned.plan_state.connections.location);
        } else if !state.is_undo {
            // An undo needs neither the key nor the release.
            let unfit = planned.attempt(state.clone(), plan::objects_fit_data).await.err();
            planned.plan_state.obstacle =
                unfit.map(|fault| Box::new(planned.plan_state.describe(fault)));
        }
        planned.notices = planned.attempt(state.clone(), plan::notices).await?;
        planned.notices.extend(of_archive.into_iter().chain(review.notices));
        planned.addresses = planned.attempt(state, plan::addresses).await?;
        Ok(planned)
    }

    pub(crate) fn attempt<T: Send + 'static>(
        &self,
        state: RecoverState,
        decide: Decide<T>,
    ) -> Work<'_, T> {
        self.plan_state.attempt(state, move |state, views, now| {
            decide(DecisionContext::new(state, self.silent_nodes, views, now))
        })
    }
}

type Decide<T> = fn(DecisionContext<'_>) -> Decision<T>;

impl Runbook for RecoverCluster {
    type State = RecoverState;
    type Prepared = ();

    fn plan_state(&self) -> &PlanState<RecoverState> {
        &self.plan_state
    }

    fn plan_state_mut(&mut self) -> &mut PlanState<RecoverState> {
        &mut self.plan_state
    }

    fn turned_back(&self, begun: RecoverState) -> Work<'_, RecoverState> {
        self.attempt(begun, undo::back)
    }

    fn prepare(&self, direction: Direction) -> Work<'_, ()> {
        let has_begun = direction == Direction::Undo || self.plan_state.is_continued;
        let create = if has_begun { decide::create_home } else { decide::create_namespace };
        self.attempt(self.plan_state.state.clone(), create)
    }

    fn replaces(&self, found: &RecoverState) -> Result<bool, Refusal> {
        if found.backup.file == self.plan_state.state.backup.file {
            Ok(false)
        } else {
            Err(Refusal::AnotherRun)
        }
    }

    fn open(&self, direction: Direction, state: RecoverState) -> Work<'_, Opening<RecoverState>> {
        let turn = match direction {
            Direction::Run => undo::forward,
            Direction::Undo => undo::back,
        };
        self.attempt(state, turn).map_ok(Opening::Go).boxed()
    }

    fn decide(&self, state: &RecoverState, views: &Views, now: Timestamp) -> Decision<Event> {
        decide::decide(DecisionContext::new(state, self.silent_nodes, views, now))
    }

    fn conclude(&self, state: RecoverState, mut result: RunResult) -> Work<'_, RunResult> {
        async move {
            if !state.is_undo {
                let RecoverState { backup, origin, since, revision, .. } = &state;
                let restore = finished_restore(backup, origin, *since, *revision);
                let connections = &self.plan_state.connections;
                let note = restore_record::write(connections, Side::Destination, restore).await;
                result.notes.extend(note);
                result.recovered = Some(self.attempt(state, adoption::report).await?);
            }
            Ok(result)
        }
        .boxed()
    }

    fn end(&self, journal: Journal<RecoverState>, (): ()) -> Work<'_, ()> {
        if journal.state.is_undo {
            self.attempt(journal.state, undo::remove_namespace)
        } else {
            journal.close().boxed()
        }
    }
}

impl Serialize for RecoverCluster {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let PlanState { connections, state, is_continued, .. } = &self.plan_state;
        let details = json!({
            "warnings": self.plan_state.warnings,
            "backup": *state.backup,
            "host_names": self.addresses.host_names,
            "notices": self.notices,
        });
        state.planned(&connections.location, *is_continued, details).serialize(to)
    }
}

impl fmt::Display for RecoverCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = &self.plan_state.state;
        writeln!(f, "recover {}", state.backup)?;
        state.listing().fmt(f)?;
        write_id(f, &state.backup)?;
        write_warnings(f, &self.plan_state.warnings)?;
        if state.is_undo {
            return f.write_str("This recovery is being undone.");
        }
        writeln!(
            f,
            "All writes since {:.0} are lost. The old control plane must never start again.",
            state.backup.time
        )?;
        self.notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        let hosts = recovered::hosts(&self.addresses);
        let step = Step::StartCluster.number();
        writeln!(
            f,
            "From step {step} on, {hosts} must point at the destination management cluster."
        )?;
        if self.addresses.routed_names().next().is_some() {
            writeln!(
                f,
                "If external DNS has created these names, delete their records now, also those of type TXT."
            )?;
        }
        f.write_str(
            "Until the API has started on the destination, repeating this recovery with the \
            option `undo` removes everything that it has created.",
        )
    }
}

impl fmt::Debug for RecoverCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RecoverCluster")
            .field("state", &self.plan_state.state)
            .finish_non_exhaustive()
    }
}
