//! Opens the data that a command reads: a backup, a recorded moment, or a snapshot file.

use std::path::Path;

use anyhow::{Context as _, Result};
use hcp::core::ShellCommand;
use hcp::etcd::backup::{Backup, BackupStore, DataChoice, Listing, Moment};

use super::Store;
use crate::exit::Exit;
use crate::output::note;
use crate::progress::during;

impl Store {
    /// Opens `id` or `cluster` as a snapshot file, if it is one, and is no name in the store.
    pub(crate) async fn open_file(
        &self,
        cluster: &str,
        id: Option<&str>,
        moment: Option<Moment>,
    ) -> Result<Option<(BackupStore, Backup)>> {
        let file = id.unwrap_or(cluster);
        if !Path::new(file).is_file() {
            return Ok(None);
        }
        if let Ok(store) = self.read() {
            let is_stored = match id {
                Some(id) => matches!(store.get(cluster, id).await, Ok(Some(_))),
                None => store
                    .recent_listing(cluster, None)
                    .await
                    .is_ok_and(|found| found != Listing::default()),
            };
            if is_stored {
                return Ok(None);
            }
        }
        if moment.is_some() {
            return Err(Exit::Usage.because(format!(
                "{file} is a file, which holds only one point in time; leave out --at"
            )));
        }
        let scratch = self.scratch_directory.clone().unwrap_or_else(std::env::temp_dir);
        Ok(Some(
            during("reading the file", Box::pin(BackupStore::open_file(file.as_ref(), &scratch)))
                .await?,
        ))
    }

    /// Returns a backup of the store, a fold or a snapshot file, and the store that reads it.
    pub(crate) async fn backup(
        &self,
        cluster: &str,
        id: Option<&str>,
        moment: Option<Moment>,
    ) -> Result<(BackupStore, Backup)> {
        match self.open_file(cluster, id, moment).await? {
            Some(opened) => Ok(opened),
            None => find_or_fold(&self.read()?, cluster, id, moment).await,
        }
    }
}

/// Returns the newest backup, and says if a recording has a higher revision.
async fn newest(store: &BackupStore, cluster: &str) -> Result<Option<Backup>> {
    let listing = store.listing(cluster).await?;
    let Some(backup) = listing.newest()? else { return Ok(None) };
    if let Some(copy) = listing.backups.iter().find(|it| it.is_of_copy() && it.time > backup.time) {
        note(format!(
            "warning: this uses the backup {} of the original etcd; a copy of that etcd (a second cluster, \
             restored beside the original) has the newer backup {}",
            backup.id(),
            copy.id()
        ));
    }
    for orphan in listing.orphan_snapshots.iter().filter(|it| it.may_be_newer_than(backup)) {
        note(format!(
            "warning: this command uses the backup {}, but newer data may exist: {orphan}",
            backup.id()
        ));
    }
    let spans = store.recorded(cluster, &listing.backups).await?.spans;
    if let Some(span) = spans.first().filter(|span| span.last_revision > backup.revision) {
        // `backup diff` has no --at, and --presign conflicts with it.
        let remedy = if crate::invocation::has_any(&["from", "presign"]) {
            let fold = ShellCommand::new("hcpctl backup fold").arg(cluster).words("--at latest");
            format!("first save them as a new backup with `{fold}`")
        } else {
            "add --at latest".to_owned()
        };
        note(format!(
            "note: this command uses the backup {}, which ends at etcd revision {}; continuous \
             backup has recorded later writes, up to revision {}; to include those writes, \
             {remedy}",
            backup.id(),
            backup.revision,
            span.last_revision
        ));
    }
    Ok(Some(backup.clone()))
}

/// Returns the backup with this id or file, or else the newest one.
pub(crate) async fn find(store: &BackupStore, cluster: &str, id: Option<&str>) -> Result<Backup> {
    let found = match id {
        Some(id) => store.get(cluster, id).await?,
        None => newest(store, cluster).await?,
    };
    let name = id.map(|id| format!(" {id:?}")).unwrap_or_default();
    found.with_context(|| {
        format!("the store has no backup{name} of {cluster}; see `{}`", list_command(cluster))
    })
}

pub(crate) fn list_command(cluster: &str) -> ShellCommand {
    ShellCommand::new("hcpctl backup list").arg(cluster)
}

/// Does the same as [`find`], or folds a moment on this machine. The returned store reads the result.
pub(crate) async fn find_or_fold(
    store: &BackupStore,
    cluster: &str,
    id: Option<&str>,
    moment: Option<Moment>,
) -> Result<(BackupStore, Backup)> {
    let Some(moment) = moment else { return Ok((store.clone(), find(store, cluster, id).await?)) };
    let chosen = during(
        "loading point-in-time data",
        Box::pin(store.choose(cluster, &DataChoice::At(moment))),
    )
    .await?;
    chosen.warnings.iter().for_each(|warning| note(format!("warning: {warning}")));
    Ok((chosen.store, chosen.backup))
}
