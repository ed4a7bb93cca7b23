//! Decides when the monitor of a protector may forget a lost history without a person. Pure.

use jiff::Timestamp;

use crate::backup::history::rollback::ObservedRollback;
use crate::backup::{Backup, Recording};
use crate::diagnosis::{Diagnosis, LostHistory};
use crate::snapshot::is_restored;

/// Returns `true` if the cluster that answers comes from a deliberate restore.
pub(super) fn follows_restore(diagnosis: &Diagnosis) -> bool {
    diagnosis.high_water.zip(diagnosis.position).is_some_and(|(was, is)| {
        is_restored((was.cluster_id, was.position.revision), (is.cluster_id, is.position.revision))
    })
}

/// Returns `true` if a probe after the backup has found its cluster, with at least its revision.
pub(super) fn serves(diagnosis: &Diagnosis, backup: &Backup) -> bool {
    diagnosis.at > backup.time
        && diagnosis.position.is_some_and(|now| {
            now.cluster_id == backup.cluster_id && now.position.revision >= backup.revision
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
        // The store knows nothing about missing members.
        let is_about_data = matches!(
            diagnosis.lost_history,
            Some(LostHistory::WentBack { .. } | LostHistory::OtherCluster { .. })
        );
        serves(diagnosis, newest) && std::mem::take(&mut self.was_open) && is_about_data
    }
}

/// Remembers how far the store had come before the monitor saw etcd go back.
#[derive(Default)]
pub(super) struct RollbackWatch {
    /// The time of the last probe without a lost history.
    calm: Option<Timestamp>,
    seen: Option<Timestamp>,
    stored: u64,
}

impl RollbackWatch {
    /// Returns the fall, if the monitor reports one now.
    pub(super) fn observe(
        &mut self,
        diagnosis: &Diagnosis,
        newest: Option<&Backup>,
        recording: &Recording,
    ) -> Option<ObservedRollback> {
        // A probe without a quorum reports no lost history, but keeps the mark.
        let has_fallen = diagnosis.high_water.is_some_and(|mark| mark.fell_to.is_some());
        if diagnosis.lost_history.is_none() && !has_fallen {
            self.calm = Some(diagnosis.at);
            self.seen = None;
        }
        let after = self.calm?;
        self.note_store(after, newest, recording);
        let Some(LostHistory::WentBack { was, is }) = diagnosis.lost_history else { return None };
        let seen = *self.seen.get_or_insert(diagnosis.at);
        Some(ObservedRollback { was, is, after, seen, stored: self.stored })
    }

    /// A later watch or backup may have the writes of the etcd that has gone back.
    fn note_store(&mut self, calm: Timestamp, newest: Option<&Backup>, recording: &Recording) {
        if recording.watched_since.is_some_and(|since| since < calm) {
            self.stored = recording.revision;
        }
        let is_newer =
            |backup: &&Backup| backup.time < calm && Some(backup.time) > recording.proved;
        if let Some(backup) = newest.filter(is_newer) {
            self.stored = backup.revision;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::History;
    use crate::health::{Observation, Position};
    use crate::{DiagnosisPolicy, diagnose};

    #[test]
    fn writes_that_are_recorded_after_a_rollback_are_no_evidence() {
        let text = include_str!("../../../../tests/data/one-member-lost.json");
        let mut seen: Observation = serde_json::from_str(text).unwrap();
        let at = |second| Timestamp::from_second(second).unwrap();
        let mut history = History::default();
        let mut watch = RollbackWatch::default();
        for (second, served, watched_since, revision, expected) in
            [(10, 100, 5, 80, None), (11, 90, 5, 90, Some(90)), (13, 150, 12, 150, Some(90))]
        {
            seen.at = at(second);
            for read in seen.members.iter_mut().filter_map(|member| member.read.as_mut().ok()) {
                read.position = Some(Position::new(served, 2));
            }
            let diagnosis = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at);
            history = diagnosis.history();
            let recording = Recording {
                revision,
                watched_since: Some(at(watched_since)),
                ..Recording::default()
            };
            assert_eq!(watch.observe(&diagnosis, None, &recording).map(|it| it.stored), expected);
        }
    }
}
