//! [`Feed`]: all revisions of one member, each of them whole.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use etcd_client::{Error, Event, EventType, WatchOptions, WatchStream};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use jiff::Timestamp;
use tokio::time::timeout;
use tonic::Code;

use super::link::{Deadline, Session};
use super::via::session_in;
use super::{Client, classify, probe};
use crate::clock::Clock;
use crate::health::{HashKv, MemberObservation, Position, ProbeError};
use crate::recovery::{ApiError, ApiErrorKind};
use crate::snapshot::rows::Change;
use crate::time::reading_takes;
use crate::topology::{ClusterId, MemberName};

const CALL: &str = "Watch";
/// The greatest size of an answer. A member that is behind puts up to 1,000 revisions into one answer.
const LARGEST_ANSWER: usize = 64 << 20;
/// The id of the watch that asks for fragments.
const FRAGMENTED: i64 = 1;
/// The id of the watch that asks for whole answers.
const WHOLE: i64 = 2;
/// The time for which other members may still answer after one has served a read.
const STRAGGLERS: Duration = Duration::from_millis(250);

/// A watch of all keys.
///
/// It asks for whole answers, because etcd cuts an answer into fragments in quadratic time: a deletion of
/// 200,000 keys costs the member minutes. Only after an answer that is too large does the next feed
/// ask for fragments, until it has caught up.
pub(crate) struct Feed {
    member: MemberName,
    session: Arc<Session>,
    timeout: Duration,
    stream: WatchStream,
    /// The watch on the stream whose events count.
    watch_id: i64,
    needs_fragments: NeedsFragments,
    /// The revision after the last whole one.
    next_revision: u64,
    /// The revision of the last read.
    head: Option<u64>,
    /// The newest revision of a watch with fragments. It may still be incomplete.
    open: Option<Revision>,
    /// The revision of the last read, until it is whole.
    awaited: Option<u64>,
    /// The number of requests on the watch that have no answer yet.
    unanswered: u32,
    clock: Arc<dyn Clock>,
}

/// Tells the next feed of a cluster that an answer was too large.
pub(crate) type NeedsFragments = Arc<AtomicBool>;

/// All changes of one revision, in their order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Revision {
    pub(crate) number: u64,
    /// The arrival of its first change. That it is whole may only show seconds later.
    pub(crate) at: Timestamp,
    pub(crate) changes: Vec<Change>,
    /// The leases of the written keys.
    pub(crate) leases: Vec<i64>,
}

impl Revision {
    /// Returns the memory that its changes take, in bytes.
    pub(crate) fn size(&self) -> usize {
        self.changes.iter().map(|change| change.row.len() + size_of_val(change)).sum()
    }
}

/// The answer of a member to `HashKV`.
pub(crate) enum Hashed {
    Hash(HashKv),
    Compacted,
    Forbidden,
}

impl Client {
    pub(crate) fn now(&self) -> Timestamp {
        self.inner.clock.now()
    }

    /// Probes the members. Once one serves, it does not wait for those that are silent.
    pub(crate) async fn prompt_members(&self) -> Vec<MemberObservation> {
        self.inner.renew_tls().await;
        let mut probes = FuturesUnordered::new();
        for link in &*self.inner.links {
            probes.push(probe::member(&self.inner, link));
        }
        let (mut seen, mut patience) = (Vec::new(), Duration::MAX);
        while let Ok(Some(member)) = timeout(patience, probes.next()).await {
            if member.read.is_ok() && member.status.is_ok() {
                patience = STRAGGLERS;
            }
            seen.push(member);
        }
        seen
    }

    /// Reads a key through this member.
    pub(crate) async fn value_via(
        &self,
        member: &MemberName,
        cluster: ClusterId,
        key: &str,
    ) -> Result<Option<Vec<u8>>, ApiError> {
        let via = session_in(&self.inner, "Range", member, cluster).await?;
        let reading = async { via.session.quorum().await?.kv_client().get(key, None).await };
        let found =
            via.deadline.bound("Range", reading).await.map_err(|error| via.failed(&error))?;
        Ok(found.kvs().first().map(|found| found.value().to_vec()))
    }

