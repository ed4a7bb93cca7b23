//! [`Observer`]: probes the members, asks the supervisors, and makes a diagnosis and a plan. It writes nothing.

use std::time::Duration;

use futures_util::future::join_all;
use jiff::Timestamp;
use tokio::time::Instant;

use super::hashes::Hashes;
use super::session::LogbookSession;
use super::supervisor::Supervisor;
use super::turn::Turn;
use crate::clock::Clock;
use crate::diagnosis::{DiagnosisPolicy, diagnose};
use crate::health::{Observation, ProcessObservation};
use crate::recovery::control::{ClusterApi, Depth, MemberControl};
use crate::recovery::difference::Difference;
use crate::recovery::logbook::LogbookError;
use crate::recovery::planner::plan;
use crate::recovery::policy::RecoveryPolicy;
use crate::recovery::progress::RecoveryError;
use crate::recovery::shelf::Shelf;
use crate::time::after;

/// The longest time for which the reports of the supervisors count while the cluster is healthy. Each report can be several
/// calls of an API that hundreds of clusters share.
const REPORTS_MAX_AGE: Duration = Duration::from_secs(10 * 60);

/// The parts of an executor that one observation needs.
pub(super) struct Observer<'a, A, C> {
    pub(super) api: &'a A,
    pub(super) supervisor: &'a Supervisor<C>,
    pub(super) clock: &'a dyn Clock,
    pub(super) diagnosis_policy: &'a DiagnosisPolicy,
    pub(super) policy: &'a RecoveryPolicy,
    pub(super) shelf: &'a Shelf,
    pub(super) session: &'a mut LogbookSession,
    pub(super) memory: &'a mut ObserverMemory,
}

/// The expensive answers that later observations use again. They are not stored.
#[derive(Default)]
pub(super) struct ObserverMemory {
    pub(super) hashes: Hashes,
    difference: Difference,
    /// `None` if something was wrong since the supervisors were asked.
    pub(super) reports: Option<CachedReports>,
}

/// The reports of the supervisors about all members.
pub(super) struct CachedReports {
    /// The time until which they count.
    pub(super) until: Timestamp,
    pub(super) processes: Vec<ProcessObservation>,
}

