//! Short texts for people.

use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::rollout::RolloutState;
use hcp_etcd::backup::Backup;

/// Says how long ago something was, in the largest unit that fits.
pub(super) fn age(time: Timestamp, now: Timestamp) -> String {
    let minutes = now.duration_since(time).as_mins();
    match minutes {
        ..=0 => "now".to_owned(),
        1..=119 => format!("{minutes} min ago"),
        120..=2879 => format!("{} h ago", minutes / 60),
        _ => format!("{} days ago", minutes / 1440),
    }
}

/// Stands for the time of a backup that was imported without one.
pub(super) const UNKNOWN_AGE: &str = "of unknown age";

pub(super) fn backup_time(backup: &Backup) -> String {
    if backup.has_time() { format!("{:.0}", backup.time) } else { UNKNOWN_AGE.to_owned() }
}

pub(super) fn size(bytes: u64) -> String {
    match bytes {
        ..10_000_000 => format!("{} kB", bytes.div_ceil(1_000)),
        _ => format!("{} MB", bytes / 1_000_000),
    }
}

/// Returns a value, or a dash if it is unknown.
pub(super) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Returns the state of a rollout without its reason.
pub(super) fn rollout_word(state: &RolloutState) -> String {
    match state {
        RolloutState::Refused(_) => "refused".to_owned(),
        RolloutState::Failed(_) => "failed".to_owned(),
        RolloutState::Unhealthy(_) => "unhealthy".to_owned(),
        RolloutState::Stuck(_) => "stuck".to_owned(),
        state => state.to_string(),
    }
}

pub(super) const fn contents(backup: &Backup) -> &'static str {
    match (backup.has_attachment(), backup.unsaved_keys.is_empty()) {
        (true, true) => "whole cluster",
        (false, true) => "etcd",
        (_, false) => "lacks a key",
    }
}
