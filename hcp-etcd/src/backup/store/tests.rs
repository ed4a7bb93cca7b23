//! A seeded model of chains: overlapping recorders, merges, and damage of any kind.

mod errors;

use std::collections::BTreeMap;
use std::path::Path as FilePath;
use std::time::Duration;

use fastrand::Rng;
use futures_util::TryStreamExt as _;
use jiff::Timestamp;
use object_store::ObjectStoreExt as _;
use object_store::memory::InMemory;

use super::*;
use crate::backup::formats::batch::{Arrived, Batch};
use crate::backup::formats::chain::{ChainId, chains_of};
use crate::backup::{Changes, ImportOptions, Moment};
use crate::health::HashKv;
use crate::snapshot::rows::Change;
use crate::time::after;

const PROD: &str = "clusters/prod";
const REVISIONS: usize = 30;

type State = BTreeMap<Vec<u8>, Vec<u8>>;

struct World {
    store: BackupStore,
    base: Backup,
    revisions: Vec<Arrived>,
    /// The keys after each revision, beginning with that of the base.
    states: Vec<State>,
}

impl World {
    async fn new(random: &mut Rng) -> Self {
        let store = BackupStore::new(Arc::new(InMemory::new()));
        let file = FilePath::new("tests/data/small.db");
        let mut base = store.import(PROD, file, &ImportOptions::default()).await.unwrap();
        store.delete_object(&base.manifest_path()).await.unwrap();
        (base.imported, base.time) = (None, "2026-01-01T00:00:00Z".parse().unwrap());
        store.publish(&base).await.unwrap();
        let (mut states, mut revisions) = (vec![store.read(&base, "").await.unwrap()], Vec::new());
        for (number, second) in (base.revision + 1..).zip(1..).take(REVISIONS) {
            let (mut state, mut changes) = (states.last().unwrap().clone(), Vec::new());
            for part in 0..random.u8(1..4) {
                let key = vec![b'/', b'a' + part, random.u8(b'a'..b'd')];
                if random.bool() && state.remove(&key).is_some() {
                    changes.push(Change::deletion(&key));
                } else {
                    let value = vec![random.u8(..); random.choice([0, 9, 5_000]).unwrap()];
                    changes.push(Change::put(&key, &value, [2, number.cast_signed(), 1], 0));
                    state.insert(key, value);
                }
            }
            revisions.push(Arrived {
                number,
                at: after(base.time, Duration::from_secs(second)),
                changes,
            });
            states.push(state);
        }
        Self { store, base, revisions, states }
    }

    async fn record(&self, random: &mut Rng, witness: Option<HashKv>) {
        let mut rest = &self.revisions[..];
        while let Some(part) =
            rest.split_off(..random.usize(1..6).min(rest.len())).filter(|it| !it.is_empty())
        {
            let (batch, until) =
                (Batch { revisions: part.to_vec(), ..Batch::default() }, part[part.len() - 1].at);
            let witness = witness.filter(|_| rest.is_empty());
            let sealed =
                self.store.sealed(ChainId::of(&self.base).directory(PROD), batch, until, witness);
            self.store.put_segment(&sealed.await.unwrap()).await.unwrap();
        }
    }

    async fn merge(&self) {
        let catalog = self.store.catalog(PROD).await.unwrap();
        self.store.tidy_segments(PROD, &catalog, Timestamp::MIN, Timestamp::MAX).await.unwrap();
    }

    async fn damage(&self, random: &mut Rng) {
        let objects = &self.store.objects;
        let files: Vec<_> = objects.list(Some(&chains_of(PROD))).try_collect().await.unwrap();
        let Some((file, other)) = random.choice(&files).zip(random.choice(&files)) else { return };
        let read = async |path| objects.get(path).await.unwrap().bytes().await.unwrap().to_vec();
        let mut bytes = read(&file.location).await;
        let at = random.usize(..bytes.len().max(1));
        match random.u8(..5) {
            0 => return objects.delete(&file.location).await.unwrap(),
            1 => bytes.truncate(at),
            2 => bytes = read(&other.location).await,
            _ => bytes.get_mut(at).into_iter().for_each(|byte| *byte ^= 1 << random.u8(..8)),
        }
        objects.put(&file.location, bytes.into()).await.unwrap();
    }

    async fn state_at(&self, moment: Moment) -> Result<(u64, State), BackupError> {
        let (index, backup) = self.store.index_at(PROD, moment, "").await?;
        let state = index.entries().map(|(key, entry)| (key.to_vec(), index.value(entry).unwrap()));
        Ok((backup.revision, state.collect()))
    }

