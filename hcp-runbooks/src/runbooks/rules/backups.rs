//! Asks the history of the store, as each restore of etcd does, and words its answers.

use hcp_core::jiff::Timestamp;
use hcp_etcd::ClusterId;
use hcp_etcd::backup::{Backup, DataWarning, Moment};
use hcp_etcd::internal::data_path::{BackupHistory, BackupScope, NoDefault};
use hcp_etcd::snapshot::raised_revision;

use super::notice::Notice;
use crate::runbooks::data::decision::{Decision, EngineRequest, SideReader, refuse};
use crate::runbooks::data::reason::Refusal;

/// The relation of the chosen data to the rest of the store.
#[derive(Default)]
pub(crate) struct DataReview {
    highest_revision: u64,
    /// The last recorded revision, if the recording is newer than the chosen backup.
    pub(crate) recorded_revision: Option<u64>,
    pub(crate) notices: Vec<Notice>,
}

/// The way in which the caller has asked for the data.
#[derive(Clone, Copy)]
pub(crate) enum DataRequest {
    Default,
    Backup,
    At { moment: Moment, is_anew: bool },
}

pub(crate) fn history(reader: SideReader<'_>) -> Decision<BackupHistory<'_>> {
    Ok(BackupHistory::new(reader.history_records()?, reader.backups()?, reader.flawed_backups()?))
}

/// Returns the cluster id and the revision of each member that answers.
pub(crate) fn running_members(reader: SideReader<'_>) -> Decision<Vec<(ClusterId, u64)>> {
    let running = reader.etcd()?.members.iter().filter_map(|member| member.status.as_ref().ok());
    Ok(running.map(|status| (status.cluster_id, status.revision)).collect())
}

/// Returns the backup for a caller who names none. `running` has the cluster id and the revision of
/// each member that answers.
pub(crate) fn default_backup(
    reader: SideReader<'_>,
    scope: BackupScope<'_>,
    running: &[(ClusterId, u64)],
) -> Decision<Option<Backup>> {
    refuse(match history(reader)?.default_backup(scope, running) {
        Ok(backup) => return Ok(backup.cloned()),
        Err(NoDefault::NewerFormat(entry)) => {
            Refusal::NewerManifest { manifest: entry.manifest.clone() }
        }
        Err(NoDefault::InDoubt(entry)) => Refusal::NewestInDoubt { entry: entry.to_string() },
        Err(NoDefault::Branch(cause)) => Refusal::BranchInDoubt { cause: cause.to_string() },
        Err(NoDefault::LacksData { fuller, newest }) => {
            Refusal::NewestBackupLacksData { fuller, newest: newest.to_string() }
        }
        Err(NoDefault::Undone { older, newest }) => {
            Refusal::NewestBackupUndone { older: older.to_string(), newest: newest.to_string() }
        }
    })
}

impl DataReview {
    /// A store that cannot be listed gives notices, and stops nothing.
    pub(crate) fn of(
        reader: SideReader<'_>,
        chosen: &Backup,
        request: DataRequest,
    ) -> Decision<Self> {
        let history = match history(reader) {
            Err(EngineRequest::Unreachable(failure)) => {
                let unchecked = "the backup store cannot be listed, so later backups and restores were not checked";
                let notices = vec![
                    Notice::UnusableRecording(failure.text),
                    Notice::DataChoice(unchecked.to_owned()),
                ];
                return Ok(Self { notices, ..Self::default() });
            }
            other => other?.with_anew(matches!(request, DataRequest::At { is_anew: true, .. })),
        };
        let mut review = Self { highest_revision: history.highest_revision(), ..Self::default() };
        let moment = match request {
            DataRequest::Default => Some(Moment::Latest),
            DataRequest::Backup => None,
            DataRequest::At { moment, .. } => Some(moment),
        };
        if chosen.folded.is_none() && !matches!(request, DataRequest::At { .. }) {
            review.add_recording(&history, chosen);
        }
        for warning in history.warnings(chosen, moment) {
            let is_said = matches!(warning, DataWarning::LaterData { revision, .. } if Some(revision) == review.recorded_revision);
            if !is_said {
                review.notices.push(Notice::DataChoice(warning.to_string()));
            }
        }
        Ok(review)
    }

    /// Warns if `latest` or `last-good` means the data of another etcd cluster than the one that runs.
    pub(crate) fn add_running_members(
        &mut self,
        reader: SideReader<'_>,
        chosen: &Backup,
        request: DataRequest,
    ) -> Decision<()> {
        if !matches!(request, DataRequest::At { moment: Moment::Latest | Moment::LastGood, .. }) {
            return Ok(());
        }
        let history = match history(reader) {
            // The review has a notice for such a store.
            Err(EngineRequest::Unreachable(_)) => return Ok(()),
            other => other?,
        };
        let running = running_members(reader)?;
        if let Some(older) = history.continued_instead(chosen, BackupScope::default(), &running) {
            self.notices.push(Notice::DataChoice(format!(
                "the chosen restore point was not recorded from the etcd that runs now, but from \
                 another etcd cluster, such as a restored copy or a restore that was undone; to \
                 restore the running etcd's own data, choose the backup {} instead",
                older.id()
            )));
        }
        Ok(())
    }

    /// Returns a revision above all revisions in the store. A restore by hand may have passed the `planned` revision.
    pub(crate) fn revision_above(&self, planned: u64) -> u64 {
        if self.highest_revision < planned {
            planned
        } else {
            raised_revision(self.highest_revision, Timestamp::UNIX_EPOCH)
        }
    }

    fn add_recording(&mut self, history: &BackupHistory<'_>, backup: &Backup) {
        let recorded = history.recorded(&backup.cluster);
        // A backup without a time would be older than any recording.
        let newer = recorded
            .newer_than(backup)
            .filter(|span| backup.has_time() || span.last_revision > backup.revision);
        self.recorded_revision = newer.map(|span| span.last_revision);
        self.notices.extend(newer.map(|span| Notice::NewerRecording(span.until)));
        for why in &recorded.unusable {
            self.notices.push(Notice::UnusableRecording(why.to_string()));
        }
    }
}
