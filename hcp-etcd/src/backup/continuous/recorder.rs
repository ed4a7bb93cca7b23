//! [`Recorder`]: stores every change of one cluster.

use std::convert::Infallible;
use std::error::Error;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::FutureExt as _;
use jiff::Timestamp;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::chain::{ChainId, owner};
use super::coverage::{Coverage, EMPTY};
use super::session::{Cursor, End, Session};
#[cfg(feature = "metrics")]
use crate::backup::metrics::TimeMetric;
use crate::backup::source::{compared, openshift_id, source};
use crate::backup::{Backup, BackupError, BackupStore};
use crate::clock::{Clock, SystemClock};
use crate::grpc::Client;
use crate::health::{HashKv, Position};
use crate::recovery::Depth;
use crate::topology::{ClusterId, MemberName};

/// The number of periods between two looks at the store, and at least between two backups of the recorder itself.
const PERIODS: u32 = 12;
/// The time in which a recorder that is stopped must store its last segment.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// Stores every change of a cluster in segments, so that it can go back to any [`Moment`](crate::backup::Moment).
///
/// It builds on the backups in the store. It takes one itself only if there is none of this history, or after a gap. So
/// run [`Backups`](crate::backup::Backups) beside it, which also deletes old backups. Two recorders do no harm.
///
/// ```no_run
/// use hcp_etcd::backup::{BackupStore, Moment, Recorder};
///
/// # async fn example(store: BackupStore, client: hcp_etcd::Client, stop: tokio_util::sync::CancellationToken) -> Result<(), Box<dyn std::error::Error>> {
/// Recorder::new(store.clone(), "clusters/prod", client).run(stop).await;
/// // After a disaster:
/// let backup = store.fold("clusters/prod", Moment::Latest).await?;
/// println!("{}", store.drill(&backup).await?);
/// # Ok(()) }
/// ```
pub struct Recorder {
    store: BackupStore,
    cluster: String,
    client: Client,
    period: Duration,
    hash_period: Duration,
    keep: Duration,
    state: watch::Sender<Recording>,
    #[cfg(feature = "metrics")]
    metric: Option<TimeMetric>,
}

/// The state of a [`Recorder`].
#[non_exhaustive]
#[derive(Debug, Clone, Default)]
pub struct Recording {
    /// The recovery point: each write that was acknowledged before this time is in the store. A linearizable read has
    /// proved this, so it also advances while etcd is idle. `None` before the first proof.
    pub proved: Option<Timestamp>,
    /// The newest revision in the store at that proof.
    pub revision: u64,
    /// The error since that proof, if there was one.
    pub problem: Option<Arc<BackupError>>,
}

/// A member that has just answered a linearizable read.
struct Live {
    member: MemberName,
    cluster_id: ClusterId,
    owner: String,
    position: Position,
}

/// The facts that a recorder keeps from one session to the next.
#[derive(Default)]
struct Memory {
    /// The last ends of chains from which no watch could go on.
    broken: Vec<(ChainId, u64)>,
    /// The earliest time for another backup.
    next_base: Option<Instant>,
    /// The time of the next hash. Sessions may be shorter than its period.
    next_hash: Option<Instant>,
    /// The earliest time at which a failure is logged again, and the store is tidied for it.
    next_notice: Option<Instant>,
}

impl Recorder {
    /// Creates a recorder that stores a segment every five seconds, and keeps a day. `cluster` is the name in the store.
    #[must_use]
    pub fn new(store: BackupStore, cluster: impl Into<String>, client: Client) -> Self {
        Self {
            store,
            cluster: cluster.into(),
            client,
            period: Duration::from_secs(5),
            hash_period: Duration::from_secs(10 * 60),
            keep: Duration::from_secs(24 * 60 * 60),
            state: watch::Sender::default(),
            #[cfg(feature = "metrics")]
            metric: None,
        }
    }

