use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use proptest::collection::{btree_map, vec};
use proptest::prelude::*;

use super::*;
use crate::backup::formats::ancestry::Cause;
use crate::backup::{BackupStore, DataChoice, Moment};
use crate::snapshot::rows::Change;

/// For each key, `None` for a deletion, or whether the write has a lease.
type Transaction = BTreeMap<u16, Option<bool>>;

/// Returns the changes of each revision, from revision 2 on.
fn revisions(transactions: &[Transaction]) -> Vec<(u64, Change)> {
    let mut live = BTreeMap::new();
    let mut rows: Vec<(u64, Change)> = Vec::new();
    for transaction in transactions {
        let revision = rows.last().map_or(EMPTY, |(last, _)| *last) + 1;
        for (number, write) in transaction {
            let key = format!("key/{number}").into_bytes();
            if let Some(has_lease) = *write {
                let (created, version) =
                    live.entry(number).or_insert_with(|| (revision.cast_signed(), 0));
                *version += 1;
                let numbers = [*created, revision.cast_signed(), *version];
                rows.push((revision, Change::put(&key, b"value", numbers, has_lease.into())));
            } else if live.remove(number).is_some() {
                rows.push((revision, Change::deletion(&key)));
            }
        }
    }
    rows
}

fn survey(rows: &[(u64, Change)], compacted: u64, references: Vec<Reference>) -> Surveyed {
    let old = rows.iter().filter(|(revision, _)| *revision <= compacted);
    let newest: BTreeMap<_, _> = old.map(|(revision, change)| (change.key(), *revision)).collect();
    let mut survey = Survey::new(compacted, references);
    for (revision, change) in rows {
        if *revision > compacted || newest[change.key()] == *revision && !change.is_deletion {
            survey.add(Row {
                revision: *revision,
                is_deletion: change.is_deletion,
                content: &change.row,
            });
        }
    }
    survey.finish()
}

proptest! {
    /// The keys of one transaction share their revisions, and often their one-byte checksums.
    #[test]
    fn later_writes_and_compactions_are_never_a_loss(
        transactions in vec(btree_map(0_u16..300, any::<Option<bool>>(), 1..120), 1..12),
        sampled in 0_usize..12,
        compacted in 0_u64..14,
    ) {
        let earlier = revisions(&transactions[..sampled.min(transactions.len())]);
        let sample = survey(&earlier, 0, Vec::new()).sample;
        let later = revisions(&transactions);
        let compacted = compacted.min(later.last().map_or(0, |(last, _)| *last));
        let verdict = survey(&later, compacted, vec![Reference::of_sample(sample.clone())]).continues(0);
        prop_assert_ne!(verdict, Continuity::No);
        prop_assert!(compacted > sample.revision || verdict == Continuity::Yes(Evidence::Exact));
    }
}

#[test]
fn a_deleted_key_that_is_back_is_a_loss_also_after_other_deletions_and_a_compaction() {
    let mut history: Vec<_> = (0..200).map(|key| Transaction::from([(key, Some(false))])).collect();
    let delete = |key| Transaction::from([(key, None)]);
    let before = revisions(&[&history[..], &[delete(100)]].concat());
    let frozen = include_str!("../../../../tests/data/released/sample-deleted.json");
    let sample: Sample = serde_json::from_str(frozen).unwrap();
    assert_eq!(sample, survey(&before, 0, Vec::new()).sample);

    history.extend([delete(101), delete(102), Transaction::from([(200, Some(false))])]);
    let later = survey(&revisions(&history), 204, vec![Reference::of_sample(sample)]);
    assert_eq!(later.continues(0), Continuity::No);
}

