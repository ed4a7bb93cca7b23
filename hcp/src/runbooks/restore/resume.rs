//! Checks an unfinished restore before the run continues, in either direction. The cluster may have been in use meanwhile.

use futures_util::FutureExt as _;
use hcp_core::pause::{PausedKind, effective_state, observe};
use hcp_etcd::{Clock as _, SystemClock};

use super::record::Restore;
use super::{ANEW, RestoreInPlace, Step, servers};
use crate::runbooks::journal::{Journal, Record};
use crate::runbooks::pausing::unpause;
use crate::runbooks::workload::replicas_of;
use crate::runbooks::{BY_HAND, LONGEST, RunbookError, refused};

impl RestoreInPlace {
    /// Refuses to continue a restore that the caller may not mean: it is being undone, or the cluster has gone on without it.
    pub(super) async fn refuse_outdated(
        &self,
        record: &Record<Restore>,
    ) -> Result<(), RunbookError> {
        let Restore { since, attempts, .. } = record.work;
        if record.undo {
            return Err(refused(format!(
                "this restore is being undone; finish that with `undo`; if you cannot, {ANEW}"
            )));
        } else if !record.is_old() {
            return Ok(());
        }
        let etcd = self.refill();
        let has_script = etcd.has_script().await?;
        if has_script || record.done >= Step::StartEtcd as usize {
            if etcd.revision().await < Some(record.data().revision) {
                // The members may have lost the restored data, with all writes to them.
                if self.api_server().generation().await? != record.work.generation {
                    return Err(refused(format!(
                        "the API was started since the restore of {since:.0}, and etcd does not serve its data now; repair etcd and run again, or {ANEW}"
                    )));
                }
            } else if self.has_new_writes(record).await? == Some(true) {
                return Err(refused(format!(
                    "the restore of {since:.0} has put its data in place, and they have got writes since; repair the API servers and run again to close it; to restore once more, {ANEW}"
                )));
            }
        }
        if has_script || record.done > Step::StartEtcd as usize {
            return Ok(());
        }
        let backups = self.store.list(&self.target.to_string()).await?;
        let serves = self.api_server().ready().await? > 0;
        if serves || backups.iter().any(|it| it.time > since + LONGEST) {
            let remedy = match attempts {
                0 => "undo it, and plan again if you still need a restore".to_owned(),
                _ if serves => format!("unpause the cluster and run again to close it, or {ANEW}"),
                _ => ANEW.to_owned(),
            };
            return Err(refused(format!(
                "this restore was planned at {since:.0}, and the cluster has served or was backed up since; {remedy}"
            )));
        }
        Ok(())
    }

    /// Returns `true` if clients have written to the restored data, or `None` if they may have, and etcd cannot tell.
    async fn has_new_writes(&self, record: &Record<Restore>) -> Result<Option<bool>, RunbookError> {
        let etcd = self.refill();
        if etcd.revision().await.is_some() {
            return Ok(Some(etcd.first_write_after(record.data().revision).await?.is_some()));
        }
        Ok((self.api_server().generation().await? == record.work.generation).then_some(false))
    }

    /// Takes the Lease. Closes a restore whose cluster has long been in use again, because the caller cannot mean that one.
    pub(super) async fn journal(&self) -> Result<Journal<Restore>, RunbookError> {
        let Self { client, namespace, target, .. } = self;
        let mut journal = Journal::take(client, namespace, self.record.clone()).await?;
        let (ours, found) = (&self.record.work, &journal.record.work);
        if ours.attempts < found.attempts
            || ours.attempts == found.attempts && ours.backup != found.backup
        {
            journal.release().await;
            return Err(refused("another restore has replaced this one; plan again to see it"));
        } else if ours.attempts > found.attempts {
            journal.record = self.record.clone();
            journal.save().await?;
        }
        if !self.is_in_use_again(&journal.record).await? {
            return Ok(journal);
        }
        let since = journal.record.work.since;
        if self.api_server().get().await?.is_some_and(|it| replicas_of(&it) == 0) {
            let found = journal.record.clone();
            journal = journal.guard(self.refuse_unfit_data(&found).boxed()).await?;
        }
        // No operator does this if a person has paused the cluster, too.
        for server in servers(client, namespace) {
            if server.get().await?.is_some_and(|it| replicas_of(&it) == 0) {
                server.start(journal.record.replicas_of(&server.name), 0).await?;
            }
        }
        let Record { undo, done, .. } = journal.record;
        if !undo
            && done <= Step::AllowRepairs as usize
            && self.refill().revision().await >= Some(journal.record.data().revision)
        {
            // Otherwise, the guard of etcd takes the restored members for another cluster.
            self.refill().accept().await?;
        }
        self.refill().forbid_repairs(None).await?;
        self.refill().delete_secret().await?;
        unpause(client, target, &journal.record).await?;
        self.close(journal).await?;
        let what = if undo { "the undo of the restore" } else { "the restore" };
        Err(refused(format!(
            "the cluster has been in use since {what} of {since:.0}, which is closed now; for a new restore, plan again"
        )))
    }

