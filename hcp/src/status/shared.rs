//! [`SharedProblem`]: one cause in several clusters.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{ClusterStatus, FleetStatus, ProblemStatus};

/// The problems of several clusters that have the same root, such as a dead node.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedProblem {
    /// The [`ProblemStatus::shared_cause`] of all these problems.
    pub cause: String,
    /// The clusters, the worst first.
    pub clusters: Vec<String>,
    /// The problem of the first cluster.
    pub worst: ProblemStatus,
}

/// Returns the causes of at least two clusters.
pub(super) fn among(clusters: &[ClusterStatus]) -> Vec<SharedProblem> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for ClusterStatus { cluster, problems, .. } in clusters {
        for problem in problems {
            if let Some(cause) = &problem.shared_cause {
                groups.entry(cause).or_default().push((cluster, problem));
            }
        }
    }
    let shared = groups.into_iter().filter_map(|(cause, mut group)| {
        group.dedup_by_key(|(cluster, _)| *cluster);
        group.sort_by_key(|(cluster, problem)| (Reverse(problem.severity), *cluster));
        let [(_, worst), _, ..] = group[..] else { return None };
        let clusters = group.into_iter().map(|(cluster, _)| cluster.clone()).collect();
        Some(SharedProblem { cause: cause.clone(), clusters, worst: worst.clone() })
    });
    let mut shared: Vec<_> = shared.collect();
    shared.sort_by_key(|found| Reverse((found.worst.severity, found.clusters.len())));
    shared
}

impl FleetStatus {
    /// Returns `true` if one of [`shared`](Self::shared) stands for this problem of a cluster.
    pub(crate) fn is_shared(&self, problem: &ProblemStatus) -> bool {
        self.shared.iter().any(|shared| Some(&shared.cause) == problem.shared_cause.as_ref())
    }

    /// Returns one line for each notice, with all clusters that have it.
    pub(crate) fn notice_lines(&self) -> Vec<String> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for ClusterStatus { cluster, notices, .. } in &self.clusters {
            for notice in notices {
                groups.entry(notice).or_default().push(cluster);
            }
        }
        let some_of = crate::incidents::words::some_of;
        let of_clusters = groups.iter().map(|(notice, of)| format!("{}: {notice}", some_of(of)));
        self.notices.iter().map(ToString::to_string).chain(of_clusters).collect()
    }
}
