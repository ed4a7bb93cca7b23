//! [`MoveCluster`]: a hosted cluster gets its control plane on another management cluster.
//!
//! This file connects the pure decisions in `procedures/move_cluster/` to the engine.

use std::fmt;
use std::future::ready;
use std::time::Duration;

use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_etcd::backup::{DataChoice, Moment};
use hcp_etcd::internal::data_path::FinishedRestore;
use hcp_etcd::{Clock as _, SystemClock};
use serde::{Serialize, Serializer};
use serde_json::json;

use crate::NextAction;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::adapter::restore_record;
use crate::runbooks::data::decision::{Decision, Views};
use crate::runbooks::data::effect::joined;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::options::MoveChoices;
use crate::runbooks::data::outage::Estimate;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, RunState as _};
use crate::runbooks::data::view::object::Namespace;
use crate::runbooks::engine::driver::{Opening, PlanState, Runbook, Work, claim};
use crate::runbooks::engine::journal::{Journal, new_run};
use crate::runbooks::engine::step_loop;
use crate::runbooks::procedures::move_cluster::context::{DecisionContext, wanted_nodes};
use crate::runbooks::procedures::move_cluster::state::start_of;
use crate::runbooks::procedures::move_cluster::state::{Event, MoveState};
use crate::runbooks::procedures::move_cluster::table::{Step, Transfer};
use crate::runbooks::procedures::move_cluster::{decide, forward, outage, plan, turn};
use crate::runbooks::rules::forecast::{warnings, write_warnings};
use crate::runbooks::rules::notice::Notice;

const UNSEEN_ARRIVAL: &str = "the reported downtime ends when the API became ready, not when the first node reconnected, \
        because no node was seen to connect";

/// A planned move.
pub(crate) struct MoveCluster {
    pub(crate) plan_state: PlanState<MoveState>,
    pub(crate) choices: MoveChoices,
    /// `true` if the store has recipients, so that the backups of the move are whole.
    backs_up_whole: bool,
    /// `true` if step 12 restarts the OVN pods, unless the caller leaves that out.
    uses_ovn: bool,
    notices: Vec<Notice>,
    /// The expected outage, unless it has begun.
    estimate: Option<Estimate>,
}

impl MoveCluster {
    /// Returns `None` if a move has brought the cluster to the destination, and has removed it from the source.
    pub(crate) async fn find(
        mut connections: Connections,
        mut choices: MoveChoices,
    ) -> Result<Option<Self>, Fault> {
        let begun = claim(&connections).unfinished::<MoveState>().await?.map(|entry| entry.state);
        let run = begun.as_ref().map_or_else(new_run, |begun| begun.run.clone());
        let planned = step_loop::attempt(&connections, &run, |views, now| {
            let choices = &choices;
            let Some(state) = plan::plan(begun.as_ref(), choices, &run, views, now)? else {
                return Ok(None);
            };
            let context = DecisionContext::new(&state, choices, views, now);
            let notices = plan::notices(context)?;
            let uses_ovn = context.source.cluster()?.is_some_and(|cluster| cluster.uses_ovn);
            let estimate = outage::estimate(context)?;
            let risks = plan::risks(context)?;
            Ok(Some((state, notices, risks, uses_ovn, estimate)))
        });
        let Some((state, notices, risks, uses_ovn, estimate)) = planned.await? else {
            return Ok(None);
        };
        if begun.is_none() {
            check_store(&connections).await?;
        }
        connections.location.target.uid = Some(state.uid.clone());
        let backs_up_whole = connections.store.has_recipients();
        choices.max_outage_seconds =
            choices.max_outage_seconds.or_else(|| outage::default_limit(&state, estimate));
        let warnings = warnings(&risks, &connections.location);
        let plan_state =
            PlanState { warnings, ..PlanState::new(connections, state, begun.is_some()) };
        Ok(Some(Self { plan_state, choices, backs_up_whole, uses_ovn, notices, estimate }))
    }

