//! Carries out the phases of a [`SetRestore`]. Each step observes first, so it can be repeated.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::time::Instant;

use super::filling::Helpers;
use super::guard::{Forecast, failed_template, stranded};
use super::journal::{Journal, RestorePhase};
use super::observer::Observer;
use super::obstacle::Obstacle;
use super::place::{SetPlace, logbook_error, words_of};
use super::rejoin::Rejoin;
use super::survivors::{names, patient_revisions};
use super::view::{MemberView, SetView, containers, problem_of};
use super::waiting::{Attempt, Reporter, RestoreProgress};
use super::{SetRestore, SetRestoreError, SetRestored, hold};
use crate::clock::{Clock as _, SystemClock};
use crate::diagnosis::Diagnosis;
use crate::kube::KubeError;
use crate::kube::scheduling::unschedulable;
use crate::snapshot::copy_mark::is_revision_of_copy;
use crate::time::reading_takes;
use crate::topology::MemberName;
use hcp_core::internal::denial::one_line;

/// The timeout of a wait, beyond the time for reading the database.
const PATIENCE: Duration = Duration::from_secs(5 * 60);
/// The time for which a serving majority waits for the other members. Then they are left to a repair.
const MINORITY_TIMEOUT: Duration = Duration::from_secs(2 * 60);

/// A plan that is being carried out.
struct Procedure<'a, 'l> {
    plan: &'a mut SetRestore,
    place: SetPlace<'a>,
    client: crate::Client,
    reporter: &'a Reporter<'l>,
    observer: Observer<'a>,
    helpers: Helpers,
    /// The time at which a majority has first served the restored data.
    majority_since: Option<Instant>,
}

impl SetRestore {
    /// Restores the members, and waits until they serve. `progress` hears of each phase, and the waits are logged.
    ///
    /// Dropping the future is safe, but stopped members stay down until the restore is resumed or
    /// [cancelled](Self::cancel).
    ///
    /// # Errors
    /// [`SetRestoreError::Unfinished`] with the phase and the cause.
    pub async fn run(
        self,
        mut progress: impl FnMut(RestorePhase) + Send,
    ) -> Result<SetRestored, SetRestoreError> {
        Box::pin(self.run_with_reports(|report| match report {
            RestoreProgress::Phase(phase) => progress(phase),
            RestoreProgress::Waiting(missing) => tracing::info!(missing, "the restore waits"),
        }))
        .await
    }

    /// Does the same as [`run`](Self::run), and calls `listener` at least every ten seconds.
    ///
    /// # Errors
    /// [`SetRestoreError::Unfinished`] with the phase and the cause.
    pub async fn run_with_reports(
        mut self,
        mut listener: impl FnMut(RestoreProgress<'_>) + Send,
    ) -> Result<SetRestored, SetRestoreError> {
        let reporter = Reporter::new(&mut listener);
        tokio::select! {
            ended = self.carry_out(&reporter).boxed() => ended,
            never = reporter.keep_reporting() => match never {},
        }
    }

    async fn carry_out(&mut self, reporter: &Reporter<'_>) -> Result<SetRestored, SetRestoreError> {
        let etcd = self.etcd.clone();
        let place = SetPlace::of(&etcd);
        let client = etcd.client().map_err(KubeError::from)?;
        self.journal.write(place).await?;
        let observer = Observer::new(place, self.journal.members());
        let procedure = Procedure {
            plan: self,
            place,
            client,
            reporter,
            observer,
            helpers: Helpers::default(),
            majority_since: None,
        };
        let ended = Box::pin(procedure.phases()).await;
        ended.map_err(|error| SetRestoreError::Unfinished {
            phase: self.journal.phase,
            source: Box::new(error),
        })
    }

    /// Tells the store where the new branch comes from.
    async fn record(&self) {
        let backup = &self.source.backup;
        if backup.is_local_file() || is_revision_of_copy(self.journal.revision) {
            return;
        }
        self.store.try_record_restore(&backup.cluster, &self.journal.run, SystemClock.now()).await;
    }
}

impl Procedure<'_, '_> {
    async fn phases(mut self) -> Result<SetRestored, SetRestoreError> {
        self.place.set_hands_off(true).await?;
        let is_repeated = self.plan.journal.phase == RestorePhase::Start;
        if !is_repeated {
            self.reporter.begin(RestorePhase::Prepare);
            if !self.plan.has_stopped {
                self.prepare().await?;
            }
            self.enter(RestorePhase::Stop).await?;
            self.until(|this, view| {
                async { Ok(this.stop_and_fill(view).await?.map(drop)) }.boxed()
            })
            .await?;
            self.enter(RestorePhase::Swap).await?;
            self.plan.journal.left_out = self.until(|this, view| this.swap(view).boxed()).await?;
            self.reporter.set("the restore is being recorded in the backup store");
            Box::pin(self.plan.record()).await;
        }
        self.enter(RestorePhase::Start).await?;
        self.until(|this, _| {
            async { Ok(Ok(hold::release(this.place, &this.plan.journal.members()).await?)) }.boxed()
        })
        .await?;
        let (diagnosis, absent) = self.until(|this, view| this.start(view).boxed()).await?;
        self.reporter.set("the restored cluster is being recorded in the repair logbook (the stored history that automatic repairs rely on)");
        let mut executor = self.plan.etcd.executor("").map_err(KubeError::from)?;
        Box::pin(executor.accept_cluster()).await.map_err(logbook_error)?;
        self.place.set_hands_off(false).await?;
        Journal::delete(self.place).await?;
        let rejoin = if absent.is_empty() {
            None
        } else {
            Some(Rejoin::of(&Box::pin(self.plan.etcd.repair_obstacles()).await))
        };
        let revision = self.plan.journal.revision;
        Ok(SetRestored { revision, diagnosis, is_repeated, absent, rejoin })
    }

