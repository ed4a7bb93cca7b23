//! Reads the state of etcd from its pod.

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};

/// The name of the `StatefulSet` that `HyperShift` makes, and of the container in its pods.
pub(super) const ETCD: &str = "etcd";

pub(super) fn etcd_status(pod: &Pod) -> Option<&ContainerStatus> {
    let statuses = pod.status.as_ref()?.container_statuses.as_ref()?;
    statuses.iter().find(|status| status.name == ETCD)
}

/// Returns `true` if the kubelet gets answers from the member. After its node has died, a pod counts as ready for another
/// minute.
pub(super) fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}
