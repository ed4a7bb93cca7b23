//! Finds the writes that a cluster has got since a revision, such as that of a backup.

use std::collections::BTreeMap;
use std::fmt;

use etcd_client::{Error, Event, EventType, GetOptions, WatchOptions};

use crate::recovery::ApiError;

use super::Client;
use super::link::{Deadline, Session};

/// A write that [`Client::first_write_after`] has found.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Write {
    /// A client has written this key.
    Put(String),
    /// A client has deleted this key.
    Delete(String),
    /// A client has compacted the history. Other writes can no longer be ruled out.
    Compaction,
}

impl Client {
    /// Returns the first client write after `revision`, or `None` if the cluster has received no
    /// such write.
    ///
    /// A higher revision alone does not prove a client write, because an expiring lease also raises
    /// the revision. So deleting a key that has a lease does not count as a write. A cluster that
    /// is behind `revision` returns `None`.
    ///
    /// # Errors
    /// [`ApiError`] if no member has a quorum.
    pub async fn first_write_after(&self, revision: u64) -> Result<Option<Write>, ApiError> {
        let options = &self.inner.options;
        let revision = i64::try_from(revision).unwrap_or(i64::MAX);
        self.ask_any("Watch", |session| async move {
            let reading = async {
                let count = GetOptions::new().with_count_only();
                session.quorum().await?.kv_client().get("\0", Some(count)).await
            };
            let read = Deadline::after(options.call_timeout()).bound("Range", reading).await?;
            let newest = read.header().map_or(i64::MAX, etcd_client::ResponseHeader::revision);
            let watching = first_write(&session, revision, newest);
            Deadline::after(options.idle_timeout).bound("Watch", watching).await
        })
        .await
    }

    /// Returns the revision of the last write to each key that begins with `prefix`. Reads no
    /// values.
    ///
    /// # Errors
    /// [`ApiError`] if no member has a quorum.
    pub async fn last_writes(&self, prefix: &str) -> Result<BTreeMap<String, u64>, ApiError> {
        let found = self.ask_any("Range", |session| async move {
            let reading = async {
                let keys = GetOptions::new().with_prefix().with_keys_only();
                session.quorum().await?.kv_client().get(prefix, Some(keys)).await
            };
            Deadline::after(self.inner.options.call_timeout())
                .bound("Range", reading)
                .await
                .map(Some)
        });
        let found = found.await?;
        let pairs = found.iter().flat_map(etcd_client::GetResponse::kvs);
        let key = |key| String::from_utf8_lossy(key).into_owned();
        Ok(pairs.map(|it| (key(it.key()), it.mod_revision().unsigned_abs())).collect())
    }
}

/// Reads the history after one revision, up to the newest. Each revision has at least one event.
async fn first_write(session: &Session, after: i64, newest: i64) -> Result<Option<Write>, Error> {
    if after >= newest {
        return Ok(None);
    }
    let options = WatchOptions::new().with_all_keys().with_prev_key().with_fragment();
    let options = Some(options.with_start_revision(after + 1));
    let mut history = session.quorum().await?.watch_client().watch("", options).await?;
    while let Some(answer) = history.message().await? {
        if answer.compact_revision() > 0 {
            return Ok(Some(Write::Compaction));
        } else if answer.canceled() {
            return Err(Error::WatchError(answer.cancel_reason().to_owned()));
        }
        let write = answer.events().iter().find_map(write_of);
        let last = answer.events().last().and_then(Event::kv);
        if write.is_some() || last.is_some_and(|last| last.mod_revision() >= newest) {
            return Ok(write);
        }
    }
    Err(Error::WatchError("the member has ended the watch".to_owned()))
}

fn write_of(event: &Event) -> Option<Write> {
    let key = String::from_utf8_lossy(event.kv()?.key()).into_owned();
    match event.event_type() {
        EventType::Put => Some(Write::Put(key)),
        EventType::Delete if event.prev_kv().is_some_and(|old| old.lease() != 0) => None,
        EventType::Delete => Some(Write::Delete(key)),
    }
}

impl fmt::Display for Write {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Put(key) => write!(f, "a client has written {key:?}"),
            Self::Delete(key) => write!(f, "a client has deleted {key:?}"),
            Self::Compaction => f.write_str("a client has compacted the history"),
        }
    }
}
