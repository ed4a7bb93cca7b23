//! [`Session`]: turns one watch into segments, until something fails.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use super::batch::{Arrived, Backlog, Batch, anchor};
use super::chain::ChainId;
use crate::backup::{BackupError, BackupStore};
use crate::clock::{Clock, SystemClock};
use crate::grpc::feed::{Feed, Revision};
use crate::health::HashKv;

/// The size of plain changes at which a segment is stored before its time.
const SEGMENT_BYTES: usize = 4 << 20;
/// The longest silence of a watch that is known to be behind.
const SILENCE: Duration = Duration::from_secs(30);
/// The longest time for a proof after which arrivals still count as the times of writes.
const LONGEST_DELAY: Duration = Duration::from_secs(10);
/// The time beyond one period by which an arrival may follow its write.
const TOLERANCE: Duration = Duration::from_secs(5);
/// The time to live for a lease that ended before we could ask for it. A fold before its end still has its keys.
const ENDED_LEASE: i64 = 60;
/// The number of leases whose times to live are remembered.
const KNOWN_LEASES: usize = 10_000;

/// The end of what the store has of a chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Cursor {
    pub(super) chain: ChainId,
    pub(super) revision: u64,
    /// Each write that was acknowledged before this time is in the store.
    pub(super) proved: Timestamp,
    /// The checksum of `revision`, if it is known. The watch then begins there, and compares it.
    pub(super) anchor: Option<u32>,
    pub(super) born: Option<u64>,
}

/// The reason why a session ends.
pub(super) enum End {
    /// The chain cannot go on from its cursor, for this reason.
    Broken(&'static str),
    /// Another session can try again.
    Failed(BackupError),
    /// The caller has stopped the recorder, and all earlier writes are stored.
    Stopped,
}

pub(super) struct Session<'a> {
    store: &'a BackupStore,
    cluster: &'a str,
    feed: Feed,
    /// A hash of the members that waits for the segment with its revision.
    witness: &'a Mutex<Option<HashKv>>,
    pub(super) cursor: Cursor,
    batch: Batch,
    bytes: usize,
    leases: BTreeMap<i64, i64>,
    /// The time since which nobody has read the watch.
    deaf_since: Option<Timestamp>,
    backlog: Option<Backlog>,
    period: Duration,
}

impl Cursor {
    /// Returns the first revision to watch.
    pub(super) fn start(&self) -> u64 {
        self.revision + u64::from(self.anchor.is_none())
    }
}

impl<'a> Session<'a> {
    pub(super) fn new(
        store: &'a BackupStore,
        cluster: &'a str,
        feed: Feed,
        witness: &'a Mutex<Option<HashKv>>,
        cursor: Cursor,
        period: Duration,
    ) -> Self {
        let (batch, bytes, leases) = Default::default();
        let deaf_since = Some(cursor.proved);
        Self {
            store,
            cluster,
            feed,
            witness,
            cursor,
            batch,
            bytes,
            leases,
            deaf_since,
            backlog: None,
            period,
        }
    }

    /// Stores everything up to a linearizable read. The cursor then has the time of that read.
    ///
    /// A watch is not read while a segment is written. So the member keeps the backlog, and not our memory.
    pub(super) async fn prove(&mut self) -> Result<(), End> {
        let (at, position) = (SystemClock.now(), self.feed.position().await?);
        let is_reborn = self.cursor.born.is_some() && position.born != self.cursor.born;
        if position.revision < self.reached() || is_reborn {
            return Err(End::Broken("etcd has lost data"));
        }
        self.cursor.born = position.born;
        self.backlog =
            self.deaf_since.take().map(|since| Backlog { since, last: position.revision });
        let (begun, mut asked) = (Instant::now(), None);
        while self.reached() < position.revision || self.cursor.anchor.is_some() {
            let open = self.feed.open_revision();
            if open >= Some(position.revision) && asked != open {
                self.feed.ask_for_end().await?;
                asked = open;
            }
            let answer = timeout(SILENCE, self.feed.next()).await;
            if answer.is_err() && self.reached() == position.revision {
                return Err(End::Broken("etcd does not show the last recorded revision"));
            }
            let answer = answer.unwrap_or_else(|_| {
                Err(self.feed.ended("it is silent, although etcd has newer revisions"))
            });
            self.accept(answer?).await?;
        }
        self.flush(at).await?;
        self.backlog = None;
        self.deaf_since = (begun.elapsed() > LONGEST_DELAY).then_some(at);
        Ok(())
    }

