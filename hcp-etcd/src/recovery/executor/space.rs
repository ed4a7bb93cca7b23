//! Maintenance on request: frees space and ends the NOSPACE alarm, but repairs no member.

use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::tracker::StepTracker;
use super::{CONFIRMATIONS, Executor, POLL_INTERVAL, RETRY_INTERVAL, Turn};
use crate::recovery::control::{ClusterApi, Depth, MemberControl};
use crate::recovery::maintenance_call::Maintenance;
use crate::recovery::plan::Action;
use crate::recovery::planner::plan_only_maintenance;
use crate::recovery::progress::{Outcome, Progress, RecoveryError};

impl<A: ClusterApi, C: MemberControl> Executor<A, C> {
    /// Observes the cluster, and returns the first step of
    /// [`run_maintenance`](Self::run_maintenance). Changes nothing.
    pub async fn plan_maintenance(&mut self) -> Turn {
        self.look_at_space(Depth::Everyone, None).await
    }

    /// Frees space once, within the limits of [`RecoveryPolicy::maintenance`] or their defaults.
    ///
    /// If the NOSPACE alarm is raised, it **removes the history of all keys**, defragments one
    /// member after the other, and disarms the alarm. Otherwise, it only defragments. It never
    /// restarts or replaces a member, and refuses unless all voters serve.
    ///
    /// Dropping the future is safe at any point. To continue, run again.
    ///
    /// ```no_run
    /// # async fn example(client: hcp_etcd::Client) -> Result<(), Box<dyn std::error::Error>> {
    /// use hcp_etcd::recovery::Executor;
    ///
    /// println!("{}", Executor::unsupervised(client).run_maintenance(|_| {}).await?);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`RecoveryError`] if a call fails, and another observation does not help.
    ///
    /// [`RecoveryPolicy::maintenance`]: crate::recovery::RecoveryPolicy::maintenance
    pub async fn run_maintenance(
        &mut self,
        mut progress: impl FnMut(&Progress<'_>) + Send,
    ) -> Result<Outcome, RecoveryError> {
        let ended = Box::pin(self.free_space(&mut progress)).await;
        self.release().await;
        ended
    }

    async fn free_space(
        &mut self,
        progress: &mut (impl FnMut(&Progress<'_>) + Send),
    ) -> Result<Outcome, RecoveryError> {
        let begun = Instant::now();
        let mut depth = Depth::Everyone;
        let mut compacted_at = None;
        let mut refusals = 0;
        loop {
            let mut turn = self.look_at_space(depth, compacted_at).await;
            let Turn { observation, diagnosis, plan, .. } = &turn;
            progress(&Progress::Decided { observation, diagnosis, plan });
            let is_late = begun.elapsed() >= self.deadline;
            let acted = match turn.problem.take() {
                Some(problem) => Err(problem),
                None if turn.proves_health() => {
                    let proof = StepTracker::default().proof(turn.diagnosis, begun);
                    return Ok(Outcome::Healthy(Box::new(proof)));
                }
                None => self.act(&turn, progress).await,
            };
            let pause = if matches!(acted, Ok(true)) { POLL_INTERVAL } else { RETRY_INTERVAL };
            match acted {
                Ok(true) => {
                    if let Action::Maintain(_, Maintenance::Compact { .. }) = turn.plan.action {
                        compacted_at = self.session.logbook.history.compacted_at;
                    }
                }
                Ok(false) => {}
                Err(error) if error.is_waited_for() && !is_late => {
                    progress(&Progress::Retries { error: &error });
                }
                Err(error) => return Err(error),
            }
            refusals = if turn.plan.is_refusal() { refusals + 1 } else { 0 };
            if refusals >= CONFIRMATIONS {
                return Ok(Outcome::Refused(turn.plan));
            }
            if is_late {
                return Ok(Outcome::TimedOut(turn.plan));
            }
            // Only a comparison proves health, or shows again that a store differs.
            let compares = turn.plan.is_refusal() || turn.is_unproved_health();
            depth = if compares { Depth::Everyone } else { Depth::Status };
            sleep(pause).await;
        }
    }

    /// `compacted_at` is the compaction of this run. An earlier one does not count, because the
    /// caller may have deleted keys since.
    async fn look_at_space(&mut self, depth: Depth, compacted_at: Option<Timestamp>) -> Turn {
        let mut turn = self.look(depth).await;
        // Maintenance needs no supervisor.
        turn.problem.take_if(|problem| matches!(problem, RecoveryError::Control(_)));
        turn.problem = turn.problem.or_else(|| self.hands_off());
        turn.diagnosis.compacted_at = compacted_at;
        let policy = self.policy.maintenance.clone().unwrap_or_default();
        turn.plan = plan_only_maintenance(&turn.diagnosis, &policy, self.clock.now());
        turn
    }
}
