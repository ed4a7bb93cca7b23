//! [`Hindrance`]: what is broken besides etcd, and what a restore does about it.

use std::fmt;

use hcp_core::pause::Observed;
use kube::Client;

use crate::runbooks::RunbookError;
use crate::runbooks::workload::{Workload, ready_of};

/// A problem outside etcd. The plan reports it, and still allows the restore.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Hindrance {
    ClusterBlocked { condition: String },
    PoolBlocked { pool: String, condition: String },
    OperatorDown { deployment: String },
}

/// Returns the conditions at which the operators stop.
pub(super) fn of_conditions(observed: &Observed) -> Vec<Hindrance> {
    let cluster = observed
        .blocked_by()
        .map(|condition| Hindrance::ClusterBlocked { condition: condition.to_string() });
    let pools = observed.node_pools.iter().filter_map(|pool| {
        let condition = pool.blocked_by()?.to_string();
        Some(Hindrance::PoolBlocked { pool: pool.observed.object.name.clone(), condition })
    });
    cluster.into_iter().chain(pools).collect()
}

/// Returns the operators that cannot confirm a pause.
pub(super) async fn of_operators(
    client: &Client,
    namespace: &str,
) -> Result<Vec<Hindrance>, RunbookError> {
    // A restore needs no permission in the namespace of HyperShift.
    let shared = Workload::operator(client).get().await.ok().flatten();
    let own =
        Workload::new(client, namespace, "Deployment", "control-plane-operator").get().await?;
    let down = shared.into_iter().chain(own).filter(|operator| ready_of(operator) == 0);
    let names = down.map(|operator| {
        [operator.metadata.namespace, operator.metadata.name].map(Option::unwrap_or_default)
    });
    Ok(names.map(|name| Hindrance::OperatorDown { deployment: name.join("/") }).collect())
}

impl fmt::Display for Hindrance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ClusterBlocked { condition } => write!(
                f,
                "the operator does not update the cluster while {condition}\n  Step 1 does not wait for the node pools, and step 10 unpauses the control plane itself."
            ),
            Self::PoolBlocked { pool, condition } => write!(
                f,
                "the operator does not pause the machines of NodePool {pool} while {condition}\n  Step 1 does not wait for this pool."
            ),
            Self::OperatorDown { deployment } => {
                write!(
                    f,
                    "Deployment {deployment} has no ready pod\n  Step 1 waits for this operator, so repair it first."
                )
            }
        }
    }
}
