//! A played etcd with a clock, and the ledger of all its states.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Seek as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jiff::{SignedDuration, Timestamp};
use tokio::sync::watch::{Receiver, Sender};
use tokio::time::{Instant, sleep};

use crate::backup::formats::ancestry::Continuity;
use crate::backup::formats::chain::owner;
use crate::backup::formats::manifest::{Source, new_file};
use crate::backup::history::past::Past;
use crate::backup::history::placement::place_first;
use crate::backup::history::retention::tests::backup;
use crate::backup::tasks::continuous::etcd::{Etcd, Live, Watch};
use crate::backup::{Backup, BackupError, BackupStore};
use crate::grpc::feed::{Hashed, Revision};
use crate::health::{HashKv, Position};
use crate::recovery::{ApiError, ApiErrorKind};
use crate::snapshot::fold::Fold;
use crate::snapshot::import::seal;
use crate::snapshot::rows::Change;
use crate::topology::{ClusterId, MemberName};

pub(super) type State = BTreeMap<Vec<u8>, Vec<u8>>;
pub(super) type Shared = Arc<Sender<World>>;

pub(super) struct World {
    /// The key and the value of each revision from 2 on. `None` is a deletion.
    pub(super) history: Vec<(u8, Option<u32>)>,
    pub(super) compacted: u64,
    pub(super) cluster_id: u64,
    /// The number of restarts. A restart closes all watches.
    pub(super) restarts: u32,
    pub(super) clock_error: SignedDuration,
    /// The delay of each answer of a watch.
    pub(super) lag: Option<Duration>,
    pub(super) began: Instant,
    /// Each state, and the true time of its beginning.
    pub(super) ledger: Vec<(Instant, State)>,
}

struct Played {
    world: Receiver<World>,
    restarts: u32,
    next: u64,
    is_confirmed: bool,
}

impl World {
    pub(super) fn new() -> Shared {
        let (history, compacted, restarts, clock_error) = Default::default();
        let (began, ledger) = (Instant::now(), vec![(Instant::now(), State::new())]);
        Arc::new(Sender::new(Self {
            history,
            compacted,
            cluster_id: 1,
            restarts,
            clock_error,
            lag: None,
            began,
            ledger,
        }))
    }

    /// The first merge is due after two minutes.
    pub(super) fn now(&self) -> Timestamp {
        Timestamp::constant(1_767_226_080, 0) + self.began.elapsed() + self.clock_error
    }

    pub(super) fn revision(&self) -> u64 {
        self.history.len() as u64 + 1
    }

    pub(super) fn write(&mut self, key: u8, value: Option<u32>) {
        self.history.push((key, value));
        self.ledger.push((Instant::now(), self.state()));
    }

    pub(super) fn state(&self) -> State {
        let mut newest = BTreeMap::new();
        newest.extend(self.history.iter().copied());
        let live = |(key, value): (u8, Option<u32>)| Some((vec![key], value?.to_le_bytes().into()));
        newest.into_iter().filter_map(live).collect()
    }

    fn change(&self, revision: u64) -> Change {
        let (key, value) = self.history[usize::try_from(revision - 2).unwrap()];
        let Some(value) = value else { return Change::deletion(&[key]) };
        // A backup compares each key's create revision and version. In etcd, a deletion resets both.
        let mut created = 0;
        let mut version = 0;
        let rows = (2..=revision).zip(&self.history);
        for (number, (_, written)) in rows.filter(|(_, (name, _))| *name == key) {
            if version == 0 {
                created = number;
            }
            version = written.map_or(0, |_| version + 1);
        }
        let numbers = [created, revision, version].map(u64::cast_signed);
        Change::put(&[key], &value.to_le_bytes(), numbers, 0)
    }

    /// Fails if the cluster id has changed since `find_member`, as the real client does.
    fn check_cluster(&self, call: &'static str, live: &Live) -> Result<(), ApiError> {
        if live.cluster_id == ClusterId::new(self.cluster_id) {
            return Ok(());
        }
        Err(ApiError::new(call, member(), ApiErrorKind::Retry, "the cluster has another id"))
    }

    /// As in etcd, a row up to the compaction counts only if it is current at `revision`.
    fn hash(&self, revision: u64) -> HashKv {
        let rows = || (2..=revision).zip(&self.history);
        let newest: BTreeMap<_, _> = rows().map(|(number, (key, _))| (key, number)).collect();
        let mut bytes = b"key".to_vec();
        for (number, (key, value)) in rows() {
            if number > self.compacted || value.is_some() && newest[key] == number {
                bytes.extend([&number.to_be_bytes()[..], b"_", &[0; 8]].concat());
                bytes.extend(value.is_none().then_some(b't'));
                bytes.extend(self.change(number).row);
            }
        }
        HashKv::new(crc32c::crc32c(&bytes), revision, self.compacted.cast_signed())
    }

