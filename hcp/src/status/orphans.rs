//! [`Orphans`]: node pools whose cluster was not found.

use std::sync::Arc;

use hcp_core::api::NodePool;
use hcp_core::jiff::Timestamp;
use kube::api::ObjectMeta;

use super::StatusNotice;
use super::problem::{Problem, Scope};
use super::work::{Activity, Work};
use crate::NextAction;
use crate::incidents::words::some_of;
use crate::incidents::{ObjectName, Reason};

/// The pools that name one unknown cluster. For a short time this is normal: a tool may apply a pool
/// before its cluster, and the two lists are never read at the same moment.
#[derive(Clone, Debug)]
pub(super) struct Orphans {
    cluster: String,
    pools: Vec<ObjectMeta>,
    wait: Work,
}

impl Orphans {
    pub(super) fn new(cluster: String, pools: &[Arc<NodePool>]) -> Self {
        let wait = Work::of_orphans(pools);
        Self { cluster, pools: pools.iter().map(|pool| pool.metadata.clone()).collect(), wait }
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
        if self.notice(now).is_some() {
            return None;
        }
        let deleted = self.pools.iter().find(|pool| pool.deletion_timestamp.is_some());
        let pool = deleted.or_else(|| self.pools.first())?;
        let object = ObjectName::new("NodePool", pool.namespace.as_ref()?, pool.name.as_ref()?);
        let (reason, detail) = if deleted.is_some() {
            let finalizers = some_of(pool.finalizers.iter().flatten());
            (Reason::SlowDeletion, format!("{object} is terminating; its finalizers: {finalizers}"))
        } else {
            let detail =
                "spec.clusterName is immutable, so create that cluster, or delete the pools";
            (Reason::InvalidObject, detail.to_owned())
        };
        let found = Problem::finding(Scope::Whole, format!("{}\n{detail}", self.describe()));
        Some(found.because(reason).at(object, NextAction::InspectObject).since(self.wait.since))
    }

    fn describe(&self) -> String {
        let pools = some_of(self.pools.iter().filter_map(|pool| pool.name.as_ref()));
        format!("node pools name the cluster {}, which is unknown: {pools}", self.cluster)
    }
}