    /// Writes what the choices mean for the steps that are still to come.
    fn write_choices(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = &self.plan_state.state;
        if state.is_undo() || state.phase.has_reached(Step::RemoveSource) {
            return Ok(());
        }
        writeln!(
            f,
            "Secrets that the HostedCluster references but does not own, such as its encryption key, \
             are not deleted from the source."
        )?;
        if self.uses_ovn && self.choices.skip_network_restart {
            writeln!(f, "The OVN pods are not restarted, so new workloads may not start.")?;
        } else if self.uses_ovn {
            let step = state.number_of(Step::StartPools);
            writeln!(f, "Step {step} restarts all OVN pods of the hosted cluster.")?;
        }
        match self.choices.max_outage_seconds {
            _ if state.phase.has_reached(Step::Unpublish) => Ok(()),
            Some(seconds) => writeln!(
                f,
                "If the API is not up on the destination after {:#} of downtime, the move is undone automatically.",
                SignedDuration::from_secs(seconds.into())
            ),
            None => writeln!(
                f,
                "The downtime has no limit: if the destination does not start, the API stays down until you undo the move."
            ),
        }
    }

    fn attempt<'a, T: Send + 'a>(
        &'a self,
        state: MoveState,
        decide: impl Fn(DecisionContext<'_>) -> Decision<T> + Send + 'a,
    ) -> Work<'a, T> {
        self.plan_state.attempt(state, move |state, views, now| {
            decide(DecisionContext::new(state, &self.choices, views, now))
        })
    }
}

/// Refuses a move whose backups the store would refuse.
async fn check_store(connections: &Connections) -> Result<(), Fault> {
    Ok(connections.store.check_writable(&connections.location.target.to_string()).await?)
}

impl Runbook for MoveCluster {
    type State = MoveState;
    /// The old namespace. Later, the cluster may have been moved back, and have a new one.
    type Prepared = Option<Namespace>;

    fn plan_state(&self) -> &PlanState<MoveState> {
        &self.plan_state
    }

    fn plan_state_mut(&mut self) -> &mut PlanState<MoveState> {
        &mut self.plan_state
    }

    fn advice(&self) -> Vec<NextAction> {
        Vec::from_iter(self.notices.contains(&Notice::HubOutOfReach).then_some(NextAction::GiveHub))
    }

    fn estimate(&self) -> Option<Estimate> {
        self.estimate
    }

    fn turned_back(&self, begun: MoveState) -> Work<'_, MoveState> {
        self.attempt(begun, turn::routed)
    }

    fn prepare(&self, direction: Direction) -> Work<'_, Option<Namespace>> {
        let state = &self.plan_state.state;
        let pools = &state.before.nodes;
        let mut expected = self.choices.expected_nodes.keys();
        if let Some(pool) = expected.find(|pool| !pools.contains_key(*pool)) {
            let unknown = Refusal::UnknownPool { pool: pool.clone(), known: joined(pools.keys()) };
            return ready(Err(unknown.into())).boxed();
        }
        match direction {
            Direction::Run => {
                let namespace =
                    self.attempt(state.clone(), |context| context.source.namespace().cloned());
                Box::pin(async move {
                    // A resumed move may have other keys than its first backup had.
                    if !state.is_undo() && !state.phase.has_reached(Step::StopSource) {
                        check_store(&self.plan_state.connections).await?;
                    }
                    namespace.await
                })
            }
            Direction::Undo => ready(Ok(None)).boxed(),
        }
    }

    fn open(&self, direction: Direction, state: MoveState) -> Work<'_, Opening<MoveState>> {
        let turn = match direction {
            Direction::Run => turn::forward,
            Direction::Undo => turn::back,
        };
        self.attempt(state, turn).map_ok(Opening::Go).boxed()
    }

    fn decide(&self, state: &MoveState, views: &Views, now: Timestamp) -> Decision<Event> {
        decide::decide(DecisionContext::new(state, &self.choices, views, now))
    }

    fn time_left(&self, state: &MoveState) -> Option<(Duration, Refusal)> {
        outage::time_left(state, &self.choices, SystemClock.now())
    }

    fn retreat(&self, state: &MoveState, fault: &Fault) -> Option<(MoveState, String)> {
        outage::retreat(state, &self.choices, fault, &self.plan_state.connections.location)
    }

    fn conclude(&self, state: MoveState, mut result: RunResult) -> Work<'_, RunResult> {
        result.outage_seconds = state.downtime.longest;
        result.notes.extend(state.downtime.since.map(|_| UNSEEN_ARRIVAL.to_owned()));
        let last_data = state.last_restored().map(|(side, backup)| (side, backup.clone()));
        let note = if state.is_undo() { state.went_back_for } else { state.network_left };
        result.notes.extend(note.inspect(|note| tracing::warn!("{note}")));
        async move {
            if let Some((side, backup)) = &last_data {
                // A move leaves no good data behind, so it never counts as a mistake.
                let asked = DataChoice::At(Moment::LastGood);
                let (stopped, revision) = (backup.time, start_of(backup));
                let restore = FinishedRestore { backup, recipe: None, asked, stopped, revision };
                let connections = &self.plan_state.connections;
                result.notes.extend(restore_record::write(connections, *side, restore).await);
            }
            Ok(result)
        }
        .boxed()
    }

    fn end(&self, journal: Journal<MoveState>, old: Option<Namespace>) -> Work<'_, ()> {
        // A move that has gone back by itself was prepared as one that ends on the destination.
        let Some(old) = old.filter(|_| !journal.state.is_undo()) else {
            return journal.close().boxed();
        };
        self.attempt(journal.state, move |context| {
            forward::remove_namespace(context.source, &old.uid)
        })
    }
}

