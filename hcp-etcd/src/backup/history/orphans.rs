//! Decides which snapshots without a manifest stay.

use jiff::Timestamp;

use super::retention::KeptPeriods;
use crate::backup::{Backup, OrphanSnapshot, Retention};

/// Returns the orphan snapshots that no backup replaces. `backups` has the newest backup first.
///
/// An interrupted deletion leaves an expired snapshot, and an interrupted backup is repeated. So a
/// snapshot that the retention would keep has probably lost its manifest.
pub(in crate::backup) fn needed_orphans<'a>(
    orphans: &'a [OrphanSnapshot],
    backups: &[Backup],
    retention: &Retention,
) -> Vec<&'a OrphanSnapshot> {
    let is_taken = |it: &&Backup| it.imported.is_none() && it.folded.is_none() && !it.is_of_copy();
    let taken: Vec<&Backup> = backups.iter().filter(is_taken).collect();
    let mut needed: Vec<&OrphanSnapshot> = orphans.iter().collect();
    if let Some(newest) = taken.first() {
        // A snapshot that has filled the store must not block all later backups.
        needed.retain(|orphan| !orphan.may_be_newer_than(newest));
    }

    let backup_times = taken.iter().map(|backup| backup.time);
    let mut times: Vec<Timestamp> = backup_times.chain(needed.iter().map(|it| it.time)).collect();
    times.sort_by(|a, b| b.cmp(a));
    let mut periods = KeptPeriods::of(retention);
    times.retain(|time| periods.keep(*time));

    needed.retain(|orphan| times.contains(&orphan.time) || may_be_last_good(orphan, &taken));
    needed
}

/// Returns `true` if there are later backups, and all of them are from after a data loss or a mass deletion.
fn may_be_last_good(orphan: &OrphanSnapshot, taken: &[&Backup]) -> bool {
    let mut later = taken.iter().filter(|backup| !orphan.may_be_newer_than(backup)).peekable();
    later.peek().is_some()
        && later.all(|backup| backup.open_loss().is_some() || backup.open_deletion().is_some())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::backup::history::retention::tests::backup;

    fn orphan(hours_ago: i64) -> OrphanSnapshot {
        OrphanSnapshot { path: hours_ago.to_string(), time: backup(hours_ago, 1, true).time }
    }

    #[test]
    fn a_snapshot_after_the_newest_backup_can_make_room() {
        let orphans = [orphan(48), orphan(96)];
        let needed = needed_orphans(&orphans, &[backup(72, 1, true)], &Retention::default());
        assert_eq!(needed, [&orphans[1]]);
    }

    proptest! {
        /// The loss of any older manifests changes nothing about which snapshots stay.
        #[test]
        fn a_snapshot_stays_as_long_as_its_backup_would(
            ages in prop::collection::btree_map(1..9000_i64, any::<bool>(), 0..80),
            has_new_backup in any::<bool>(),
            [hourly, daily, weekly, monthly] in prop::array::uniform4(1..8_usize),
        ) {
            let retention = Retention { last: 0, hourly, daily, weekly, monthly };
            let mut all = Vec::from_iter(has_new_backup.then(|| backup(0, 1, true)));
            let mut described = all.clone();
            let mut orphans = Vec::new();
            for (&age, &has_manifest) in &ages {
                all.push(backup(age, 1, true));
                if has_manifest && has_new_backup {
                    described.push(backup(age, 1, true));
                } else {
                    orphans.push(orphan(age));
                }
            }
            let expired = retention.expired(&all, orphan(0).time);
            let is_kept = |it: &&OrphanSnapshot| expired.iter().all(|old| old.time != it.time);
            let expected: Vec<_> = orphans.iter().filter(is_kept).collect();
            prop_assert_eq!(needed_orphans(&orphans, &described, &retention), expected);
        }
    }
}
