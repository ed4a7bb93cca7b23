//! The states of etcd, from reads at each revision. No watch and no code of the recorder has a part.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use etcd_client::{Client, GetOptions};
use hcp_testkit::EtcdCluster;
use tokio::time::{Instant, timeout};

/// The age of the oldest write that a fold may lack, as the manual states it.
const TOLERANCE: Duration = Duration::from_secs(10);
/// The time between the date of a backup and its snapshot.
const SNAPSHOT: Duration = Duration::from_secs(2);

pub(super) struct Ledger {
    members: Vec<Client>,
    entries: Vec<Entry>,
    next: Option<i64>,
    /// The beginning of the last complete reading.
    read: Instant,
}

struct Entry {
    revision: u64,
    digest: u64,
    /// The revision was written between these times.
    earliest: Instant,
    latest: Instant,
}

impl Ledger {
    pub(super) async fn new(cluster: &EtcdCluster) -> Self {
        let mut members = Vec::new();
        for index in 0..cluster.len() {
            members.push(cluster.client(index).await.unwrap());
        }
        Self { members, entries: Vec::new(), next: None, read: Instant::now() }
    }

    /// Reads the new revisions from any member that answers. Returns the last one.
    pub(super) async fn update(&mut self) -> Option<i64> {
        for _ in 0..self.members.len() {
            if let Ok(Some(revision)) = timeout(Duration::from_secs(2), self.read_new()).await {
                return Some(revision);
            }
            self.members.rotate_left(1);
        }
        None
    }

    pub(super) const fn rewind(&mut self, revision: i64) {
        self.next = Some(revision);
    }

    async fn read_new(&mut self) -> Option<i64> {
        let (began, etcd) = (Instant::now(), &mut self.members[0]);
        let last = etcd.get("a", None).await.ok()?.header()?.revision();
        let (earliest, latest) = (self.read, Instant::now());
        for revision in self.next.unwrap_or(last)..=last {
            let all = GetOptions::new().with_prefix().with_revision(revision);
            let all = etcd.get("/", Some(all)).await.ok()?;
            let digest = digest(all.kvs().iter().map(|entry| (entry.key(), entry.value())));
            self.entries.push(Entry {
                revision: revision.unsigned_abs(),
                digest,
                earliest,
                latest,
            });
            self.next = Some(revision + 1);
        }
        self.read = began;
        Some(last)
    }

    /// Returns `true` if etcd had this state at that time, or within the tolerance before it.
    pub(super) fn had(&self, revision: u64, digest: u64, time: Instant) -> bool {
        let needed = self.entries.partition_point(|entry| entry.latest + TOLERANCE <= time);
        self.entries[needed.saturating_sub(1)..].iter().any(|entry| {
            (entry.revision, entry.digest) == (revision, digest)
                && entry.earliest <= time + SNAPSHOT
        })
    }
}

pub(super) fn digest<'a>(state: impl Iterator<Item = (&'a [u8], impl AsRef<[u8]>)>) -> u64 {
    let mut hasher = DefaultHasher::new();
    state.for_each(|(key, value)| (key, value.as_ref()).hash(&mut hasher));
    hasher.finish()
}
