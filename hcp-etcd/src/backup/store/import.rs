//! Makes a backup from a file.

use std::fs::File;
use std::io::{Seek, sink};
use std::path::Path;

use jiff::Timestamp;
use tokio::task::spawn_blocking;

use crate::backup::error::unusable_file;
use crate::backup::manifest::{PLAIN_FORMAT, check_name, new_file};
use crate::backup::pipe::copy_with_crc;
use crate::backup::source::{CLUSTER_VERSION, openshift_id_in};
use crate::backup::unpack::{Failure, unpack};
use crate::backup::{Backup, BackupError, ImportOptions, ImportProblem, Imported, ImportedKind};
use crate::clock::{Clock, SystemClock};
use crate::snapshot::SnapshotError;
use crate::snapshot::import::{complete, cut_padding, entry, is_raw};
use crate::topology::{ClusterId, MemberName};

use super::BackupStore;
use super::upload::Verified;

/// The key whose create revision is [`Backup::born`].
const BORN: &str = "compact_rev_key";

impl BackupStore {
    /// Makes a verified backup from a snapshot, or from a copy of `member/snap/db`. With the feature `compression`, the file
    /// may be packed with gzip, zip or zstd. The file is not changed. The scratch directory needs room for its content.
    ///
    /// The backup is restored as any other is. It does not count for a schedule or for retention, and stays until you
    /// [`delete`](Self::delete) it. [`Backup::imported`] says which checks were possible.
    ///
    /// # Errors
    /// [`BackupError::Import`] if the file is cut, damaged, too large, or something else. Then nothing is stored.
    pub async fn import(
        &self,
        cluster: &str,
        file: &Path,
        options: &ImportOptions,
    ) -> Result<Backup, BackupError> {
        check_name(cluster)?;
        let _turn = self.turns.acquire().await;
        let failed = unusable_file(&self.scratch);
        // The copy has no name, so it cannot outlast the process.
        let copy = tempfile::tempfile_in(&self.scratch).map_err(&failed)?;
        let (cluster, path, options) = (cluster.to_owned(), file.to_owned(), options.clone());
        let examining = spawn_blocking(move || {
            (examine(cluster, &path, options, &copy, SystemClock.now()), copy)
        });
        match examining.await.map_err(|panic| failed(panic.into()))? {
            (Ok((backup, crc)), file) => {
                Box::pin(self.put(backup, Verified { file, crc }, None)).await
            }
            (Err(Failure::Input(problem)), _) => {
                Err(BackupError::Import { path: file.to_owned(), problem })
            }
            (Err(Failure::Output(error)), _) => Err(failed(error)),
        }
    }
}

/// Fills `copy` with a verified snapshot of the file, and returns its manifest and its CRC-32C.
fn examine(
    cluster: String,
    path: &Path,
    options: ImportOptions,
    mut copy: &File,
    now: Timestamp,
) -> Result<(Backup, u32), Failure> {
    let (archive, size) = unpack(path, options.size_limit, copy)?;
    let size = cut_padding(copy, size).map_err(Failure::Output)?;
    copy.rewind().map_err(Failure::Output)?;
    let kind = if is_raw(size) { ImportedKind::RawDatabase } else { ImportedKind::Snapshot };
    let snapshot = complete(path, copy, size).map_err(failure)?;
    let entry = |key| entry(&snapshot, copy, key).map_err(failure);
    let backup = Backup {
        format: PLAIN_FORMAT,
        cluster,
        time: options.time.unwrap_or(Timestamp::UNIX_EPOCH),
        cluster_id: options.cluster_id.unwrap_or_else(|| ClusterId::new(0)),
        openshift_id: entry(CLUSTER_VERSION)?.and_then(|version| openshift_id_in(&version.value)),
        born: entry(BORN)?.map(|key| key.create_revision),
        revision: snapshot.revision,
        keys: snapshot.keys,
        size: snapshot.size,
        sha256: snapshot.file_sha256,
        member: options.member.unwrap_or_else(|| MemberName::new("unknown").expect("a valid name")),
        etcd_version: options
            .etcd_version
            .or(snapshot.contents.cluster_version)
            .unwrap_or_default(),
        encryption_keys: snapshot.contents.encryption_keys,
        unsaved_keys: Vec::new(),
        file: new_file(now),
        imported: Some(Imported { at: now, kind, archive }),
        encoded: None,
        attachment: None,
    };
    if backup.is_from_future(now) {
        return Err(Failure::Input(ImportProblem::FromFuture(backup.time)));
    }
    let crc = copy_with_crc(copy, sink()).map_err(Failure::Output)?;
    copy.rewind().map_err(Failure::Output)?;
    Ok((backup, crc))
}

fn failure(error: SnapshotError) -> Failure {
    match error {
        SnapshotError::Io { source, .. } => Failure::Output(source),
        error if error.is_no_database() => Failure::Input(ImportProblem::NoDatabase),
        error => Failure::Input(ImportProblem::Damaged(Box::new(error))),
    }
}
