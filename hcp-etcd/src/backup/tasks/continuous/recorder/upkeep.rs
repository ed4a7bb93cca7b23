//! The work beside a session: checks of the store, merges, deletions and hashes.

use std::convert::Infallible;

use tokio::sync::watch::Sender;
use tokio::time::{sleep, sleep_until};
use tracing::warn;

use super::{PERIODS, Recorder};
use crate::backup::history::catalog::BackupCatalog;
use crate::backup::tasks::continuous::end::{End, Gap};
use crate::backup::tasks::continuous::resume::Cursor;
use crate::backup::{Backup, BackupError};
use crate::health::HashKv;
use crate::time::before;

impl Recorder {
    /// Merges and deletes segments. Ends if the store no longer has what was proved, or the cluster
    /// has another id.
    pub(super) async fn look_after(&self) -> Result<Infallible, End> {
        loop {
            sleep(self.period * PERIODS).await;
            let Some(cursor) = self.memory().cursor.clone() else { continue };
            let (catalog, _) = Box::pin(self.catalog_with(&cursor)).await?;
            Box::pin(self.check_protection(&catalog)).await?;
            // The session notices a lost member itself. Ending it would add to an overload.
            let live = self.etcd.find_member(&self.cluster).await;
            if live.is_ok_and(|live| live.owner != cursor.chain.owner) {
                return Err(End::Broken(Gap::OtherId));
            }
            self.tidy(&catalog).await;
            Box::pin(self.renew_base(&catalog, &cursor)).await;
        }
    }

    /// Fails if segments would lack the encryption or the signatures of the backups. Only a new backup costs requests.
    pub(super) async fn check_protection(
        &self,
        catalog: &BackupCatalog,
    ) -> Result<(), BackupError> {
        let newest = catalog.backups.iter().map(Backup::id).max().map(str::to_owned);
        if self.memory().writer.as_ref().is_none_or(|(_, checked)| *checked != newest) {
            let writer = self.store.writer(&self.cluster).await?;
            self.memory().writer = Some((writer, newest));
        }
        Ok(())
    }

    /// Returns the history of the recorded etcd, also if that etcd is a copy.
    pub(super) async fn own_coverage(&self) -> Result<BackupCatalog, BackupError> {
        let own = self.memory().cursor.as_ref().and_then(|cursor| cursor.chain.cluster_id());
        Ok(self.store.catalog(&self.cluster).await?.for_writer(own))
    }

    /// Segments expire only behind a newer backup.
    async fn renew_base(&self, catalog: &BackupCatalog, cursor: &Cursor) {
        let oldest = before(self.now(), self.keep);
        let is_due = catalog
            .taken()
            .next()
            .is_some_and(|newest| newest.time < oldest && newest.revision < cursor.revision());
        if self.renews_base
            && is_due
            && let Err(error) = self.etcd.back_up(&self.store, &self.cluster).await
        {
            warn!(hosted_cluster = self.label, %error, "expired segments (files of recorded changes) are not deleted, because no new backup could be taken");
        }
    }

    pub(super) async fn tidy(&self, catalog: &BackupCatalog) {
        let now = self.now();
        let oldest = catalog.window_start(now, self.keep);
        let tidying = self.store.tidy_segments(&self.cluster, catalog, oldest, now);
        let failure = Box::pin(tidying).await.err();
        if let Some(error) = &failure {
            warn!(hosted_cluster = self.label, %error, "expired segments (files of recorded changes) could not be deleted");
        }
        let refusal = failure.filter(|error| !error.is_retryable()).map(Into::into);
        self.state.send_modify(|state| state.refused_deletion = refusal);
    }

    /// Asks the members for their hash, if there are new revisions. Never ends.
    pub(super) async fn take_hashes(
        &self,
        witness: &Sender<Option<HashKv>>,
    ) -> Result<Infallible, End> {
        loop {
            // Unlike an addition, `sleep` accepts any duration.
            let next = || sleep(self.hash_period.max(self.period)).deadline();
            let due = *self.memory().next_hash.get_or_insert_with(next);
            sleep_until(due).await;
            let hashed = witness.borrow().map_or(0, |hash| hash.revision);
            let has_news = self.state.borrow().revision > hashed;
            if has_news && let Some(hash) = self.etcd.agreed_hash().await {
                witness.send_replace(Some(hash));
            }
            self.memory().next_hash = None;
        }
    }
}
