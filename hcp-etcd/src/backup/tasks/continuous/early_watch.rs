//! [`EarlyWatch`]: collects the revisions that etcd may compact while a backup is being stored.

use tokio::time::timeout;

use super::end::SILENCE;
use super::etcd::{Etcd, Live, Watch};
use crate::grpc::feed::Revision;

/// The most memory for the collected changes. Beyond that, the recording depends on etcd's history.
const LARGEST: usize = 64 << 20;

/// A watch that was opened before a backup began.
pub(super) struct EarlyWatch {
    pub(super) watch: Box<dyn Watch>,
    /// The revision after which the watch has begun.
    pub(super) after: u64,
    pub(super) revisions: Vec<Revision>,
    bytes: usize,
}

impl EarlyWatch {
    /// Runs `backup` while it watches. Returns no watch if the watch has failed, or has brought too much.
    pub(super) async fn during<T>(
        etcd: &dyn Etcd,
        live: &Live,
        backup: impl Future<Output = T>,
    ) -> (T, Option<Self>) {
        let after = live.position.revision;
        let opened = etcd.watch(live, after + 1).await.ok();
        let mut early = opened.map(|watch| Self { watch, after, revisions: Vec::new(), bytes: 0 });
        let collecting = async {
            while let Some(open) = &mut early {
                if open.collect().await.is_none() {
                    early = None;
                }
            }
            std::future::pending().await
        };
        let taken = tokio::select! {
            taken = backup => taken,
            never = collecting => never,
        };
        (taken, early)
    }

    /// Returns the watch if it has all revisions after a backup, and its member has run all the time. Only
    /// then do both have the same history.
    pub(super) async fn spanning(mut self, backup_revision: u64) -> Option<Self> {
        let position = self.watch.position().await.ok()?;
        if !(self.after..=position.revision).contains(&backup_revision) {
            return None;
        }
        while !self.watch.is_confirmed() || self.reached() < backup_revision {
            timeout(SILENCE, self.collect()).await.ok()??;
        }
        Some(self)
    }

    fn reached(&self) -> u64 {
        self.revisions.last().map_or(self.after, |last| last.number)
    }

    async fn collect(&mut self) -> Option<()> {
        let answer = self.watch.next().await.ok()??;
        self.bytes += answer.iter().map(Revision::size).sum::<usize>();
        self.revisions.extend(answer);
        (self.bytes <= LARGEST).then_some(())
    }
}
