//! Stores a segment, but only behind the stored revisions that it continues.

use std::time::Duration;

use object_store::path::Path;
use tokio::time::{Instant, sleep};

use super::{PERIODS, Recorder};
use crate::backup::formats::batch::Batch;
use crate::backup::formats::chain::ChainId;
use crate::backup::formats::error::damaged;
use crate::backup::history::catalog::BackupCatalog;
use crate::backup::store::segments::Sealed;
use crate::backup::tasks::continuous::resume::Cursor;
use crate::backup::{Backup, BackupError};
use crate::health::HashKv;

impl Recorder {
    /// Encodes the segment that ends at `end`.
    pub(in crate::backup::tasks::continuous) async fn seal(
        &self,
        end: &Cursor,
        batch: Batch,
        witness: Option<HashKv>,
    ) -> Result<Sealed, BackupError> {
        let writer = self.memory().writer.as_ref().map(|(writer, _)| writer.clone());
        let writer = writer.expect("each session begins with the check of the protection");
        writer.sealed(end.chain.directory(&self.cluster), batch, end.proved, witness).await
    }

    /// Stores the segment after `cursor`. It outwaits a failure of the store, because a new session
    /// costs a hash, and needs an etcd that still runs.
    pub(in crate::backup::tasks::continuous) async fn put(
        &self,
        cursor: &Cursor,
        sealed: &Sealed,
    ) -> Result<(), BackupError> {
        let began = Instant::now();
        loop {
            match Box::pin(self.put_once(cursor, sealed)).await {
                Err(error @ (BackupError::Store { .. } | BackupError::StoreGone { .. }))
                    if began.elapsed() < self.patience_with(&error) =>
                {
                    Box::pin(self.handle_failure(error)).await;
                }
                stored => return stored,
            }
            sleep(began.elapsed().clamp(self.period / 5, self.period)).await;
        }
    }

    async fn put_once(&self, cursor: &Cursor, sealed: &Sealed) -> Result<(), BackupError> {
        self.check_last_file(cursor).await?;
        let path = self.store.put_segment(sealed).await?;
        // The write would have created a folder again that has vanished after the first check.
        self.check_last_file(cursor).await?;
        self.memory().last_file = Some(path);
        Ok(())
    }

    fn patience_with(&self, error: &BackupError) -> Duration {
        if error.is_fatal() {
            self.hash_period.min(self.period * PERIODS)
        } else {
            self.hash_period
        }
    }

    /// Fails if a directory store lacks the last stored revision. Sends no request to a bucket,
    /// which cannot be unmounted.
    pub(super) async fn check_last_file(&self, cursor: &Cursor) -> Result<(), BackupError> {
        let last_file = self.memory().last_file.clone();
        if self.store.may_lack(last_file.as_ref()).await? {
            // A merge may have replaced the file.
            let (_, last_file) = Box::pin(self.catalog_with(cursor)).await?;
            self.memory().last_file = Some(last_file);
        }
        Ok(())
    }

    /// Returns the history, and its file with the revision of the cursor. Fails if the store cannot
    /// restore that revision.
    pub(super) async fn catalog_with(
        &self,
        cursor: &Cursor,
    ) -> Result<(BackupCatalog, Path), BackupError> {
        // A listing can miss the files that another recorder is merging.
        for _ in 0..2 {
            let catalog = Box::pin(self.own_coverage()).await?;
            if let Some(file) = file_with(&catalog, cursor) {
                return Ok((catalog, file));
            }
        }
        let object = cursor.chain.directory(&self.cluster).to_string();
        let problem = "lacks a file of recorded changes or a backup that was stored earlier, so \
            some points in time may no longer be restorable";
        Err(damaged(&object, problem)
            .with_remedy("the continuous backup tries to resume by itself"))
    }
}

/// Returns the last file of a span, or else a backup, that has the revision of the cursor.
fn file_with(catalog: &BackupCatalog, cursor: &Cursor) -> Option<Path> {
    let own = catalog.recorded_ranges().into_iter().find(|found| {
        found.chain.id == cursor.chain && found.span.last_revision >= cursor.revision()
    });
    let is_base = |backup: &&Backup| {
        backup.revision >= cursor.revision() && ChainId::of(backup).owner == cursor.chain.owner
    };
    let segment = own.and_then(|own| Some(own.folder().join(own.files.last()?.name())));
    segment.or_else(|| catalog.taken().find(is_base).map(Backup::path))
}
