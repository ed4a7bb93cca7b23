//! The part of the [`Verdict`](crate::diagnosis::Verdict) that only the store knows.

use crate::backup::{Backup, Loss};
use crate::diagnosis::Diagnosis;
use crate::snapshot::is_restored;

impl Backup {
    /// Returns the loss for which etcd counts as [down](crate::diagnosis::Verdict::Down), if this is
    /// its newest backup. That is the [open loss](Self::open_loss), unless `etcd` shows a later restore.
    #[must_use]
    pub fn unrepaired_loss(&self, etcd: Option<&Diagnosis>) -> Option<&Loss> {
        let is_repaired = etcd.and_then(|etcd| etcd.position).is_some_and(|now| {
            is_restored((self.cluster_id, self.revision), (now.cluster_id, now.position.revision))
        });
        self.open_loss().filter(|_| !is_repaired)
    }
}