    /// A list that calls itself complete has each write of its spans once.
    async fn check_changes(&self, seed: u64, is_damaged: bool) {
        let found = self.store.changes(PROD, |key| Some(key.to_vec())).await;
        let Some(found) = found.ok().filter(Changes::is_complete) else {
            return assert!(is_damaged, "seed {seed}");
        };
        let covered = self.revisions.iter().filter(|it| it.number <= found.spans[0].last_revision);
        let all = covered.flat_map(|it| it.changes.iter().map(|one| (it.number, one.key())));
        let listed = found.list.iter().map(|it| (it.revision, &it.key[..]));
        assert!(listed.eq(all), "seed {seed}");
    }

    fn expected(&self, revision: u64) -> (u64, State) {
        (revision, self.states[usize::try_from(revision - self.base.revision).unwrap()].clone())
    }
}

#[tokio::test]
async fn no_fault_gives_a_fold_that_is_wrong_and_passes() {
    let (mut passed, mut refused) = (0, 0);
    for seed in 0..hcp_testkit::repeats(150, 5_000) {
        let mut random = Rng::with_seed(seed);
        let (world, mut is_damaged) = (World::new(&mut random).await, false);
        for _ in 0..random.u8(1..3) {
            world.record(&mut random, None).await;
        }
        for _ in 0..random.u8(..4) {
            if random.u8(..3) == 0 {
                world.merge().await;
            } else {
                world.damage(&mut random).await;
                is_damaged = true;
            }
        }
        let wanted = random.choice(&world.revisions).unwrap();
        for moment in [Moment::Revision(wanted.number), Moment::Time(wanted.at)] {
            match world.state_at(moment).await {
                Ok(found) => {
                    assert_eq!(found, world.expected(wanted.number), "seed {seed}, {moment}");
                    passed += 1;
                }
                Err(error) => {
                    assert!(is_damaged, "seed {seed}, {moment}: {error}");
                    refused += 1;
                }
            }
        }
        world.check_changes(seed, is_damaged).await;
        // The revision that is offered is good.
        if let Err(BackupError::NotRecorded { last_good: Some(good), .. }) =
            world.state_at(Moment::Revision(wanted.number)).await
        {
            match world.state_at(Moment::Revision(good)).await {
                Ok(found) => assert_eq!(found, world.expected(good), "seed {seed}"),
                Err(BackupError::NotRecorded { last_good: Some(earlier), .. }) => {
                    assert!(earlier < good, "seed {seed}");
                }
                Err(error) => assert!(
                    matches!(error, BackupError::NewerFormat { .. }),
                    "seed {seed}: {error}"
                ),
            }
        }
    }
    assert!(passed > 50 && refused > 20, "{passed} passed, {refused} refused");
}

#[tokio::test]
async fn a_time_in_a_file_that_is_cut_between_two_segments_is_refused() {
    let mut random = Rng::with_seed(1);
    let world = World::new(&mut random).await;
    world.record(&mut random, None).await;
    let objects = &world.store.objects;
    let first_file =
        async || objects.list(Some(&chains_of(PROD))).try_next().await.unwrap().unwrap();
    let first_segment = objects.get(&first_file().await.location).await.unwrap().bytes().await;
    world.merge().await;
    objects.put(&first_file().await.location, first_segment.unwrap().into()).await.unwrap();
    let found = world.state_at(Moment::Time(world.revisions[REVISIONS - 1].at)).await;
    let error = found.map(|(revision, _)| revision).unwrap_err();
    assert!(error.to_string().contains("lacks some of its revisions"), "{error}");
}

#[tokio::test]
async fn a_fold_with_another_hash_than_etcd_had_is_not_stored() {
    let mut random = Rng::with_seed(1);
    let world = World::new(&mut random).await;
    world.record(&mut random, Some(HashKv::new(7, world.base.revision + 3, 67))).await;
    let error = world.store.fold(PROD, Moment::Latest).await.unwrap_err();
    assert!(error.to_string().contains("another hash at revision 70"), "{error}");
    assert_eq!(world.store.list(PROD).await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_merge_leaves_one_file_and_a_fold_is_never_the_newest_backup() {
    let mut random = Rng::with_seed(1);
    let world = World::new(&mut random).await;
    world.record(&mut random, None).await;
    world.record(&mut random, None).await;
    world.merge().await;
    assert_eq!(world.store.catalog(PROD).await.unwrap().chains[0].files.len(), 1);
    let folded = world.store.fold(PROD, Moment::Latest).await.unwrap();
    assert_eq!(world.store.fold(PROD, Moment::Latest).await.unwrap(), folded);
    assert_eq!(world.store.read(&folded, "").await.unwrap(), world.states[REVISIONS]);
    assert_eq!(world.store.listing(PROD).await.unwrap().newest().unwrap(), Some(&world.base));
}
