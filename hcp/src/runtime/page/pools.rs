//! Shows why node pools are stuck, among the problems at the top of a cluster's page.

use hcp_nodepool::diagnosis::{Diagnosis, State};

use crate::runtime::reason::{Reason, Severity};
use crate::runtime::status::{ClusterStatus, ProblemStatus};

/// Returns the status with one more problem for each pool that is stuck, or could not be checked.
pub(in crate::runtime) fn with_stuck_pools(status: &ClusterStatus) -> ClusterStatus {
    let mut shown = status.clone();
    shown
        .problems
        .extend(status.node_pools.iter().filter_map(|pool| problem(pool.diagnosis.as_ref()?)));
    shown.severity =
        shown.problems.iter().map(|problem| problem.severity).fold(status.severity, Ord::max);
    shown
}

fn problem(diagnosis: &Diagnosis) -> Option<ProblemStatus> {
    let severity = match diagnosis.state {
        State::Stuck => Severity::Warning,
        State::Unknown => Severity::Unknown,
        _ => return None,
    };
    let command = Some(format!("hcpctl pool status {}", diagnosis.pool));
    Some(ProblemStatus {
        reason: Reason::NodePool,
        severity,
        message: diagnosis.to_string(),
        command,
    })
}