    /// Sets the time between two segments, which is at least 100 ms. A disaster loses this, and the time of one upload.
    #[must_use]
    pub fn with_period(mut self, period: Duration) -> Self {
        self.period = period.clamp(Duration::from_millis(100), Duration::from_secs(60 * 60));
        self
    }

    /// Sets the time between two hashes of the members, which prove a fold. The default is ten minutes, because a member
    /// reads all its data for one.
    #[must_use]
    pub const fn with_hash_period(mut self, period: Duration) -> Self {
        self.hash_period = period;
        self
    }

    /// Sets the time for which each moment stays. It also needs a backup from before it.
    #[must_use]
    pub const fn keeping(mut self, time: Duration) -> Self {
        self.keep = time;
        self
    }

    /// Keeps the metric of this cluster's recovery point up to date.
    #[cfg(feature = "metrics")]
    #[must_use]
    pub fn with_metrics(mut self, metrics: &crate::EtcdMetrics) -> Self {
        self.metric = Some(metrics.backup.recovery_point(self.client.topology().name()));
        self
    }

    /// Returns a channel with the state.
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<Recording> {
        self.state.subscribe()
    }

    /// Records until `stop` is cancelled, and then takes up to three seconds to store the last writes.
    /// The next recorder continues, unless etcd has compacted its history meanwhile.
    pub async fn run(self, stop: CancellationToken) {
        let mut memory = Memory::default();
        let working = async {
            while !stop.is_cancelled() {
                let Err(end) = Box::pin(self.record(&mut memory, &stop)).await;
                match end {
                    End::Stopped => return,
                    End::Broken(why) => self.report_gap(why),
                    End::Failed(error) => Box::pin(self.handle_failure(error, &mut memory)).await,
                }
                stop.run_until_cancelled(sleep(self.period / 5)).await;
            }
        };
        tokio::select! {
            () = working => {}
            () = stop.cancelled().then(|()| sleep(STOP_TIMEOUT)) => {}
        }
    }

    /// Reports a failure. A store that refuses a write may be full, so expired segments are deleted.
    async fn handle_failure(&self, error: BackupError, memory: &mut Memory) {
        let error = Arc::new(error);
        self.state.send_modify(|state| state.problem = Some(Arc::clone(&error)));
        if memory.next_notice > Some(Instant::now()) {
            return;
        }
        memory.next_notice = Some(Instant::now() + self.period * PERIODS);
        let hosted_cluster = self.client.topology().name();
        warn!(hosted_cluster, error = &*error as &dyn Error, "the recording waits");
        if matches!(*error, BackupError::Store { .. } | BackupError::File { .. })
            && let Ok(coverage) = self.store.coverage(&self.cluster).await
        {
            self.tidy(&coverage).await;
        }
    }

    async fn tidy(&self, coverage: &Coverage) {
        let now = SystemClock.now();
        let oldest = now.checked_sub(self.keep).unwrap_or(Timestamp::MIN);
        let tidying = self.store.tidy_segments(&self.cluster, coverage, oldest, now);
        if let Err(error) = Box::pin(tidying).await {
            warn!(hosted_cluster = self.client.topology().name(), %error, "old segments stay");
        }
    }

    fn report_gap(&self, why: &str) {
        warn!(hosted_cluster = self.client.topology().name(), why, "the recording has a gap");
        let problem = format!("{why}, so a new span begins with a new backup");
        let gap = BackupError::NotRecorded { problem, last_good: None };
        self.state.send_modify(|state| state.problem = Some(Arc::new(gap)));
    }

