//! [`Forecast`]: the world in which a run must end. All runbooks ask the same three questions:
//!
//! 1. Can all that the run stops start again? See `restart.rs`.
//! 2. Who else acts on the cluster? See `neighbours.rs`.
//! 3. What has changed since the backup? See `changes.rs`.
//!
//! A move and a recovery also compare the two sites; see `sites.rs`.
//!
//! Only a run that would fail or do harm is refused. A check without an answer becomes a risk, so
//! it never blocks a restore in a disaster, and needs no permission.

mod changes;
mod neighbours;
mod restart;
mod sites;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use hcp_etcd::backup::Backup;

pub(crate) use self::changes::replaces_machines;
pub(crate) use self::sites::compare_sites;
use crate::runbooks::data::decision::{Decision, EngineRequest, SideReader, refuse_each};
use crate::runbooks::data::location::Location;
use crate::runbooks::data::reason::{Reason, Refusal, Risk};

/// The workloads that a run stops on a side.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopScope {
    /// A recovery has no running control plane.
    Nothing,
    /// A restore stops etcd and the API servers, and starts them in the same place.
    EtcdAndServers,
    /// A move stops everything but etcd. Only its undo starts that again.
    ControlPlane,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Forecast {
    refusals: Vec<Refusal>,
    pub(crate) risks: Vec<Risk>,
    /// The nodes of Machines that the backup lacks, or shows as unhealthy.
    pub(crate) newer_nodes: BTreeSet<String>,
    /// The Nodes in the backup whose Machines are gone.
    pub(crate) orphaned_nodes: BTreeSet<String>,
}

/// Predicts the outcome of a run. With a backup, this downloads it.
pub(crate) fn forecast(
    reader: SideReader<'_>,
    scope: StopScope,
    backup: Option<&Arc<Backup>>,
) -> Decision<Forecast> {
    let mut found = Forecast::default();
    if scope != StopScope::Nothing {
        restart::check(reader, scope, &mut found)?;
        neighbours::check(reader, scope, &mut found)?;
    }
    if let Some(backup) = backup {
        changes::check(reader, scope, backup, &mut found)?;
    }
    Ok(found)
}

/// Refuses if a stop would fail or do harm.
pub(crate) fn allows_stop(reader: SideReader<'_>, scope: StopScope) -> Decision {
    forecast(reader, scope, None)?.verdict()
}

impl Forecast {
    /// Refuses if the run would fail or do harm.
    pub(crate) fn verdict(self) -> Decision {
        refuse_each(self.refusals)
    }

    /// Returns the answer, or notes that `what` was not checked.
    fn checked<T>(&mut self, what: &'static str, answer: Decision<T>) -> Decision<Option<T>> {
        match answer {
            Err(EngineRequest::Unreachable(failure)) => {
                self.risks.push(Risk::NotChecked { what, cause: failure.text });
                Ok(None)
            }
            other => other.map(Some),
        }
    }
}

/// Describes risks, the worst first.
pub(crate) fn warnings(risks: &[Risk], location: &Location) -> Vec<Reason> {
    let mut reasons: Vec<_> = risks.iter().map(|risk| risk.describe(location)).collect();
    reasons.sort_by_key(|reason| Risk::IDS.iter().position(|id| *id == reason.id));
    reasons
}

pub(crate) fn write_warnings(f: &mut fmt::Formatter<'_>, warnings: &[Reason]) -> fmt::Result {
    warnings.iter().try_for_each(|warning| {
        f.write_str("warning: ")?;
        fmt::Display::fmt(warning, f)?;
        writeln!(f)
    })
}
