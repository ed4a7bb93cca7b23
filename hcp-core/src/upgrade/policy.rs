//! The settings of an upgrade check.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::rollout::RolloutPolicy;
use super::{Cluster, Release, UpdateGraph, written};

/// The settings of a check. By default, no risk is accepted, there are no releases on the way and no graphs,
/// and `keeps_supported_skew` is `false`.
///
/// ```
/// let mut policy = hcp_core::upgrade::UpgradePolicy::default();
/// policy.accepted.insert("patch-downgrade".to_owned());
/// ```
///
/// In a custom resource, the fields are in camel case, and a release is `VERSION=IMAGE`. The graphs
/// are too large for it, and are left out. `keepsSupportedSkew` is `true` there unless it is given.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(description = "The accepted risks and the deadlines of an upgrade.")]
#[non_exhaustive]
pub struct UpgradePolicy {
    /// The releases that the steps may use on the way. Without a graph, an upgrade over several minor versions needs one of each.
    #[serde(default, serialize_with = "written::write_releases")]
    #[serde(deserialize_with = "written::read_releases")]
    #[schemars(schema_with = "written::releases_schema")]
    pub via: Vec<Release>,
    /// The ids of rules whose risk you accept, such as `patch-downgrade`. Their refusals become warnings.
    ///
    /// Rules that the operator enforces ([`Source::HyperShift`](super::Source::HyperShift)) cannot be accepted. An unknown id is refused.
    #[serde(default)]
    pub accepted: BTreeSet<String>,
    /// The time after which a rollout counts as stuck.
    #[serde(default)]
    pub rollout: RolloutPolicy,
    /// The update graphs, one for each architecture. They give the releases on the way, and their risks.
    #[serde(skip)]
    pub graphs: Vec<UpdateGraph>,
    /// The names of the published risks that you accept. Their refusals become warnings.
    #[serde(default)]
    pub accepted_risks: BTreeSet<String>,
    /// `true` if the steps must keep the skew that the operator supports. Some operators allow less than Kubernetes does.
    #[serde(default = "yes")]
    pub keeps_supported_skew: bool,
}

impl UpgradePolicy {
    pub(super) fn graph_for(&self, cluster: &Cluster<'_>) -> Option<&UpdateGraph> {
        self.graphs.iter().find(|graph| graph.architecture() == cluster.architecture())
    }
}

/// A custom resource that names one setting must not turn this safeguard off.
const fn yes() -> bool {
    true
}
