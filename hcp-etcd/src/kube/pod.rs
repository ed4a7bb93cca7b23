//! Reads the state of etcd from its pod.

use std::sync::Arc;

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};

use super::environment::Sources;

/// The name of the `StatefulSet` that `HyperShift` makes, and of the container in its pods.
pub(super) const ETCD: &str = "etcd";

/// The names of the objects that hold the members.
#[derive(Debug, Clone)]
pub(super) struct Names {
    pub(super) set: String,
    pub(super) container: String,
    /// The template of the claim with the data. Empty if there is none, which forbids repairs.
    pub(super) claim: String,
    /// `true` if `HyperShift` runs the members.
    pub(super) is_hosted: bool,
    /// The objects with the variables of etcd, as they were when the members were found.
    pub(super) sources: Arc<Sources>,
}

impl Names {
    pub(super) fn hosted() -> Self {
        let claim = "data".to_owned();
        Self {
            set: ETCD.to_owned(),
            container: ETCD.to_owned(),
            claim,
            is_hosted: true,
            sources: Arc::default(),
        }
    }
}

pub(super) fn etcd_status<'a>(pod: &'a Pod, container: &str) -> Option<&'a ContainerStatus> {
    let statuses = pod.status.as_ref()?.container_statuses.as_ref()?;
    statuses.iter().find(|status| status.name == container)
}

/// Returns `true` if the kubelet gets answers from the member. After its node has died, a pod counts as ready for another
/// minute.
pub(super) fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}
