//! The pods of OVN in the hosted cluster.

use hcp_core::jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::workloads::is_ready;

pub(crate) const OVN_NAMESPACE: &str = "openshift-ovn-kubernetes";

#[derive(Clone, Debug, Default)]
pub(crate) struct Network {
    pub(crate) pods: Vec<NetworkPod>,
    /// `true` if a `DaemonSet` gives each node a pod.
    pub(crate) has_daemon_set: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NetworkPod {
    pub(crate) name: String,
    pub(crate) node: Option<String>,
    pub(crate) created: Option<Timestamp>,
    pub(crate) is_deleted: bool,
    pub(crate) is_ready: bool,
}

impl NetworkPod {
    pub(crate) fn read(pod: &Pod) -> Self {
        Self {
            name: pod.name_any(),
            node: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
            created: pod.creation_timestamp().map(|time| time.0),
            is_deleted: pod.metadata.deletion_timestamp.is_some(),
            is_ready: is_ready(pod),
        }
    }
}