    /// Asks one member for its hash at a revision.
    pub(crate) async fn hash_via(
        &self,
        member: &MemberName,
        cluster: ClusterId,
        revision: u64,
    ) -> Result<Hashed, ApiError> {
        let via = session_in(&self.inner, "HashKV", member, cluster).await?;
        let limit = self.inner.options.hash_timeout + reading_takes(via.status.db_size);
        match probe::hash_in(&via.session, revision, limit).await {
            Ok(hash) => Ok(Hashed::Hash(hash)),
            Err(error) if error.message.contains(classify::COMPACTED) => Ok(Hashed::Compacted),
            Err(error) if probe::is_permission_denied(&error) => Ok(Hashed::Forbidden),
            Err(error) => Err(via.failed(&error)),
        }
    }

    /// Begins to watch a member of this cluster at the revision `first`.
    pub(crate) async fn feed(
        &self,
        member: &MemberName,
        cluster: ClusterId,
        first: u64,
        needs_fragments: NeedsFragments,
    ) -> Result<Feed, ApiError> {
        let via = session_in(&self.inner, CALL, member, cluster).await?;
        let watch_id = if needs_fragments.load(Ordering::Relaxed) { FRAGMENTED } else { WHOLE };
        let opening = async {
            let watches = via.session.quorum().await?.watch_client();
            let mut watches = watches.max_decoding_message_size(LARGEST_ANSWER);
            let mut stream = watches.watch("", Some(all_keys(watch_id, first))).await?;
            match stream.message().await? {
                Some(created) if !created.canceled() => Ok(stream),
                refused => Err(Error::WatchError(
                    refused.map(|it| it.cancel_reason().to_owned()).unwrap_or_default(),
                )),
            }
        };
        let stream = via.deadline.bound(CALL, opening).await.map_err(|error| via.failed(&error))?;
        let timeout = self.inner.options.call_timeout();
        Ok(Feed {
            member: member.clone(),
            session: via.session,
            timeout,
            stream,
            watch_id,
            needs_fragments,
            next_revision: first,
            head: None,
            open: None,
            awaited: None,
            unanswered: 0,
            clock: Arc::clone(&self.inner.clock),
        })
    }
}