    /// Continues the recording after the last stored revision.
    async fn record(
        &self,
        memory: &mut Memory,
        stop: &CancellationToken,
    ) -> Result<Infallible, End> {
        self.store.signatures.check_writable()?;
        let live = self.find_member().await?;
        let mut cursor = self.find_cursor(&live, memory).await?;
        // The store does not know for how long etcd was idle after the last segment.
        let Recording { proved, revision, .. } = *self.state.borrow();
        if revision == cursor.revision && memory.broken.is_empty() {
            cursor.proved = cursor.proved.max(proved.unwrap_or_default());
        }
        let feed = self.client.feed(&live.member, live.cluster_id, cursor.start()).await?;
        let (witness, chain) = (Mutex::default(), cursor.chain.clone());
        let mut session =
            Session::new(&self.store, &self.cluster, feed, &witness, cursor, self.period);
        let recording = async {
            loop {
                let (next, is_last) = (Instant::now() + self.period, stop.is_cancelled());
                session.prove().await?;
                self.report(&session.cursor);
                if is_last {
                    return Err(End::Stopped);
                }
                session.listen(next, stop).await?;
            }
        };
        let Err(end): Result<Infallible, End> = tokio::select! {
            ended = recording => ended,
            ended = self.look_after(&chain) => ended,
            ended = self.take_hashes(&witness, &mut memory.next_hash) => ended,
        };
        // The next session may find another history, so it asks for a hash of its own.
        if witness.lock().unwrap_or_else(PoisonError::into_inner).is_some() {
            memory.next_hash = Some(Instant::now());
        }
        if matches!(end, End::Broken(_)) {
            memory.broken.truncate(8);
            memory.broken.insert(0, (chain, session.cursor.revision));
        }
        Err(end)
    }

    fn report(&self, cursor: &Cursor) {
        let (proved, revision) = (Some(cursor.proved), cursor.revision);
        let _ = self.state.send_replace(Recording { proved, revision, problem: None });
        #[cfg(feature = "metrics")]
        self.metric.iter().for_each(|metric| metric.set(cursor.proved));
    }

    /// Prefers a follower, because the leader has the most work.
    async fn find_member(&self) -> Result<Live, BackupError> {
        let seen = Box::pin(self.client.observe(Depth::Status)).await;
        let serving = seen.members.iter().filter_map(|member| {
            Some((member, member.status.as_ref().ok()?, member.read.as_ref().ok()?.position?))
        });
        let chosen = serving.min_by_key(|(_, status, _)| status.leader == Some(status.member_id));
        let Some((member, status, position)) = chosen else {
            let mut errors = seen.members.iter().filter_map(|member| member.read.as_ref().err());
            let why = errors
                .next()
                .map_or_else(|| "its user lacks a role".to_owned(), ToString::to_string);
            let reason = format!("no member is healthy: {why}");
            return Err(BackupError::Untrusted { cluster: self.cluster.clone(), reason });
        };
        let owner = owner(status.cluster_id, openshift_id(&self.client).await?.as_deref());
        Ok(Live { member: member.name.clone(), cluster_id: status.cluster_id, owner, position })
    }

    /// Chooses the start: the end of the newest chain, the newest backup, or a new backup, in this order.
    async fn find_cursor(&self, live: &Live, memory: &mut Memory) -> Result<Cursor, BackupError> {
        let coverage = self.store.coverage(&self.cluster).await?;
        let newest = coverage.backups.iter().find(|backup| backup.imported.is_none());
        if newest.is_some_and(Backup::is_encrypted) && !self.store.has_recipients() {
            let problem = "its newest backup is encrypted, but the changes would be PLAIN; give it recipients, or take a plain backup first";
            return Err(BackupError::Config(problem.to_owned()));
        }
        let may_go_on = |cursor: &Cursor| {
            cursor.chain.owner == live.owner
                && cursor.revision <= live.position.revision
                && !memory.broken.contains(&(cursor.chain.clone(), cursor.revision))
        };
        let stretch = coverage.stretches().into_iter().find(|it| it.chain.id.owner == live.owner);
        if let Some((stretch, file)) = stretch.as_ref().and_then(|it| Some((it, it.files.last()?)))
        {
            let chain = stretch.chain.id.clone();
            match self.store.last_header(&self.cluster, &chain, file).await {
                Ok(last) => {
                    let (revision, proved, born) = (last.last, last.until, stretch.base.born);
                    let cursor = Cursor { chain, revision, proved, anchor: last.anchor, born };
                    // Without an anchor, nothing shows that etcd still has this history.
                    if cursor.anchor.is_some() && may_go_on(&cursor) {
                        return Ok(cursor);
                    }
                }
                Err(error @ BackupError::Store { .. }) => return Err(error),
                Err(error) => warn!(%error, "this chain is not continued"),
            }
        }
        // Without `born`, nothing shows that an etcd with a higher revision still has the history of a backup.
        let is_known = |it: &&Backup| it.born.is_some() || it.revision == live.position.revision;
        let is_later = |it: &&Backup| stretch.as_ref().is_none_or(|old| it.time > old.span.until);
        if let Some(cursor) =
            newest.filter(is_known).filter(is_later).map(cursor_at).filter(may_go_on)
        {
            return Ok(cursor);
        }
        if stretch.is_some_and(|old| old.span.last_revision > live.position.revision) {
            self.report_gap("etcd has LOST DATA");
        }
        if let Some(time) = memory.next_base {
            sleep_until(time).await;
        }
        let taken = self.store.take(&self.cluster, &self.client).await;
        memory.next_base = Some(Instant::now() + self.period * PERIODS);
        info!(
            hosted_cluster = self.client.topology().name(),
            is_taken = taken.is_ok(),
            "a new chain needs a backup"
        );
        Ok(cursor_at(&taken?))
    }