    async fn enter(&mut self, phase: RestorePhase) -> Result<(), KubeError> {
        self.reporter.begin(phase);
        self.plan.journal.phase = self.plan.journal.phase.max(phase);
        self.plan.journal.write(self.place).await
    }

    /// Repeats a step, each time with a new view, until the step has reached its goal.
    async fn until<T>(
        &mut self,
        step: for<'s> fn(&'s mut Self, &'s SetView) -> BoxFuture<'s, Attempt<T>>,
    ) -> Result<T, SetRestoreError> {
        let mut wait = self.reporter.wait(PATIENCE + reading_takes(self.plan.source.snapshot.size));
        loop {
            let attempt = match self.observer.view().boxed().await {
                Ok(view) => step(self, &view).await,
                Err(error) => Err(error),
            };
            if let Some(goal) = wait.after(attempt).await? {
                return Ok(goal);
            }
        }
    }

    /// Does all that is possible while the members run.
    async fn prepare(&mut self) -> Result<(), SetRestoreError> {
        // Without a quorum, time counts, and the unpacking tries the helper image anyway.
        if self.plan.serves || self.plan.stops_first {
            match self.until(|this, view| this.helpers.try_images(this.plan, view).boxed()).await {
                // The plan has found that the real helper is admitted, and that helper runs before the stop.
                Err(SetRestoreError::HelperDenied { answer }) if !self.plan.stops_first => {
                    tracing::warn!(target: "hcp_etcd::unchecked", answer, "the pod template's images are not tested, because the API server denies the test pod");
                }
                tried => tried?,
            }
        }
        if !self.plan.stops_first {
            self.until(|this, view| {
                async { Ok(this.helpers.fill(this.plan, view, this.reporter).await?.map(drop)) }
                    .boxed()
            })
            .await?;
        }
        self.observer.forget_nodes();
        self.until(|this, view| this.check_again(view).boxed()).await
    }

    /// The plan may be hours old by now.
    async fn check_again(&self, view: &SetView) -> Attempt<()> {
        let of_new_pods = self.observer.obstacles_to_new_pods(view).await;
        let mut forecast = Forecast::of(view, of_new_pods.clone(), &self.plan.journal.members());
        // Members that are down are slow to ask, so they are asked only if the answer matters.
        if !forecast.refusals.is_empty() || view.pods().any(|pod| view.is_outdated(pod)) {
            forecast = Forecast::of(
                view,
                of_new_pods,
                &names(&patient_revisions(&self.plan.etcd, view).await?),
            );
        }
        Ok(if forecast.refusals.is_empty() {
            Ok(())
        } else {
            Err(view.describe(&forecast.refusals))
        })
    }