    /// Refuses to start an API that a person has stopped, unless etcd serves its data.
    async fn refuse_unfit_data(&self, record: &Record<Restore>) -> Result<(), RunbookError> {
        let Some(problem) = record.needs().unmet(&self.refill()).await? else { return Ok(()) };
        Err(refused(format!("repair etcd, or {ANEW}: {problem}")))
    }

    /// Returns `true` if an hour has passed, and the cluster serves without the rest of the restore.
    async fn is_in_use_again(&self, record: &Record<Restore>) -> Result<bool, RunbookError> {
        if !record.is_old() {
            return Ok(false);
        }
        let cluster = observe(&self.client, &self.target).await.map_err(Box::new)?.hosted_cluster;
        let (until, now) = (cluster.object.paused_until, SystemClock.now());
        let is_paused = effective_state(until.as_deref(), PausedKind::HostedCluster, now).paused;
        if is_paused && !record.undo && record.done <= Step::StopServers as usize {
            // The run has not stopped the API yet.
            return Ok(false);
        }
        Ok(record.done > Step::StartServers as usize || self.api_server().ready().await? > 0)
    }

    /// Ends the run. The store may be the reason for an undo, so its failure does not stop the end.
    pub(super) async fn close(&self, mut journal: Journal<Restore>) -> Result<(), RunbookError> {
        if journal.record.undo {
            let restored = journal.record.data().revision;
            let _ = journal.hold(self.outdate_backups(restored).boxed()).await?;
        }
        journal.close().await
    }

    /// Backs up the old data if the newest backup has the undone data. That backup must not be the default of the next restore.
    async fn outdate_backups(&self, restored: u64) -> Result<(), RunbookError> {
        let cluster = self.target.to_string();
        if self.store.list(&cluster).await?.first().is_some_and(|it| it.revision >= restored) {
            self.store.take(&cluster, &self.refill().connect().await?).await?;
        }
        Ok(())
    }

    /// Refuses an undo that could destroy the old data. Backs up the writes that a late undo takes from the cluster.
    pub(super) async fn prepare_undo(&self, record: &Record<Restore>) -> Result<(), RunbookError> {
        if !record.undo && record.done >= Step::StopEtcd as usize && !record.had_quorum() {
            return Err(refused(format!(
                "etcd in {} had no quorum before this restore, so members without data might start an empty cluster; run the restore to its end, or {ANEW}; each volume keeps its old data in data.before-…; if etcd has healed, {BY_HAND}",
                self.namespace
            )));
        }
        let is_untouched = if record.undo {
            record.work.is_untouched
        } else {
            record.done < Step::AddRestore as usize
        };
        if is_untouched || !record.is_old() {
            return Ok(());
        }
        let has_writes = self.has_new_writes(record).await?.ok_or_else(|| {
            refused(format!(
                "etcd in {} does not serve, so the writes that it may have got since the restore cannot be backed up; repair etcd and undo again, or {ANEW}",
                self.namespace
            ))
        })?;
        if has_writes {
            self.store.take(&self.target.to_string(), &self.refill().connect().await?).await?;
        }
        Ok(())
    }
}