impl Feed {
    /// Waits for the next answer, and returns the revisions that are whole now. Returns `None` if the member has
    /// compacted the next one. Dropping the future loses nothing.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Revision>>, ApiError> {
        if self.watch_id == FRAGMENTED {
            self.manage_fragments().await?;
        }
        let answer = self.stream.message().await.map_err(|error| self.failed_answer(&error))?;
        let answer = answer.ok_or_else(|| self.ended("it was closed"))?;
        if self.watch_id == WHOLE && answer.watch_id() == FRAGMENTED {
            return Ok(Some(Vec::new()));
        } else if answer.compact_revision() > 0 {
            return Ok(None);
        } else if answer.canceled() && !answer.created() {
            return Err(self.ended(answer.cancel_reason()));
        }
        self.unanswered = self.unanswered.saturating_sub(answer.created().into());
        let (at, mut whole) = (self.clock.now(), Vec::new());
        for (number, change, lease) in answer.events().iter().filter_map(change_of) {
            whole.extend(self.open.take_if(|open| open.number != number));
            let open = self.open.get_or_insert_with(|| Revision {
                number,
                at,
                changes: vec![],
                leases: vec![],
            });
            open.changes.push(change);
            open.leases.extend((lease != 0).then_some(lease));
        }
        // A member sends nothing between the fragments of one answer.
        whole.extend(self.open.take_if(|_| self.watch_id == WHOLE || answer.events().is_empty()));
        self.next_revision = whole.last().map_or(self.next_revision, |last| last.number + 1);
        Ok(Some(whole))
    }

    /// Ends the open revision if a read waits for it. Goes back to whole answers after the backlog.
    async fn manage_fragments(&mut self) -> Result<(), ApiError> {
        if self.head.is_some_and(|head| head < self.next_revision) {
            // The same stream reaches the same process, and so the same history.
            self.stream.cancel(FRAGMENTED).await.map_err(|error| self.broken(&error))?;
            let asked = self.stream.watch("", Some(all_keys(WHOLE, self.next_revision))).await;
            asked.map_err(|error| self.broken(&error))?;
            (self.watch_id, self.open, self.unanswered) = (WHOLE, None, self.unanswered + 1);
            self.needs_fragments.store(false, Ordering::Relaxed);
        } else if self.awaited.is_some()
            && self.open.as_ref().map(|open| open.number) >= self.awaited
        {
            self.ask_for_end().await?;
            self.awaited = None;
        }
        Ok(())
    }

    fn failed_answer(&self, error: &Error) -> ApiError {
        if !matches!(error, Error::GRpcStatus(status) if status.code() == Code::OutOfRange) {
            return self.broken(error);
        }
        self.needs_fragments.store(true, Ordering::Relaxed);
        self.ended("an answer is larger than 64 MB, so the next watch asks for fragments")
    }

    /// Returns `true` if the watch has answered since the last [`position`](Self::position). The
    /// read has then reached the same process, and not one that was restored meanwhile.
    pub(crate) const fn is_confirmed(&self) -> bool {
        self.unanswered == 0
    }

    /// Makes the member send an answer without events, which ends the open revision.
    ///
    /// `etcd-client` does not show if an answer is a fragment, and a member may ignore a request for its progress. But
    /// it always refuses a watch of an empty range.
    async fn ask_for_end(&mut self) -> Result<(), ApiError> {
        let asked = self.stream.watch("b", Some(WatchOptions::new().with_range("a"))).await;
        self.unanswered += 1;
        asked.map_err(|error| self.broken(&error))
    }

    /// Makes a linearizable read through the same member. A member that is cut off fails here, and a watch would not.
    pub(crate) async fn position(&mut self) -> Result<Position, ApiError> {
        let read = probe::read(&self.session, Deadline::after(self.timeout)).await;
        let read = read.map_err(|error| self.failed(&error))?;
        self.head = read.position.map(|position| position.revision);
        self.awaited = self.head;
        self.ask_for_end().await?;
        read.position.ok_or_else(|| self.ended("the etcd user lacks permission to read all keys, so no further changes can be backed up or copied; grant that permission"))
    }

    /// Returns the granted time to live of a lease in seconds, or `None` if it has ended.
    pub(crate) async fn lease(&mut self, id: i64) -> Result<Option<i64>, ApiError> {
        let session = Arc::clone(&self.session);
        let asking = async { session.quorum().await?.lease_client().time_to_live(id, None).await };
        let answer = Deadline::after(self.timeout).bound("LeaseTimeToLive", asking).await;
        Ok(Some(answer.map_err(|error| self.failed(&error))?.granted_ttl()).filter(|it| *it > 0))
    }

    /// Returns the error for a watch that cannot go on.
    pub(crate) fn ended(&self, why: &str) -> ApiError {
        let message = format!("the watch has ended: {}", why.escape_debug());
        ApiError::new(CALL, self.member.clone(), ApiErrorKind::Retry, message)
    }

    /// The text of a transport error has the internals of three libraries, so only its kind is shown.
    fn broken(&self, error: &Error) -> ApiError {
        self.ended(classify::from_call(error).kind.words())
    }

    fn failed(&self, error: &ProbeError) -> ApiError {
        ApiError::new(CALL, self.member.clone(), classify::api_kind(error), error.to_string())
    }
}

fn all_keys(watch_id: i64, first: u64) -> WatchOptions {
    let options = WatchOptions::new().with_all_keys().with_watch_id(watch_id);
    let options = options.with_start_revision(i64::try_from(first).unwrap_or(i64::MAX));
    if watch_id == FRAGMENTED { options.with_fragment() } else { options }
}

/// Returns the revision, the row and the lease of an event.
fn change_of(event: &Event) -> Option<(u64, Change, i64)> {
    let kv = event.kv()?;
    let change = match event.event_type() {
        EventType::Delete => Change::deletion(kv.key()),
        EventType::Put => {
            let numbers = [kv.create_revision(), kv.mod_revision(), kv.version()];
            Change::put(kv.key(), kv.value(), numbers, kv.lease())
        }
    };
    Some((kv.mod_revision().unsigned_abs(), change, kv.lease()))
}
