//! [`UnfinishedRun`]: the journal of a runbook. In its last step, a run has no pause that would show it.

use hcp_core::jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;
use serde_json::Value;

use super::problem::{Problem, ProblemKind, Scope};
use crate::incidents::Reason;
use crate::incidents::words::quote;

/// The Lease with the journal, in the control-plane namespace.
pub(crate) const JOURNAL_LEASE: &str = "hcp-runbook";
const RECORD: &str = "hcp/runbook";

#[derive(Clone)]
pub(crate) struct UnfinishedRun {
    /// The runbook and its step, as far as the journal's format shows them.
    summary: String,
    command: String,
    /// The process that has the lock, and the time at which the lock expires.
    holder: Option<(String, Timestamp)>,
}

impl UnfinishedRun {
    /// Returns `None` for a Lease without a journal.
    pub(crate) fn of(lease: &Lease, cluster: &str) -> Option<Self> {
        let record: Value = lease.annotations().get(RECORD)?.parse().unwrap_or_default();
        let (runbook, verb) = match record["runbook"].as_str() {
            Some("restore") => ("restore", "restore"),
            Some("move") => ("move", "move"),
            Some("recovery") => ("recovery", "recover"),
            _ => ("restore, move or recovery", "restore|move|recover"),
        };
        let (undo, flag) =
            if record["undo"] == true { ("the undo of ", " --undo") } else { ("", "") };
        let step = quote(record["step"].as_str().unwrap_or("unknown"));
        let holder = lease.spec.as_ref().and_then(|spec| {
            let duration = SignedDuration::from_secs(spec.lease_duration_seconds?.into());
            let expires = spec.renew_time.as_ref()?.0.checked_add(duration).ok()?;
            Some((quote(spec.holder_identity.as_ref()?), expires))
        });
        Some(Self {
            summary: format!(
                "{undo}a {runbook} is unfinished (step: {step}), and whole backups are refused meanwhile"
            ),
            command: format!("hcpctl {verb} {cluster}{flag}"),
            holder,
        })
    }

    /// Completes the problem of the run's pause, or adds a problem if the pause has ended.
    pub(super) fn add_to(&self, problems: &mut Vec<Problem>, now: Timestamp) {
        let Self { summary, command, holder } = self;
        let text = match holder {
            Some((holder, expires)) if *expires > now => {
                format!("{summary}; the process {holder} is working on it")
            }
            _ => format!(
                "{summary}; no process is working on it\nto resume, run `{command}` with the store and the contexts of that run"
            ),
        };
        if let Some(pause) = problems.iter_mut().find(|problem| problem.reason == Reason::Paused) {
            pause.text = format!("{}\n{text}", pause.text);
        } else {
            let found = Problem::finding(Scope::Whole, text).because(Reason::Paused);
            problems.push(Problem { kind: ProblemKind::UnfinishedRun, ..found });
        }
    }
}
