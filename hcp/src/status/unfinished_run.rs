//! [`UnfinishedRun`]: the journal of a runbook. In its last step, a run has no pause that would show it.

use hcp_core::ShellCommand;
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_runbooks::internal::journal::Position;
use k8s_openapi::api::coordination::v1::Lease;

use super::problem::{Problem, ProblemKind, Scope};
use crate::incidents::Reason;
use crate::incidents::words::quote;

#[derive(Clone)]
pub(crate) struct UnfinishedRun {
    /// The runbook and its step, as far as the journal's format shows them.
    summary: String,
    remedy: String,
    /// The process that has the lock, and the time at which the lock expires.
    holder: Option<(String, Timestamp)>,
}

impl UnfinishedRun {
    /// Returns `None` for a Lease without a journal.
    pub(crate) fn of(lease: &Lease, cluster: &str) -> Option<Self> {
        let Position { runbook, step, is_undo, .. } = Position::of(lease)?;
        let (undo, flag) = if is_undo { ("the undo of ", "--undo") } else { ("", "") };
        let start = |verb| ShellCommand::new("hcpctl").arg(verb).arg(cluster);
        let command = match runbook.as_deref() {
            Some("restore") => Some(start("restore")),
            Some("move") => Some(start("move").arg("--to-context").placeholder("CONTEXT")),
            Some("recovery") => Some(start("recover").arg("--source-is-off")),
            _ => None,
        };
        let remedy = command.map_or_else(
            || {
                format!(
                    "repeat the interrupted command, with the version of hcpctl that ran it last; \
                     this version cannot tell which command that was, because it does not \
                     recognize the saved progress in the annotation hcp/runbook of the Lease {}/{}",
                    quote(lease.metadata.namespace.as_deref().unwrap_or_default()),
                    quote(lease.metadata.name.as_deref().unwrap_or_default())
                )
            },
            |command| {
                format!(
                    "repeat `{}` with the other flags of the interrupted command",
                    command.words(flag)
                )
            },
        );
        let runbook = quote(runbook.as_deref().unwrap_or("restore, move or recovery"));
        let step = quote(step.as_deref().unwrap_or("unknown"));
        let holder = lease.spec.as_ref().and_then(|spec| {
            let duration = SignedDuration::from_secs(spec.lease_duration_seconds?.into());
            let expires = spec.renew_time.as_ref()?.0.checked_add(duration).ok()?;
            Some((quote(spec.holder_identity.as_ref()?), expires))
        });
        Some(Self {
            summary: format!(
                "{undo}a {runbook} is unfinished (step: {step}), and whole backups are refused \
                 until it ends (a whole backup is etcd plus the cluster's objects and keys)"
            ),
            remedy,
            holder,
        })
    }

    /// Completes the problem of the run's pause, or adds a problem if the pause has ended.
    pub(super) fn add_to(&self, problems: &mut Vec<Problem>, now: Timestamp) {
        let Self { summary, remedy, holder } = self;
        let text = match holder {
            Some((holder, expires)) if *expires > now => {
                format!("{summary}; the process {holder} is working on it")
            }
            _ => format!("{summary}; no process is working on it\nto resume, {remedy}"),
        };
        if let Some(pause) = problems.iter_mut().find(|problem| problem.reason == Reason::Paused) {
            pause.text = format!("{}\n{text}", pause.text);
        } else {
            let found = Problem::finding(Scope::Whole, text).because(Reason::Paused);
            problems.push(Problem { kind: ProblemKind::UnfinishedRun, ..found });
        }
    }
}