impl<A: ClusterApi, C: MemberControl> Observer<'_, A, C> {
    /// Observes the cluster, and compares all stores if the next step depends on that.
    pub(super) async fn look_before_acting(&mut self, depth: Depth) -> Turn {
        let turn = self.look_sparingly(depth).await;
        let may_be_repaired =
            turn.is_replacing() && self.memory.hashes.may_be_repaired(&turn.observation);
        if turn.needs_comparison() || may_be_repaired {
            return self.look(Depth::Everyone, None).await;
        }
        turn
    }

    /// Observes the cluster. Asks the supervisors only if something is wrong, or if their last reports are too old.
    async fn look_sparingly(&mut self, depth: Depth) -> Turn {
        let now = self.clock.now();
        let counts = |until: Timestamp| now < until && until <= after(now, REPORTS_MAX_AGE);
        let cached = self.memory.reports.take().filter(|cached| counts(cached.until));
        let Some(CachedReports { until, processes }) = cached else {
            let turn = self.look(depth, None).await;
            // A program must not ask about all its clusters at the same time.
            let until = after(now, REPORTS_MAX_AGE * fastrand::u32(50..100) / 100);
            self.memory.reports =
                turn.reports().map(|processes| CachedReports { until, processes });
            return turn;
        };
        let had_verdict = self.session.logbook.history.has_verdict();
        let turn = self.look(depth, Some(processes)).await;
        self.memory.reports = turn.reports().map(|processes| CachedReports { until, processes });
        if self.memory.reports.is_some() {
            return turn;
        }
        // No decision may depend on an old report. The contents were compared already, if they had to be.
        if turn.diagnosis.stores.minority_is_known() && !had_verdict {
            self.session.logbook.history.retract_verdicts();
        }
        self.look(Depth::Status, None).await
    }

    /// Observes the cluster, and asks the supervisors if their `reports` are missing.
    pub(super) async fn look(
        &mut self,
        depth: Depth,
        reports: Option<Vec<ProcessObservation>>,
    ) -> Turn {
        let was_hands_off = self.session.logbook.hands_off.is_some();
        let logbook = self.read_logbook().await;
        // Ask the supervisor first. Later reads must then contain everything that a stopped member has.
        let mut names: Vec<_> =
            self.api.topology().members().iter().map(|m| m.name.clone()).collect();
        names.retain(|name| self.supervisor.control.supervises(name));
        let processes: Vec<_> = match reports {
            Some(reports) => reports.into_iter().map(Ok).collect(),
            None => join_all(names.iter().map(|name| self.supervisor.inspect(name))).await,
        };
        let (mut observation, now) = self.probe(depth, was_hands_off).await;
        let mut problem = None;
        for (name, process) in names.iter().zip(processes) {
            let seen = observation.members.iter_mut().find(|member| member.name == *name);
            match (seen, process) {
                (Some(seen), Ok(process)) => seen.process = Some(process),
                (_, Err(error)) => problem = Some(error.into()),
                _ => {}
            }
        }
        self.memory.hashes.complete(&mut observation, now);
        self.memory.difference.uphold(&mut observation);
        let diagnosis =
            diagnose(&observation, &self.session.logbook.history, self.diagnosis_policy, now);
        self.session.logbook.history = diagnosis.history();
        let plan = plan(&diagnosis, self.shelf.latest(), self.policy, now);
        let problem = logbook.err().map(RecoveryError::from).or(problem);
        Turn { observation, diagnosis, plan, acted: false, problem }
    }

    /// Probes the members, and leaves out of the history the time that must not count. Also returns the time of the decision.
    async fn probe(&mut self, depth: Depth, was_hands_off: bool) -> (Observation, Timestamp) {
        let began_at = self.clock.now();
        let begun = Instant::now();
        let mut observation = self.api.observe(self.needed_depth(depth)).await;
        // A long comparison of the stores must not count as waiting time.
        let usual = self.diagnosis_policy.max_gap / 2;
        self.session.logbook.history.skip(begun.elapsed().saturating_sub(usual));
        // If the clock is set forward during an observation, this must not count as waiting time.
        let now = after(began_at, begun.elapsed());
        if was_hands_off || self.session.logbook.hands_off.is_some() {
            // Failures during maintenance do not count.
            self.session.logbook.history.skip_until(now);
        }
        // The client may have another clock. This observation also comes after the time that was left out.
        let began_at =
            self.session.logbook.history.seen_at.map_or(began_at, |seen| seen.max(began_at));
        observation.at = observation.at.max(began_at).min(now);
        (observation, now)
    }

    /// Returns a depth at which a corrupt member is found again. A comparison of the followers would call a corrupt leader
    /// healthy, and so would a look after the last comparison has expired.
    pub(super) fn needed_depth(&self, depth: Depth) -> Depth {
        let mut members = self.session.logbook.history.members.values();
        let is_suspect = members.any(|member| {
            (member.failing_since.is_some() || member.copied || member.disputed)
                && member.silent_since.is_none()
        });
        match depth {
            Depth::Followers if is_suspect || self.memory.hashes.has_failed() => Depth::Everyone,
            _ if self.memory.hashes.differ()
                && self.memory.hashes.expires_soon(self.clock.now()) =>
            {
                Depth::Everyone
            }
            _ => depth,
        }
    }

    /// Reads the logbook if that is due, and drops a comparison that it contradicts.
    pub(super) async fn read_logbook(&mut self) -> Result<(), LogbookError> {
        if self.session.refresh(self.clock.now(), self.diagnosis_policy.max_gap).await? {
            let mut members = self.session.logbook.history.members.values();
            if !self.memory.hashes.differ()
                && members.any(|member| member.outvoted || member.disputed)
            {
                // Another replica has found a difference since our comparison.
                self.memory.hashes = Hashes::default();
            }
        }
        Ok(())
    }
}
