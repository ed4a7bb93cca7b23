//! [`UnusedRecording`]: the recorded changes that a backup lacks.

use hcp_etcd::backup::{Backup, BackupStore};

use crate::runbooks::rules::notice::Notice;

#[derive(Default)]
pub(super) struct UnusedRecording {
    /// The last recorded revision, if the recording is newer than the backup.
    pub(super) revision: Option<u64>,
    pub(super) notices: Vec<Notice>,
}

impl UnusedRecording {
    /// A store that cannot be listed gives a notice, and stops nothing.
    pub(super) async fn after(store: &BackupStore, backup: &Backup) -> Self {
        let cluster = &backup.cluster;
        let reading =
            async { store.recorded(cluster, &store.listing(cluster).await?.backups).await };
        let recorded = match reading.await {
            Ok(recorded) => recorded,
            Err(error) => {
                let notice = Notice::UnusableRecording(crate::causes::causes(&error));
                return Self { revision: None, notices: vec![notice] };
            }
        };
        // A backup without a time would be older than any recording.
        let newer = recorded
            .newer_than(backup)
            .filter(|span| backup.has_time() || span.last_revision > backup.revision);
        let mut notices = Vec::from_iter(newer.map(|span| Notice::NewerRecording(span.until)));
        notices
            .extend(recorded.unusable.iter().map(|why| Notice::UnusableRecording(why.to_string())));
        Self { revision: newer.map(|span| span.last_revision), notices }
    }
}
