//! The name under which a runbook pauses a cluster.

/// The part of the name that comes before the id of the run.
pub(crate) const OWNER_PREFIX: &str = "hcp-";

/// Returns `true` if this owner of a pause is a restore, a move or a recovery. Only its `run` or `undo` should end that pause.
#[cfg(feature = "runbooks")]
#[must_use]
pub fn is_runbook(owner: &hcp_core::pause::PauseOwner) -> bool {
    run_of(owner.as_str()).is_some()
}

/// Returns the id of the run if this owner of a pause is a runbook.
pub fn run_of(owner: &str) -> Option<&str> {
    let run = owner.strip_prefix(OWNER_PREFIX)?;
    (run.len() == 8 && run.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(run)
}

/// The annotation with the run that has created an object.
pub const RUN: &str = hcp_core::RUN_ANNOTATION;
