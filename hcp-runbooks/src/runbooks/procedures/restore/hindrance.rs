//! [`Hindrance`]: what is broken besides etcd, and what a restore does about it.

use std::fmt;

use hcp_core::OPERATOR_NAMESPACE;
use serde::Serialize;

use super::table::{Step, WITH_SCRIPT};
use crate::runbooks::data::decision::{Decision, SideReader, if_answered};
use crate::runbooks::data::steps::number;
use crate::runbooks::data::view::object::Object as _;

/// A problem outside etcd. The plan reports it, and still allows the restore.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "id", rename_all = "kebab-case")]
pub(crate) enum Hindrance {
    ClusterBlocked { condition: String },
    PoolBlocked { pool: String, condition: String },
    OperatorDown { deployment: String },
}

/// Returns the conditions at which the operators stop, and the operators that cannot confirm a pause.
pub(crate) fn all(reader: SideReader<'_>) -> Decision<Vec<Hindrance>> {
    let blocked = reader.reconciliation()?.blocked_by.clone();
    let mut found =
        Vec::from_iter(blocked.map(|condition| Hindrance::ClusterBlocked { condition }));
    found.extend(reader.roots()?.pools.iter().filter_map(|pool| {
        Some(Hindrance::PoolBlocked {
            pool: pool.id().name.clone(),
            condition: pool.blocked_by.clone()?,
        })
    }));
    // A restore needs no permission in the namespace of HyperShift.
    if if_answered(reader.operator_is_down())? == Some(&true) {
        found
            .push(Hindrance::OperatorDown { deployment: format!("{OPERATOR_NAMESPACE}/operator") });
    }
    if let Some(own) =
        reader.workloads()?.deployment("control-plane-operator").filter(|own| own.ready == 0)
    {
        found.push(Hindrance::OperatorDown {
            deployment: format!("{}/{}", reader.location().namespace, own.name),
        });
    }
    Ok(found)
}

impl fmt::Display for Hindrance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pause = number(WITH_SCRIPT, &Step::Pause);
        let unpause = number(WITH_SCRIPT, &Step::Unpause);
        match self {
            Self::ClusterBlocked { condition } => write!(
                f,
                "the HyperShift operator does not reconcile the cluster while {condition}\n  This \
                 does not block the restore: step {pause} does not wait for the NodePools to be \
                 paused, and step {unpause} unpauses the control plane without the operator."
            ),
            Self::PoolBlocked { pool, condition } => write!(
                f,
                "the HyperShift operator does not pause the machines of NodePool {pool} while \
                 {condition}\n  This does not block the restore: step {pause} does not wait for \
                 this pool to be paused."
            ),
            Self::OperatorDown { deployment } => {
                write!(
                    f,
                    "Deployment {deployment} has no ready pod\n  Step {pause} waits for this operator, so repair it first."
                )
            }
        }
    }
}
