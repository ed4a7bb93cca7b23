//! Gives turns to the recoveries of many clusters.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use hcp_etcd::{Clock as _, SystemClock};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

use super::Standby;
use super::readiness::{ClusterReadiness, Readiness, ReadinessState};
use crate::runbooks::data::error::{Fault, Stopped};
use crate::runbooks::data::location::Location;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::procedures::recover::table::Step;
use crate::runbooks::requests::request::recover;
use crate::runbooks::requests::runs::Runs;
use crate::runbooks::requests::status::{RunPhase, RunStatus};
use crate::runbooks::tasks::recover::SourceIsOff;

const TURN: Duration = Duration::from_secs(5);
/// The time after a check in which a recorder with the default period shows that its source lives.
const SIGN_OF_LIFE: Duration = Duration::from_secs(15);
/// The time for which an obstacle that may pass by itself keeps a recovery in its place.
const PATIENCE: Duration = Duration::from_secs(3 * 60);

/// The parts that all recoveries of one call share.
struct Batch<'a> {
    standby: &'a Standby,
    runs: &'a Runs,
    key: String,
    places: Semaphore,
    progress: &'a (dyn Fn(&str, &RunStatus) + Sync),
}

impl Standby {
    /// Recovers the clusters of a check, a few at a time, and returns the last status of each that
    /// was not present. One failure does not stop the others. To resume, check and call it again.
    ///
    /// `progress` gets each new status. If you drop the future, call [`Runs::stop`].
    ///
    /// # Errors
    /// [`Stopped`] if the clusters come from several sites; see [`of_site`](Self::of_site).
    pub async fn recover(
        &self,
        readiness: &Readiness,
        _: SourceIsOff,
        runs: &Runs,
        progress: impl Fn(&str, &RunStatus) + Send + Sync,
    ) -> Result<BTreeMap<String, RunStatus>, Stopped> {
        let absent =
            readiness.clusters.iter().filter(|found| found.state != ReadinessState::Present);
        let absent: Vec<_> = absent.collect();
        let Some(first) = absent.first() else { return Ok(BTreeMap::new()) };
        if let sites @ [_, _, ..] = readiness.sites().as_slice() {
            return Err(describe(first, Refusal::SeveralSites { sites: sites.join("; ") }));
        }
        let since_check = SystemClock.now().duration_since(readiness.time).unsigned_abs();
        if absent.iter().any(|found| found.start.is_recorded) {
            sleep(SIGN_OF_LIFE.saturating_sub(since_check)).await;
        }
        let key = format!("all-{:.3}", readiness.time);
        let places = Semaphore::new(self.parallel);
        let batch = Batch { standby: self, runs, key, places, progress: &progress };
        let ends: Vec<_> = absent.iter().map(|found| batch.end_of(found).boxed()).collect();
        Ok(join_all(ends).await.into_iter().collect())
    }
}

impl Batch<'_> {
    async fn end_of(&self, found: &ClusterReadiness) -> (String, RunStatus) {
        let mut status = RunStatus::default();
        if let Err(stopped) = self.take_turns(found, &mut status).await {
            let has_begun = status.steps > 0 || found.state == ReadinessState::Begun;
            status.note_stop(if has_begun { RunPhase::Stuck } else { RunPhase::Refused }, &stopped);
            (self.progress)(&found.cluster, &status);
        }
        (found.cluster.clone(), status)
    }

    async fn take_turns(
        &self,
        found: &ClusterReadiness,
        status: &mut RunStatus,
    ) -> Result<(), Stopped> {
        let Standby { client, store, options, keys, .. } = self.standby;
        if found.state == ReadinessState::Refused {
            return Err(Stopped::refused(found.obstacles.clone()));
        }
        let mut place = self.places.acquire().await.ok();
        self.source_is_silent(found).await?;
        let mut last_work = Instant::now();
        loop {
            let request = recover(client, &found.cluster, store, SourceIsOff)
                .options(options.clone())
                .encryption_keys(keys.clone())
                .once(found.start.key.as_ref().unwrap_or(&self.key));
            let turn = match request.turn(self.runs, TURN).await {
                Err(stopped) if stopped.is_retryable() && last_work.elapsed() < PATIENCE => {
                    sleep(TURN).await;
                    continue;
                }
                turn => turn?,
            };
            let next = turn.status(Some(status));
            if std::mem::replace(status, next).message != status.message {
                (self.progress)(&found.cluster, status);
            }
            // A person may need long for DNS, and the other APIs must not wait for that.
            if usize::try_from(status.steps_done)
                .is_ok_and(|done| done >= Step::StartCluster.number())
            {
                drop(place.take());
            }
            match status.phase {
                RunPhase::Running if status.steps_done > 0 => last_work = Instant::now(),
                RunPhase::Running => {}
                RunPhase::Waiting if last_work.elapsed() < PATIENCE => {}
                _ => return Ok(()),
            }
            sleep(turn.again_after().unwrap_or_default()).await;
        }
    }

    /// The caller states that one site is off, but a store may also have clusters of others.
    async fn source_is_silent(&self, found: &ClusterReadiness) -> Result<(), Stopped> {
        if found.state == ReadinessState::Begun {
            return Ok(());
        }
        let newest = self.standby.newest(&found.cluster).await;
        let sign = newest.map_err(|error| describe(found, error))?.last_sign;
        match sign {
            Some(time) if sign > found.start.last_sign => {
                Err(describe(found, Refusal::SourceRecords { time }))
            }
            _ => Ok(()),
        }
    }
}

fn describe(found: &ClusterReadiness, fault: impl Into<Fault>) -> Stopped {
    Location::parse(&found.cluster)
        .map_or_else(Stopped::bad_name, |location| fault.into().describe(&location))
}
