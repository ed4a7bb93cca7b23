//! The settings of an upgrade check.

use std::collections::BTreeSet;

use super::rollout::RolloutPolicy;
use super::{Cluster, Release, UpdateGraph};

/// The settings of a check. The defaults are cautious.
///
/// ```
/// let mut policy = hcp_core::upgrade::UpgradePolicy::default();
/// policy.accepted.insert("patch-downgrade".to_owned());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct UpgradePolicy {
    /// The releases that the steps may use on the way. Without a graph, an upgrade over several minor versions needs one of each.
    pub via: Vec<Release>,
    /// The ids of rules whose risk you accept, such as `patch-downgrade`. Their refusals become warnings.
    ///
    /// Rules that the operator enforces ([`Source::HyperShift`](super::Source::HyperShift)) cannot be accepted. An unknown id is refused.
    pub accepted: BTreeSet<String>,
    /// The time after which a rollout counts as stuck.
    pub rollout: RolloutPolicy,
    /// The update graphs, one for each architecture. They give the releases on the way, and their risks.
    pub graphs: Vec<UpdateGraph>,
    /// The names of the published risks that you accept. Their refusals become warnings.
    pub accepted_risks: BTreeSet<String>,
    /// `true` if the steps must keep the skew that the operator supports. Some operators allow less than Kubernetes does.
    pub keeps_supported_skew: bool,
}

impl UpgradePolicy {
    pub(super) fn graph_for(&self, cluster: &Cluster<'_>) -> Option<&UpdateGraph> {
        self.graphs.iter().find(|graph| graph.architecture() == cluster.architecture())
    }
}