    /// Merges and deletes segments. Ends if the store no longer has what was proved, or the cluster has another id.
    async fn look_after(&self, chain: &ChainId) -> Result<Infallible, End> {
        loop {
            sleep(self.period * PERIODS).await;
            let proved = self.state.borrow().revision;
            let coverage = self.store.coverage(&self.cluster).await?;
            let mut spans = coverage.stretches().into_iter().filter(|it| it.chain.id == *chain);
            let is_base =
                |it: &Backup| it.revision >= proved && ChainId::of(it).owner == chain.owner;
            if !spans.any(|it| it.span.last_revision >= proved)
                && !coverage.backups.iter().any(is_base)
            {
                let problem = "lacks a segment or a backup that it had".to_owned();
                return Err(BackupError::Damaged {
                    object: chain.directory(&self.cluster).to_string(),
                    problem,
                }
                .into());
            }
            let id = openshift_id(&self.client).await?;
            if !chain.owner.ends_with(id.as_deref().unwrap_or("none")) {
                return Err(End::Broken("OpenShift has given the cluster another id"));
            }
            self.tidy(&coverage).await;
        }
    }

    /// Asks the members for their hash, if there are new revisions. Never ends.
    async fn take_hashes(
        &self,
        witness: &Mutex<Option<HashKv>>,
        due: &mut Option<Instant>,
    ) -> Result<Infallible, End> {
        let mut hashed = 0;
        loop {
            // Unlike an addition, `sleep` accepts any duration.
            let next = || sleep(self.hash_period.max(self.period)).deadline();
            sleep_until(*due.get_or_insert_with(next)).await;
            if self.state.borrow().revision <= hashed {
                *due = None;
                continue;
            }
            let (seen, diagnosis) = Box::pin(compared(&self.client)).await;
            *due = None;
            let member = source(&seen, &diagnosis, None).map(|(name, _)| seen.member(name));
            match member.map(|member| member?.hash.clone()?.ok()) {
                Ok(Some(hash)) => {
                    hashed = hash.revision;
                    *witness.lock().unwrap_or_else(PoisonError::into_inner) = Some(hash);
                }
                other => {
                    warn!(why = other.err(), "the members give no hash, so folds lack their proof");
                }
            }
        }
    }
}

fn cursor_at(base: &Backup) -> Cursor {
    Cursor {
        chain: ChainId::of(base),
        revision: base.revision.max(EMPTY),
        proved: base.time,
        anchor: None,
        born: base.born,
    }
}

impl fmt::Debug for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recorder")
            .field("store", &self.store)
            .field("cluster", &self.cluster)
            .field("period", &self.period)
            .finish_non_exhaustive()
    }
}
