//! The choice of a backup when the caller names none.

use hcp_etcd::ClusterId;
use hcp_etcd::backup::{Backup, Flaw, Flawed, Loss};

use crate::runbooks::data::decision::{Decision, SideReader, refuse, refuse_each};
use crate::runbooks::data::reason::Refusal;

/// Returns the backups, the newest first. Refuses if this version cannot read one, which may be the newest.
pub(crate) fn all(reader: SideReader<'_>) -> Decision<&[Backup]> {
    let mut flawed = reader.flawed_backups()?.iter();
    if let Some(newer) = flawed.find(|entry| matches!(entry.flaw, Flaw::NewerFormat { .. })) {
        return refuse(Refusal::NewerManifest { manifest: newer.manifest.clone() });
    }
    Ok(reader.backups()?)
}

/// Returns the flawed entries of the store that may be newer than the chosen backup, or all without one.
pub(crate) fn in_doubt<'a>(
    reader: SideReader<'a>,
    chosen: Option<&Backup>,
) -> Decision<Vec<&'a Flawed>> {
    let flawed = reader.flawed_backups()?.iter();
    Ok(flawed.filter(|entry| chosen.is_none_or(|chosen| entry.may_be_newer_than(chosen))).collect())
}

/// Refuses if a flawed entry of the store may be newer than the chosen backup, or is all that it has.
pub(crate) fn none_is_skipped(reader: SideReader<'_>, chosen: Option<&Backup>) -> Decision {
    let skipped = in_doubt(reader, chosen)?.into_iter().next();
    refuse_each(skipped.map(|entry| Refusal::NewestInDoubt { entry: entry.to_string() }))
}

/// Returns the first backup of the cluster with that id, which is the newest. Refuses if etcd may have lost its data before it was
/// taken, or has gone back to older ones since. `running` has the cluster id and the revision of each member that answers.
pub(crate) fn newest_of(
    mut backups: Vec<Backup>,
    id: Option<&str>,
    running: &[(ClusterId, u64)],
) -> Result<Option<Backup>, Refusal> {
    // Another management cluster may have a cluster of the same name in the store. While a cluster is being installed, and after
    // etcd has lost its data, backups have no id.
    backups.retain(|backup| id.is_none() || backup.openshift_id.as_deref() == id);
    // A fold has a moment that somebody has chosen.
    backups.retain(|backup| backup.folded.is_none() && !backup.is_of_copy());
    let Some(newest) = backups.first() else { return Ok(None) };
    // The source of a move, or a restore that was undone, looks the same. Only a person knows which data count.

    let loss = Loss::among(&backups).filter(|_| newest.imported.is_none()).map(|loss| {
        let good =
            backups.iter().find(|backup| backup.id() == loss.last_good && backup.time <= loss.time);
        good.map_or(loss.last_good, ToString::to_string)
    });
    // An import belongs to no known history, so it is compared with the newest backup itself.
    let imported = || {
        let mut pairs =
            backups.iter().filter(|older| older.imported.is_some() || newest.imported.is_some());
        pairs.find(|older| newest.lacks_data_of(older)).map(ToString::to_string)
    };
    if let Some(fuller) = loss.or_else(imported) {
        return Err(Refusal::NewestBackupLacksData { fuller, newest: newest.to_string() });
    }
    let goes_on = |backup: &&Backup| {
        running.iter().any(|(id, now)| *id == backup.cluster_id && *now >= backup.revision)
    };
    if let Some(older) =
        backups.iter().find(goes_on).filter(|older| older.cluster_id != newest.cluster_id)
    {
        return Err(Refusal::NewestBackupUndone {
            older: older.to_string(),
            newest: newest.to_string(),
        });
    }
    Ok(backups.into_iter().next())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runbooks::model::samples::{backup, location};

    #[test]
    fn the_backup_of_an_emptied_etcd_is_not_restored_by_default() {
        assert_eq!(newest_of(vec![], None, &[]).unwrap(), None);
        let newest = newest_of(vec![backup(9), backup(9), backup(3)], None, &[]).unwrap();
        assert_eq!(newest.unwrap().revision, 9);
        let refused = newest_of(vec![backup(4), backup(3), backup(9)], None, &[])
            .unwrap_err()
            .describe(&location())
            .to_string();
        assert!(refused.contains("etcd has lost data"), "{refused}");
        let (mut emptied, mut young) = (backup(9), backup(4));
        (emptied.born, young.born) = (Some(6), Some(3));
        newest_of(vec![emptied, young], None, &[]).unwrap_err();
    }

    #[test]
    fn a_backup_of_data_that_the_cluster_has_left_is_not_restored_by_default() {
        let of = |cluster_id: u64, revision| {
            let mut backup = backup(revision);
            (backup.cluster_id, backup.born) = (ClusterId::new(cluster_id), Some(3));
            backup
        };
        newest_of(vec![of(1, 9), of(2, 1_000), of(1, 9)], None, &[]).unwrap_err();
        // After an undo, the members have the first data again. An emptied member has their id, too.
        for (id, revision, is_refused) in [(1, 12, true), (1, 1, false), (2, 1_001, false)] {
            let running = [(ClusterId::new(id), revision)];
            assert_eq!(
                newest_of(vec![of(2, 1_000), of(1, 9)], None, &running).is_err(),
                is_refused
            );
        }
    }

    #[test]
    fn the_backup_of_another_cluster_of_that_name_is_not_restored_by_default() {
        let of = |id: &str, revision| {
            let mut backup = backup(revision);
            backup.openshift_id = Some(id.to_owned());
            backup
        };
        let both = vec![of("theirs", 9), of("ours", 5), of("theirs", 8)];
        assert_eq!(newest_of(both, Some("ours"), &[]).unwrap(), Some(of("ours", 5)));
        assert_eq!(newest_of(vec![of("theirs", 9)], Some("ours"), &[]).unwrap(), None);
        let installing = vec![backup(6), of("ours", 5)];
        assert_eq!(newest_of(installing, Some("ours"), &[]).unwrap(), Some(of("ours", 5)));
    }
}
