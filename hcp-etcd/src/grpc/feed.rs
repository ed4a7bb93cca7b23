//! [`Feed`]: all revisions of one member, each of them whole.

use std::sync::Arc;
use std::time::Duration;

use etcd_client::{Error, Event, EventType, WatchOptions, WatchStream};
use jiff::Timestamp;

use super::link::{Deadline, Session};
use super::via::session_in;
use super::{Client, classify, probe};
use crate::clock::{Clock, SystemClock};
use crate::health::{Position, ProbeError};
use crate::recovery::{ApiError, ApiErrorKind};
use crate::snapshot::rows::Change;
use crate::topology::{ClusterId, MemberName};

const CALL: &str = "Watch";
/// The greatest size of a fragment. It has about as many bytes as the largest request that the member accepts.
const FRAGMENT: usize = 64 << 20;

/// A watch of all keys.
pub(crate) struct Feed {
    member: MemberName,
    session: Arc<Session>,
    timeout: Duration,
    stream: WatchStream,
    /// The newest revision. It may still be incomplete.
    open: Option<Revision>,
}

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

impl Client {
    /// Begins to watch a member of this cluster at the revision `first`.
    pub(crate) async fn feed(
        &self,
        member: &MemberName,
        cluster: ClusterId,
        first: u64,
    ) -> Result<Feed, ApiError> {
        let via = session_in(&self.inner, CALL, member, cluster).await?;
        let options = WatchOptions::new().with_all_keys().with_fragment();
        let options = options.with_start_revision(i64::try_from(first).unwrap_or(i64::MAX));
        let opening = async {
            let mut watches =
                via.session.quorum().await?.watch_client().max_decoding_message_size(FRAGMENT);
            let mut stream = watches.watch("", Some(options)).await?;
            match stream.message().await? {
                Some(created) if !created.canceled() => Ok(stream),
                refused => Err(Error::WatchError(
                    refused.map(|it| it.cancel_reason().to_owned()).unwrap_or_default(),
                )),
            }
        };
        let stream = via.deadline.bound(CALL, opening).await.map_err(|error| via.failed(&error))?;
        let timeout = self.inner.options.call_timeout();
        Ok(Feed { member: member.clone(), session: via.session, timeout, stream, open: None })
    }
}

impl Feed {
    /// Waits for the next answer, and returns the revisions that are whole now. Returns `None` if the member has
    /// compacted the next one. Dropping the future loses nothing.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Revision>>, ApiError> {
        let answer = self.stream.message().await.map_err(|error| self.ended(&error.to_string()))?;
        let answer = answer.ok_or_else(|| self.ended("it was closed"))?;
        if answer.compact_revision() > 0 {
            return Ok(None);
        } else if answer.canceled() && !answer.created() {
            return Err(self.ended(answer.cancel_reason()));
        }
        let (at, mut whole) = (SystemClock.now(), Vec::new());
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
        whole.extend(self.open.take_if(|_| answer.events().is_empty()));
        Ok(Some(whole))
    }

    /// Returns the number of the revision that may still be incomplete.
    pub(crate) fn open_revision(&self) -> Option<u64> {
        self.open.as_ref().map(|open| open.number)
    }

    /// Makes the member send an answer without events, which ends the open revision.
    ///
    /// `etcd-client` does not show if an answer is a fragment, and a member may ignore a request for its progress. But
    /// it always refuses a watch of an empty range.
    pub(crate) async fn ask_for_end(&mut self) -> Result<(), ApiError> {
        let asked = self.stream.watch("b", Some(WatchOptions::new().with_range("a"))).await;
        asked.map_err(|error| self.ended(&error.to_string()))
    }

    /// Makes a linearizable read through the same member. A member that is cut off fails here, and a watch would not.
    pub(crate) async fn position(&mut self) -> Result<Position, ApiError> {
        let read = probe::read(&self.session, Deadline::after(self.timeout)).await;
        let read = read.map_err(|error| self.failed(&error))?;
        read.position.ok_or_else(|| self.ended("its user must not read all keys"))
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

    fn failed(&self, error: &ProbeError) -> ApiError {
        ApiError::new(CALL, self.member.clone(), classify::api_kind(error), error.to_string())
    }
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