    /// Collects revisions until this time, or until `stop` is cancelled. A backlog needs a proof first.
    pub(super) async fn listen(
        &mut self,
        end: Instant,
        stop: &CancellationToken,
    ) -> Result<(), End> {
        while Instant::now() < end
            && self.deaf_since.is_none()
            && let Some(Ok(answer)) =
                stop.run_until_cancelled(timeout_at(end, self.feed.next())).await
        {
            self.accept(answer?).await?;
        }
        Ok(())
    }

    fn reached(&self) -> u64 {
        self.batch.revisions.last().map_or(self.cursor.revision, |last| last.number)
    }

    async fn accept(&mut self, answer: Option<Vec<Revision>>) -> Result<(), End> {
        for Revision { number, at, changes, leases } in
            answer.ok_or(End::Broken("etcd has compacted the next revision"))?
        {
            if let Some(expected) = self.cursor.anchor.take() {
                if number != self.cursor.revision || anchor(&changes) != expected {
                    return Err(End::Broken("etcd has another history"));
                }
                continue;
            }
            // Every revision has at least one event.
            if number != self.reached() + 1 {
                return Err(End::Broken("the watch has left out a revision"));
            }
            if self.bytes >= SEGMENT_BYTES {
                self.flush(self.cursor.proved).await?;
            }
            for id in leases {
                let seconds = self.time_to_live(id).await?;
                self.batch.leases.insert(id, seconds);
            }
            self.bytes +=
                changes.iter().map(|change| change.row.len() + size_of_val(change)).sum::<usize>();
            self.batch.revisions.push(Arrived { number, at, changes });
        }
        Ok(())
    }

    async fn time_to_live(&mut self, id: i64) -> Result<i64, End> {
        if let Some(seconds) = self.leases.get(&id) {
            return Ok(*seconds);
        } else if self.leases.len() >= KNOWN_LEASES {
            self.leases.clear();
        }
        let seconds = self.feed.lease(id).await?.unwrap_or(ENDED_LEASE);
        self.leases.insert(id, seconds);
        Ok(seconds)
    }

    /// Stores the batch, if it has a revision. It has every write that was acknowledged before `until`.
    async fn flush(&mut self, until: Timestamp) -> Result<(), End> {
        let reached = self.reached();
        if reached > self.cursor.revision {
            let waiting = self.witness;
            let waiting = || waiting.lock().unwrap_or_else(PoisonError::into_inner);
            let witness = waiting().filter(|hash| hash.revision <= reached);
            let known = self.backlog.filter(|backlog| backlog.last > self.cursor.revision);
            // A slow store, a frozen process and a lagging member all show as late arrivals.
            let late = self.batch.late(self.cursor.proved, self.period + TOLERANCE);
            let backlog = known.into_iter().chain(late).max_by_key(|backlog| backlog.last);
            let batch = Batch { backlog, ..std::mem::take(&mut self.batch) };
            self.store.put_segment(self.cluster, &self.cursor.chain, batch, until, witness).await?;
            waiting().take_if(|hash| Some(*hash) == witness);
        }
        (self.cursor.revision, self.cursor.proved, self.bytes) = (reached, until, 0);
        Ok(())
    }
}

impl<E: Into<BackupError>> From<E> for End {
    fn from(error: E) -> Self {
        Self::Failed(error.into())
    }
}