    async fn stop_and_fill<'v>(&mut self, view: &'v SetView) -> Attempt<Vec<&'v MemberView>> {
        match hold::hold(self.place, view).await? {
            Ok(()) => self.helpers.fill(self.plan, view, self.reporter).await,
            Err(missing) => Ok(Err(missing)),
        }
    }

    /// The goal is the members that have got no data.
    async fn swap(&mut self, view: &SetView) -> Attempt<Vec<String>> {
        let filled = match self.stop_and_fill(view).await? {
            Ok(filled) => filled,
            Err(missing) => return Ok(Err(missing)),
        };
        let mut left_out = self.plan.journal.members();
        left_out.retain(|name| filled.iter().all(|member| member.name != *name));
        Ok(self.helpers.swap(self.plan, &filled, self.reporter).await?.map(|()| left_out))
    }

    /// The goal is a serving majority, and the members that cannot be part of that majority.
    async fn start(&mut self, view: &SetView) -> Attempt<(Diagnosis, Vec<MemberName>)> {
        let journal = &self.plan.journal;
        let mut details = Vec::new();
        for member in view.blocked(&journal.left_out) {
            details
                .extend(hold::start(self.place, view, member).await.err().as_ref().map(words_of));
        }
        let diagnosis = Box::pin(self.client.diagnose()).await;
        let is_older = |revision| revision < journal.revision;
        let emptied = diagnosis
            .members
            .iter()
            .filter(|member| member.state.serves() && member.revision.is_some_and(is_older));
        if view.is_majority(emptied.count()) {
            return Err(SetRestoreError::Stalled(
                "a majority of the members serve OTHER DATA, with \
                a lower revision than the restored data, perhaps because they got new volumes; \
                run the restore again to load the backup onto their volumes"
                    .to_owned(),
            ));
        }
        let absent = diagnosis
            .members
            .iter()
            .filter(|member| !member.state.serves() || member.revision < Some(journal.revision));
        let absent: Vec<_> = absent.map(|member| member.name.clone()).collect();
        let mut late: Vec<_> = view
            .members
            .iter()
            .filter(|member| absent.iter().any(|name| name.as_str() == member.name))
            .collect();
        let has_majority = view.is_majority(view.members.len() - late.len());
        late.retain(|member| !journal.left_out.contains(&member.name));
        self.majority_since = self.majority_since.or_else(|| has_majority.then(Instant::now));
        let limit = MINORITY_TIMEOUT + reading_takes(self.plan.source.snapshot.size);
        let is_overdue = self.majority_since.is_some_and(|since| since.elapsed() > limit);
        if has_majority
            && (is_overdue || late.iter().all(|member| stranded(view, member).is_some()))
        {
            if diagnosis.is_quorum_proved() && diagnosis.all_stores_agree() {
                return Ok(Ok((diagnosis, absent)));
            }
            return Ok(Err(format!(
                "it is not yet confirmed that the members have a quorum and the same \
                data\n{diagnosis}"
            )));
        }
        details.extend(late.iter().map(|member| why_late(view, member)));
        details.dedup();
        let mut obstacles = Box::pin(self.observer.obstacles_to_new_pods(view)).await;
        obstacles.retain(|obstacle| !matches!(obstacle, Obstacle::NotChecked { .. }));
        details.extend(obstacles.iter().map(|obstacle| view.describe([obstacle])));
        Ok(Err(format!(
            "the members do not serve the restored data yet\n  {}",
            details.join("\n  ")
        )))
    }
}

fn why_late(view: &SetView, member: &MemberView) -> String {
    if let Some(obstacle) = failed_template(view, member).or_else(|| stranded(view, member)) {
        return view.describe([&obstacle]);
    }
    let name = &member.name;
    let Some(pod) = member.pod.as_deref().filter(|pod| pod.metadata.deletion_timestamp.is_none())
    else {
        return format!("{name} has no new pod");
    };
    match containers(pod).find_map(problem_of).or_else(|| unschedulable(pod).map(one_line)) {
        Some(problem) => format!("{name}: {problem}"),
        None => format!("{name} is starting; if that lasts, read its events and its log"),
    }
}

#[cfg(test)]
mod tests;
