//! The place of a run's journal, and the fields that all its formats have.

mod migrate;

use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;

pub(crate) use self::migrate::migrate;

/// The name of the Lease with the journal, in the control-plane namespace.
pub const JOURNAL_LEASE: &str = "hcp-runbook";
/// The annotation with the record.
pub(crate) const RECORD: &str = "hcp/runbook";

/// The position of an unfinished run. A damaged record has no runbook and no step.
#[derive(Debug)]
#[non_exhaustive]
pub struct Position {
    /// `restore`, `move` or `recovery`. A later version can have more runbooks.
    pub runbook: Option<String>,
    /// The step that comes next.
    pub step: Option<String>,
    /// `true` if the run is being undone.
    pub is_undo: bool,
}

impl Position {
    /// Returns `None` for a Lease without a journal.
    pub fn of(lease: &Lease) -> Option<Self> {
        let record =
            lease.annotations().get(RECORD)?.parse().ok().and_then(migrate).unwrap_or_default();
        let text = |field: &str| record[field].as_str().map(str::to_owned);
        Some(Self { runbook: text("runbook"), step: text("step"), is_undo: record["undo"] == true })
    }
}
