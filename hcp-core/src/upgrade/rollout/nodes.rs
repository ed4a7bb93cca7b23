//! The nodes of a hosted cluster: their versions, and rollouts without any.

use super::{Phase, RolloutState};
use crate::api::{HostedCluster, NodePool};
use crate::conditions::names::hosted_cluster_conditions::{
    AVAILABLE, DEGRADED, IGNITION_ENDPOINT_AVAILABLE,
};
use crate::conditions::{ConditionStatus, has_status};
use crate::platform::PlatformType;
use crate::version::ReleaseVersion;
use crate::{OWN_REPLICAS, RUN_ANNOTATION};

/// OpenShift 4.17 contains Kubernetes 1.30, and so on.
const KUBERNETES_AHEAD: u16 = 13;

/// Returns `true` if the rollout of a hosted cluster only waits for nodes. Its control plane is complete and healthy.
///
/// The cluster version operator waits until operators such as `ingress` and `monitoring` are available, and their pods need nodes. For
/// [`cluster_rollout`](super::cluster_rollout), such a cluster is unhealthy or stuck.
///
/// `pools` are all node pools of the cluster.
#[must_use]
pub fn waits_for_nodes<'a>(
    state: &RolloutState,
    cluster: &HostedCluster,
    pools: impl IntoIterator<Item = &'a NodePool>,
) -> bool {
    let is = |kind, status| has_status(cluster.conditions(), kind, status);
    matches!(state.phase(), Some(Phase::DataPlaneRolling | Phase::Unhealthy))
        && has_no_nodes(cluster, pools)
        && is(AVAILABLE, ConditionStatus::True)
        && is(DEGRADED, ConditionStatus::False)
}

/// Returns `true` if HyperShift refuses a new pool only because its control plane does not run yet.
///
/// Each installation passes through this state. A pool that a move or a recovery has created is not new, because that pool has users.
#[must_use]
pub fn waits_for_control_plane(state: &RolloutState, pool: &NodePool) -> bool {
    let RolloutState::Refused(refusal) = state else { return false };
    let has_moved = pool.metadata.annotations.iter().any(|all| all.contains_key(RUN_ANNOTATION));
    let needs_control_plane = refusal.kind == IGNITION_ENDPOINT_AVAILABLE
        || refusal.kind == "AWSSecurityGroupAvailable"
        || refusal.message().contains("core ignition configs");
    pool.version().is_empty() && !has_moved && needs_control_plane
}

/// Returns `true` if no node pool has nodes, and none asks for nodes.
pub(in crate::upgrade) fn has_no_nodes<'a>(
    cluster: &HostedCluster,
    pools: impl IntoIterator<Item = &'a NodePool>,
) -> bool {
    // Karpenter creates nodes without a pool. On some platforms, other tools do.
    !cluster.spec.has_auto_node()
        && !matches!(cluster.spec.platform.kind, PlatformType::None | PlatformType::IbmCloud)
        && pools.into_iter().all(|pool| {
            let present = pool.status.as_ref().and_then(|status| status.replicas);
            // On the platform `None`, nodes join by themselves.
            pool.spec.platform.kind != PlatformType::None
                && !has_own_nodes(pool)
                && pool.spec.auto_scaling.is_none()
                && [pool.spec.replicas, present].into_iter().flatten().all(|count| count == 0)
        })
}

/// Returns `true` if `hcp-nodepool` creates nodes for the pool. The status from `HyperShift` says nothing about them.
pub(in crate::upgrade) fn has_own_nodes(pool: &NodePool) -> bool {
    let annotations = pool.metadata.annotations.as_ref();
    annotations.and_then(|all| all.get(OWN_REPLICAS)).is_some_and(|count| count != "0")
}

/// Returns the versions of the nodes of a pool, as far as the operator reports them.
///
/// `ocpVersion` can be outdated after an upgrade in place, so the kubelet decides. Only a prerelease can contain an older kubelet.
pub(in crate::upgrade) fn node_versions(pool: &NodePool) -> impl Iterator<Item = ReleaseVersion> {
    let nodes = pool.status.iter().flat_map(|it| &it.nodes_info).flat_map(|it| &it.node_versions);
    nodes.filter_map(|node| {
        let kubelet: u16 = node.kubelet_version.split('.').nth(1)?.parse().ok()?;
        let minor = kubelet.checked_sub(KUBERNETES_AHEAD)?;
        let told = node.ocp_version.parse::<ReleaseVersion>().ok();
        let told = told.filter(|told| {
            told.minor().number() == minor || told.is_prerelease() && told.minor().number() > minor
        });
        told.or_else(|| format!("4.{minor}.0").parse().ok())
    })
}