impl Serialize for MoveCluster {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let PlanState { connections, state, is_continued, .. } = &self.plan_state;
        let details = json!({
            "warnings": self.plan_state.warnings,
            "wanted_nodes": wanted_nodes(&self.choices, state),
            "gives_up_source": self.choices.give_up_source,
            "gives_up_destination": self.choices.give_up_destination || state.stays_given_up(),
            "backs_up_whole": self.backs_up_whole,
            "restarts_network": self.uses_ovn && !self.choices.skip_network_restart,
            "max_outage_seconds": self.choices.max_outage_seconds,
            "estimated_outage_seconds": self.estimate,
            "notices": self.notices,
        });
        state.planned(&connections.location, *is_continued, details).serialize(to)
    }
}

impl fmt::Display for MoveCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            plan_state: PlanState { connections, state, .. }, choices, backs_up_whole, ..
        } = self;
        let trial = state.number_of(Step::TryStore);
        let is_whole = state.transfer == Transfer::Whole;
        let backup = state.number_of(if is_whole { Step::BackUp } else { Step::StartPools });
        let what = if state.is_undo() { "undo the move of" } else { "move" };
        writeln!(f, "{what} {} to another management cluster", connections.location.target)?;
        state.listing().fmt(f)?;
        write_warnings(f, &self.plan_state.warnings)?;
        if !state.is_undo() && !state.phase.has_reached(Step::AddScript) {
            if *backs_up_whole {
                writeln!(
                    f,
                    "Steps {trial} and {backup} take whole backups (etcd plus the cluster's objects and \
                     keys), for a recovery if a management cluster is lost."
                )?;
            } else {
                writeln!(
                    f,
                    "This move was given no recipients (public age keys that encrypt backups), so \
                     it takes no whole backup (etcd plus the cluster's objects and keys). Without \
                     a whole backup, losing the source can lose the cluster."
                )?;
            }
        }
        self.notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        self.write_choices(f)?;
        let operation = if state.is_undo() { "undo" } else { "move" };
        for (pool, nodes) in
            wanted_nodes(choices, state).into_iter().filter(|(_, nodes)| *nodes > 0)
        {
            writeln!(
                f,
                "Ready nodes that NodePool {pool} must have before the {operation} can finish: {nodes}."
            )?;
        }
        if choices.give_up_source {
            writeln!(
                f,
                "The source's writes up to the stop of its control plane are kept. Any later \
                 write to its etcd, for example by an API server that was started again, is lost."
            )?;
        }
        f.write_str(if choices.give_up_destination || state.stays_given_up() {
            MoveState::LOSS_OF_DESTINATION
        } else if state.is_undo() {
            "This move is being undone. If the control plane has been stopped, the API is down until \
             the control plane runs on the source again."
        } else if state.phase.has_reached(Step::RemoveSource) {
            "This move was begun earlier, and is already past its point of no return. The cluster \
             runs on the destination, and `undo` is no longer possible."
        } else {
            return write!(
                f,
                "The API is down from step {} to step {}{}. Until step {} has ended, you can undo \
                 the move, which brings the cluster back to the source.",
                state.number_of(Step::StopSource),
                state.number_of(Step::Unpublish),
                self.estimate
                    .map(|it| format!(", for {it}, plus the time until DNS points at the \
                        destination"))
                    .unwrap_or_default(),
                state.number_of(Step::StartPools)
            );
        })
    }
}

impl fmt::Debug for MoveCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MoveCluster").field("state", &self.plan_state.state).finish_non_exhaustive()
    }
}
