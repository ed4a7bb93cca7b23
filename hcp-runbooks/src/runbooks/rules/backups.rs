//! Asks the history of the store, as each restore of etcd does, and words its answers.

use std::collections::BTreeSet;

use hcp_core::jiff::Timestamp;
use hcp_etcd::ClusterId;
use hcp_etcd::backup::{Backup, BackupError, DataWarning, Flaw, Moment, RestoreRefusal};
use hcp_etcd::internal::data_path::{BackupHistory, BackupScope, Latest};
use hcp_etcd::internal::raised_revision;

use super::notice::Notice;
use crate::runbooks::data::decision::{Decision, EngineRequest, SideReader, if_answered, refuse};
use crate::runbooks::data::effect::joined;
use crate::runbooks::data::location::Side;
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
fn running_members(reader: SideReader<'_>) -> Decision<Vec<(ClusterId, u64)>> {
    let running = reader.etcd()?.members.iter().filter_map(|member| member.status.as_ref().ok());
    Ok(running.map(|status| (status.cluster_id, status.revision)).collect())
}

/// Returns the backups that count for a restore in place, or for a recovery on the destination.
pub(crate) fn scope(reader: SideReader<'_>) -> Decision<BackupScope<'_>> {
    if reader.side == Side::Destination {
        let whole = reader.backups()?.iter().filter(|backup| backup.has_attachment());
        let ids: BTreeSet<_> = whole.filter_map(|backup| backup.openshift_id.as_deref()).collect();
        if ids.len() > 1 {
            return refuse(Refusal::SeveralClusters { ids: joined(ids) });
        }
        return Ok(BackupScope { openshift_id: ids.first().copied(), needs_attachment: true });
    }
    let openshift_id = reader.cluster()?.and_then(|cluster| cluster.openshift_id.as_deref());
    Ok(BackupScope { openshift_id, needs_attachment: false })
}

/// Returns `true` if the default data are a fold. A plan names a doubt together with its other obstacles.
pub(crate) fn default_needs_fold(reader: SideReader<'_>) -> Decision<bool> {
    let scope = scope(reader)?;
    let history = if_answered(history(reader))?;
    Ok(history.is_some_and(|history| matches!(history.latest(scope), Ok(Some(Latest::Fold(_))))))
}

/// Returns the backup for a caller who names none, if the default has needed no fold.
pub(crate) fn default_backup(reader: SideReader<'_>) -> Decision<Option<Backup>> {
    match history(reader)?.latest(scope(reader)?) {
        // The first change may have been recorded since that check.
        Ok(Some(Latest::Backup(backup) | Latest::Fold(backup))) => {
            check_newest(reader, backup).map(|()| Some(backup.clone()))
        }
        Ok(None) => Ok(None),
        Err(doubt) => refuse(refusal_for(doubt)),
    }
}

fn refusal_for(doubt: BackupError) -> Refusal {
    match doubt {
        BackupError::NewestInDoubt(entry) => match entry.flaw {
            Flaw::NewerFormat { .. } => Refusal::NewerManifest { manifest: entry.manifest },
            _ => Refusal::NewestInDoubt { entry: entry.to_string() },
        },
        BackupError::DataLost(loss) => Refusal::NewestBackupLacksData {
            cause: format!("{loss}; this is expected if an undo has gone back to older data"),
        },
        BackupError::MassDeletion(deletion) => {
            Refusal::NewestBackupLacksData { cause: deletion.to_string() }
        }
        BackupError::Refused(cause)
            if matches!(
                *cause,
                RestoreRefusal::TwoBranches { .. }
                    | RestoreRefusal::RestoreOutlived { .. }
                    | RestoreRefusal::BranchUnknown { .. }
            ) =>
        {
            Refusal::BranchInDoubt { cause: cause.to_string() }
        }
        other => Refusal::NewestDataInDoubt { cause: other.to_string() },
    }
}

/// Refuses the newest data of the store if an import has later writes, or if etcd has left their branch.
fn check_newest(reader: SideReader<'_>, chosen: &Backup) -> Decision {
    let history = history(reader)?;
    if let Some(import) = history.later_import(chosen) {
        let cause = format!("the imported backup {} has later writes: {import}", import.id());
        return refuse(Refusal::NewestDataInDoubt { cause });
    }
    if reader.side == Side::Destination {
        return Ok(());
    }
    match history.continued_instead(chosen, scope(reader)?, &running_members(reader)?) {
        Some(older) => refuse(Refusal::NewestBackupUndone {
            older: older.to_string(),
            newest: chosen.to_string(),
        }),
        None => Ok(()),
    }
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
        if matches!(request, DataRequest::At { moment: Moment::Latest | Moment::LastGood, .. }) {
            check_newest(reader, chosen)?;
        }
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
