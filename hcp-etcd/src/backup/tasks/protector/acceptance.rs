//! Decides when the monitor of a protector may forget a lost history without a person. Pure.

use crate::backup::Backup;
use crate::diagnosis::{Diagnosis, LostHistory};
use crate::snapshot::is_restored;

/// Returns `true` if the cluster that answers comes from a deliberate restore.
pub(super) fn follows_restore(diagnosis: &Diagnosis) -> bool {
    diagnosis.high_water.zip(diagnosis.position).is_some_and(|(was, is)| {
        is_restored((was.cluster_id, was.position.revision), (is.cluster_id, is.position.revision))
    })
}

/// Notices that the store no longer marks new backups, because the lost data have come back.
#[derive(Default)]
pub(super) struct LossWatch {
    was_open: bool,
}

impl LossWatch {
    /// Returns `true` once, if a loss has ended in the store, and only the monitor remembers it.
    pub(super) fn has_ended(&mut self, newest: &Backup, diagnosis: &Diagnosis) -> bool {
        if newest.open_loss().is_some() {
            self.was_open = true;
            return false;
        }
        let serves_backup = diagnosis.position.is_some_and(|now| {
            now.cluster_id == newest.cluster_id && now.position.revision >= newest.revision
        });
        // The store knows nothing about missing members.
        let is_about_data = matches!(
            diagnosis.lost_history,
            Some(LostHistory::WentBack { .. } | LostHistory::OtherCluster { .. })
        );
        diagnosis.at > newest.time
            && serves_backup
            && std::mem::take(&mut self.was_open)
            && is_about_data
    }
}
