//! The nodes of a management cluster, and what pods and volumes demand of them.

pub(crate) use hcp_core::internal::placement::{Demands, ManagementNode, NodeState};
pub(crate) use hcp_core::internal::quota::Overdraft;
pub(crate) use hcp_etcd::internal::scheduling::{MemberVolume, unschedulable};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

/// A pod of any namespace that the scheduler has found no room for.
#[derive(Clone, Debug)]
pub(crate) struct WaitingPod {
    pub(crate) name: String,
    pub(crate) priority: i32,
}

impl WaitingPod {
    pub(crate) fn read(pod: &Pod) -> Option<Self> {
        let verdict = unschedulable(pod)?;
        (verdict.contains("Insufficient ") || verdict.contains("Too many pods")).then(|| Self {
            name: format!("{}/{}", pod.namespace().unwrap_or_default(), pod.name_any()),
            priority: priority(pod),
        })
    }
}

pub(super) fn priority(pod: &Pod) -> i32 {
    pod.spec.as_ref().and_then(|spec| spec.priority).unwrap_or(0)
}
