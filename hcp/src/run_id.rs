//! The name under which a runbook pauses a cluster.

/// The part of the name that comes before the id of the run.
pub(crate) const OWNER_PREFIX: &str = "hcp-";

/// Returns the id of the run if this owner of a pause is a runbook.
pub(crate) fn run_of(owner: &str) -> Option<&str> {
    let run = owner.strip_prefix(OWNER_PREFIX)?;
    (run.len() == 8 && run.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(run)
}