    fn snapshot(&self, cluster: &str) -> (Backup, File) {
        let (mut fold, file) = (Fold::of_nothing(), tempfile::tempfile().unwrap());
        for revision in 2..=self.revision() {
            fold.add(revision, &[self.change(revision)]).unwrap();
        }
        let written = fold.write(&file, Path::new(""), Some(self.compacted)).unwrap();
        let (snapshot, _) = seal(Path::new(""), &file, written.size).unwrap();
        let manifest = Backup {
            cluster: cluster.to_owned(),
            time: self.now(),
            cluster_id: ClusterId::new(self.cluster_id),
            openshift_id: None,
            born: None,
            revision: self.revision(),
            size: snapshot.size,
            sha256: snapshot.file_sha256,
            file: new_file(self.now()),
            source: Some(Box::new(Source {
                settings: None,
                quota: None,
                hash: Some(self.hash(self.revision())),
            })),
            ..backup(0, 1, true)
        };
        (manifest, file)
    }
}

/// Takes a backup as an older version does: the manifest does not say if etcd still had the stored data.
/// A listing must then decide that from times and revisions.
pub(super) async fn back_up_without_comparison(
    world: &Shared,
    store: &BackupStore,
    cluster: &str,
) -> Result<Backup, BackupError> {
    let (manifest, file) = world.borrow().snapshot(cluster);
    upload(store, manifest, file).await
}

async fn upload(
    store: &BackupStore,
    manifest: Backup,
    mut file: File,
) -> Result<Backup, BackupError> {
    let mut bytes = Vec::new();
    file.rewind().and_then(|()| std::io::copy(&mut file, &mut bytes)).unwrap();
    store.replace(&manifest.path(), bytes).await?;
    store.publish(&manifest).await.map(|()| manifest)
}

#[async_trait]
impl Etcd for Sender<World> {
    fn now(&self) -> Timestamp {
        self.borrow().now()
    }

    async fn find_member(&self, _: &str) -> Result<Live, BackupError> {
        let world = self.borrow();
        let (cluster_id, position) =
            (ClusterId::new(world.cluster_id), Position::new(world.revision(), 2));
        Ok(Live { member: member(), cluster_id, owner: owner(cluster_id, None), position })
    }

    async fn watch(&self, live: &Live, next: u64) -> Result<Box<dyn Watch>, ApiError> {
        self.borrow().check_cluster("Watch", live)?;
        let restarts = self.borrow().restarts;
        Ok(Box::new(Played { world: self.subscribe(), restarts, next, is_confirmed: true }))
    }

    async fn hash_at(&self, live: &Live, revision: u64) -> Result<Hashed, ApiError> {
        let world = self.borrow();
        world.check_cluster("HashKV", live)?;
        Ok(if revision < world.compacted {
            Hashed::Compacted
        } else {
            Hashed::Hash(world.hash(revision))
        })
    }

    async fn agreed_hash(&self) -> Option<HashKv> {
        let world = self.borrow();
        Some(world.hash(world.revision()))
    }

    async fn back_up(&self, store: &BackupStore, cluster: &str) -> Result<Backup, BackupError> {
        let past = store.past(cluster, None).await;
        let (mut manifest, file) = self.borrow().snapshot(cluster);
        let references = past.as_ref().map(Past::references).unwrap_or_default();
        let surveyed = store.survey(file.try_clone().unwrap(), PathBuf::new(), references).await?;
        match past {
            Some(past) => past.place(&mut manifest, surveyed, Continuity::Unknown),
            None => place_first(&mut manifest, surveyed),
        }
        upload(store, manifest, file).await
    }
}

#[async_trait]
impl Watch for Played {
    async fn next(&mut self) -> Result<Option<Vec<Revision>>, ApiError> {
        let closed = self.ended("closed");
        let Self { restarts, next, is_confirmed, .. } = *self;
        let has_answer =
            |world: &World| !is_confirmed || world.restarts != restarts || world.revision() >= next;
        let lag = self.world.wait_for(has_answer).await.unwrap().lag;
        if let Some(lag) = lag {
            sleep(lag).await;
        }
        let world = self.world.wait_for(has_answer).await.unwrap();
        if world.restarts != restarts {
            return Err(closed);
        }
        (self.next, self.is_confirmed) = (next.max(world.revision() + 1), true);
        let arrived = |number| Revision {
            number,
            at: world.now(),
            changes: vec![world.change(number)],
            leases: Vec::new(),
        };
        Ok((next >= world.compacted).then(|| (next..=world.revision()).map(arrived).collect()))
    }

    /// As a real connection does, this reaches the new process after a restart.
    async fn position(&mut self) -> Result<Position, ApiError> {
        self.is_confirmed = false;
        Ok(Position::new(self.world.borrow().revision(), 2))
    }

    async fn lease(&mut self, _: i64) -> Result<Option<i64>, ApiError> {
        Ok(None)
    }

    fn is_confirmed(&self) -> bool {
        self.is_confirmed
    }

    fn ended(&self, why: &str) -> ApiError {
        ApiError::new("Watch", member(), ApiErrorKind::Retry, why)
    }
}

fn member() -> MemberName {
    MemberName::new("etcd-0").unwrap()
}
