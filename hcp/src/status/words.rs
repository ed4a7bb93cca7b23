//! Short texts for people.

use hcp_core::upgrade::rollout::RolloutState;
use hcp_etcd::backup::Backup;

pub(crate) use crate::incidents::words::{age, size};

/// Stands for the time of a backup that was imported without one.
pub(crate) const UNKNOWN_AGE: &str = "of unknown age";

pub(crate) fn backup_time(backup: &Backup) -> String {
    if backup.has_time() { format!("{:.0}", backup.time) } else { UNKNOWN_AGE.to_owned() }
}

/// Returns a value, or a dash if it is unknown.
pub(crate) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Returns the state of a rollout without its reason.
pub(crate) fn rollout_word(state: &RolloutState) -> String {
    match state {
        RolloutState::Refused(_) => "refused".to_owned(),
        RolloutState::Failed(_) => "failed".to_owned(),
        RolloutState::Unhealthy(_) => "unhealthy".to_owned(),
        RolloutState::Stuck(_) => "stuck".to_owned(),
        state => state.to_string(),
    }
}

pub(crate) const fn contents(backup: &Backup) -> &'static str {
    match (backup.has_attachment(), backup.unsaved_keys.is_empty()) {
        (true, true) => "whole cluster",
        (false, true) => "etcd",
        (_, false) => "lacks a key",
    }
}
