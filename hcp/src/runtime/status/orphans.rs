//! [`Orphans`]: node pools whose cluster was not found.

use std::sync::Arc;

use hcp_core::api::NodePool;
use hcp_core::jiff::Timestamp;

use super::StatusNotice;
use super::problem::{Problem, Scope};
use super::work::{Activity, Work};
use crate::incidents::Reason;

/// The pools that name one unknown cluster. For a short time this is normal: a tool may apply a pool
/// before its cluster, and the two lists are never read at the same moment.
#[derive(Clone, Debug)]
pub(super) struct Orphans {
    cluster: String,
    wait: Work,
}

impl Orphans {
    pub(super) fn new(cluster: String, pools: &[Arc<NodePool>]) -> Self {
        Self { cluster, wait: Work::of_orphans(pools) }
    }

    /// Returns `Some` while the wait is within its deadline.
    pub(super) fn notice(&self, now: Timestamp) -> Option<StatusNotice> {
        self.wait.is_timely(Activity::AwaitingCluster, now).then(|| {
            let text = format!("{}; {}", self.describe(), self.wait.describe(now));
            StatusNotice::new("progress", &text)
        })
    }

    /// Returns `Some` unless there is a notice.
    pub(super) fn problem(&self, now: Timestamp) -> Option<Problem> {
        self.notice(now).is_none().then(|| {
            let text = format!("{}; correct spec.clusterName", self.describe());
            Problem::finding(Scope::Whole, text)
                .because(Reason::InvalidObject)
                .since(self.wait.since)
        })
    }

    fn describe(&self) -> String {
        format!("node pools name the cluster {}, which is unknown", self.cluster)
    }
}
