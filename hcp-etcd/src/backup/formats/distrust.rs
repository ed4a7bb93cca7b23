//! The kinds of reasons why no member can be trusted for a backup.

pub(in crate::backup) const NOT_REACHED: &str = "this program cannot reach its members";
pub(in crate::backup) const NOT_COMPARED: &str = "its members could not be compared";
pub(in crate::backup) const NOT_ASKED: &str = "cannot be asked";
pub(in crate::backup) const NONE_HEALTHY: &str = "no member is healthy";

/// Returns `true` if this reason can pass by itself. `BackupError::Untrusted` cannot
/// get another field, so the beginning of the text decides.
pub(in crate::backup) fn can_pass(reason: &str) -> bool {
    [NOT_REACHED, NOT_COMPARED, NONE_HEALTHY].iter().any(|start| reason.starts_with(start))
}

/// Returns `true` if this reason says that credentials or addresses keep us out.
pub(in crate::backup) fn is_shut_out(reason: &str) -> bool {
    reason.lines().next().is_some_and(|line| line.contains(NOT_ASKED))
}
