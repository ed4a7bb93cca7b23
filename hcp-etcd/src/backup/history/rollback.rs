//! [`ObservedRollback`]: decides whether etcd has its old data again, after a loss that no backup has seen.

use jiff::Timestamp;

use crate::backup::Backup;
use crate::backup::formats::ancestry::{Cause, Continuity, Evidence};
use crate::health::Position;

/// A monitor's evidence that etcd has gone back.
#[derive(Debug, Clone, Copy)]
pub(in crate::backup) struct ObservedRollback {
    /// The monitor's high-water mark.
    pub(in crate::backup) was: Position,
    /// The position to which etcd has fallen.
    pub(in crate::backup) is: Position,
    /// The time of the last probe that has not seen the fall.
    pub(in crate::backup) after: Timestamp,
    /// The time of a probe that has seen the fall.
    pub(in crate::backup) seen: Timestamp,
    /// The highest revision that the store has received from before the fall.
    pub(in crate::backup) stored: u64,
}

/// The answer of the backups to an [`ObservedRollback`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) enum RollbackVerdict {
    /// The newest backup continues the data from before the fall, and reaches the high-water mark.
    Proved,
    /// Another backup may give the proof.
    NeedsBackup,
    /// The store has an open loss, or lacks the data with which to compare.
    NotProved,
    /// A backup may hide a loss. A later backup proves nothing by continuing that backup.
    Doubted,
}

impl ObservedRollback {
    /// `backups` has all taken backups since the fall, the newest first.
    pub(in crate::backup) fn verdict(&self, backups: &[Backup]) -> RollbackVerdict {
        let is_exact = |it: &Backup| it.continuity() == Some(Continuity::Yes(Evidence::Exact));
        let Some(newest) = backups.first().filter(|it| it.open_loss().is_none()) else {
            return RollbackVerdict::NotProved;
        };
        // A restore with `etcdutl` keeps the cluster id, and lowers the raft term.
        let is_restored = newest.fork().is_some_and(|fork| fork.cause == Cause::Restore)
            && newest.revision > self.was.revision
            && backups.iter().any(|it| it.time < self.after && it.fork() != newest.fork())
            && backups.iter().all(|it| it.time > self.after || it.fork() != newest.fork());
        if is_restored {
            return RollbackVerdict::Proved;
        }
        let has_returned =
            newest.fork().is_some_and(|fork| fork.cause == Cause::Return && fork.time > self.after);
        if !has_returned && !backups.iter().filter(|it| it.time > self.after).all(is_exact) {
            return RollbackVerdict::Doubted;
        }
        // An etcd that has only lost unstored writes continues the store, too.
        let is_comparable = self.is.revision < self.stored || self.was.revision <= self.stored;
        if !is_comparable {
            RollbackVerdict::NotProved
        } else if newest.time > self.seen && newest.revision >= self.was.revision {
            RollbackVerdict::Proved
        } else {
            RollbackVerdict::NeedsBackup
        }
    }
}

#[cfg(test)]
mod tests {
    use super::RollbackVerdict::{Doubted, NeedsBackup, NotProved, Proved};
    use super::*;
    use crate::backup::BackupStore;

    const EXACT: Option<Continuity> = Some(Continuity::Yes(Evidence::Exact));
    const SAMPLED: Option<Continuity> = Some(Continuity::Yes(Evidence::Sampled));

    #[tokio::test]
    async fn a_backup_without_a_mark_is_no_proof() {
        let store = BackupStore::directory("tests/data/released/store-branches").unwrap();
        let unmarked = store.list("main").await.unwrap().pop().unwrap();
        let at = |second| Timestamp::from_second(second).unwrap();
        let backup = |&(second, revision, continuity)| {
            let mut backup = Backup { time: at(second), revision, ..unmarked.clone() };
            backup.ancestry.as_mut().unwrap().continuity = continuity;
            backup
        };
        for (case, fell_to, stored, later, expected) in [
            ("late volumes", 1, 90, &[(30, 100, EXACT)][..], Proved),
            ("only the term has fallen", 120, 100, &[(30, 100, EXACT)], Proved),
            ("no new backup", 1, 100, &[], NeedsBackup),
            ("a backup from before the fall", 1, 100, &[(15, 100, EXACT)], NeedsBackup),
            ("outdated volumes", 1, 90, &[(30, 99, EXACT)], NeedsBackup),
            ("a rollback to the end of the store", 90, 90, &[(30, 150, EXACT)], NotProved),
            ("a compacted rollback", 80, 100, &[(40, 160, EXACT), (30, 150, SAMPLED)], Doubted),
            ("no comparison", 1, 100, &[(30, 150, None)], Doubted),
        ] {
            let rollback = ObservedRollback {
                was: Position::new(100, 3),
                is: Position::new(fell_to, 2),
                after: at(10),
                seen: at(20),
                stored,
            };
            let backups: Vec<_> = later.iter().chain(&[(0, 50, None)]).map(backup).collect();
            assert_eq!(rollback.verdict(&backups), expected, "{case}");
        }
    }
}