#[cfg(feature = "kube")]
#[test]
fn the_number_of_keys_does_not_decide_whether_data_are_lost() {
    let write = |keys: std::ops::Range<u16>| keys.map(|key| (key, Some(false))).collect();
    let delete = |keys: std::ops::Range<u16>| keys.map(|key| (key, None)).collect();
    for (keys, later, is_lost) in [
        (30, vec![write(0..30), delete(0..20)], false),
        (30, vec![write(0..30), delete(0..28)], true),
        (30, vec![write(100..130), write(130..160)], true),
        (3, vec![write(0..3), delete(0..3)], true),
    ] {
        let sample = survey(&revisions(&[write(0..keys)]), 0, Vec::new()).sample;
        let present = survey(&revisions(&later), 0, vec![Reference::of_sample(sample.clone())]);
        assert_eq!(present.has_lost(&sample), is_lost, "{later:?}");
    }
}

#[tokio::test]
async fn the_frozen_samples_and_marks_keep_their_meaning() {
    let directory = Path::new("tests/data/released/store-branches");
    let store = BackupStore::directory(directory).unwrap();
    let backups = store.list("main").await.unwrap();
    let [emptied, deleted, compacted, first] = &backups[..] else { panic!("{backups:?}") };
    for (new, old, expected) in [
        (compacted, first, Continuity::Yes(Evidence::Sampled)),
        (deleted, compacted, Continuity::Yes(Evidence::Exact)),
        (emptied, deleted, Continuity::No),
    ] {
        let path = directory.join(new.path().as_ref());
        let surveyed =
            store.survey(File::open(&path).unwrap(), path, vec![Reference::of(old)]).await.unwrap();
        assert_eq!((surveyed.continues(0), new.continuity()), (expected, Some(expected)));
        // The frozen manifests have no `deleted_1`.
        assert_eq!(Some(&Sample { deleted: Vec::new(), ..surveyed.sample }), new.sample());
    }
    let deletion = deleted.open_deletion().unwrap();
    assert_eq!((&*deletion.last_good, deletion.revision, deletion.keys), (compacted.id(), 14, 12));
    assert_eq!(emptied.cause_since(deleted), Some(Cause::Loss));
    let good = Box::pin(store.choose("main", &DataChoice::At(Moment::LastGood))).await.unwrap();
    assert_eq!(good.backup, *compacted, "a loss does not make an open mass deletion good");
    assert_eq!(first.source().settings.unwrap().auth.revision, Some(1));
}

#[tokio::test]
async fn the_frozen_decline_is_completed_by_the_next_backup() {
    let directory = Path::new("tests/data/released/store-declined");
    let store = BackupStore::directory(directory).unwrap();
    let backups = store.list("main").await.unwrap();
    let [deleted, declined, full] = &backups[..] else { panic!("{backups:?}") };
    assert_eq!(declined.open_deletion(), None);
    assert_eq!(declined.decline().unwrap().last_deletion, 22);
    let path = directory.join(deleted.path().as_ref());
    let references = vec![Reference::of(declined)];
    let surveyed = store.survey(File::open(&path).unwrap(), path, references).await.unwrap();
    let deletion = surveyed.deletion_since(declined).unwrap();
    assert_eq!((&*deletion.last_good, deletion.revision, deletion.keys), (full.id(), 21, 20));
}

#[cfg(feature = "compression")]
#[tokio::test]
async fn the_store_of_0_1_4_keeps_its_deletion_and_its_loss() {
    let store = BackupStore::directory("tests/data/released/store-0.1.4").unwrap();
    let backups = store.list("main").await.unwrap();
    let [emptied, deleted, declined, full] = &backups[..] else { panic!("{backups:?}") };
    assert_eq!(declined.continuity(), Some(Continuity::Yes(Evidence::Exact)));
    assert_eq!(declined.decline().unwrap().last_deletion, 22);
    assert_eq!(deleted.open_deletion().unwrap().last_good, full.id());
    assert_eq!(emptied.cause_since(deleted), Some(Cause::Loss));
    assert_eq!(full.source().settings.unwrap().auth.revision, Some(1));
    Box::pin(store.choose("main", &DataChoice::At(Moment::Latest))).await.unwrap_err();
    let good = Box::pin(store.choose("main", &DataChoice::At(Moment::LastGood))).await.unwrap();
    assert_eq!(good.backup, *full);
    Box::pin(store.check(full)).await.unwrap();
}
