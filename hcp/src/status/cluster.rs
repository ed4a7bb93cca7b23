//! [`Cluster`]: the names of a hosted cluster.

use hcp_core::api::{EtcdManagementType, HostedCluster, NodePool};
use hcp_core::control_plane_namespace;
use kube::{Resource, ResourceExt as _};

/// A hosted cluster, as its tasks need it.
#[derive(Clone)]
pub(crate) struct Cluster {
    /// The namespace and the name, such as `clusters/prod`.
    pub(crate) id: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) uid: String,
    pub(crate) openshift_id: Option<String>,
    /// The namespace of the control plane. It is empty if the names are too long for one.
    pub(crate) control_plane: String,
    /// `false` if somebody else runs etcd.
    pub(crate) has_etcd: bool,
}

impl Cluster {
    pub(crate) fn of(object: &HostedCluster) -> Self {
        let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
        let control_plane = control_plane_namespace(&namespace, &name).unwrap_or_default();
        let is_managed = object
            .spec
            .etcd
            .as_ref()
            .is_none_or(|etcd| etcd.management_type != EtcdManagementType::Unmanaged);
        Self {
            id: id(object),
            namespace,
            name,
            uid: object.uid().unwrap_or_default(),
            openshift_id: object.spec.cluster_id.clone(),
            has_etcd: is_managed && !control_plane.is_empty(),
            control_plane,
        }
    }
}

/// Returns the namespace and the name, such as `clusters/prod`.
pub(crate) fn id(object: &impl Resource) -> String {
    format!("{}/{}", object.namespace().unwrap_or_default(), object.name_any())
}

/// Returns the [`id`] of a pool's cluster.
pub(crate) fn cluster_of(pool: &NodePool) -> String {
    let namespace = pool.metadata.namespace.as_deref().unwrap_or_default();
    format!("{namespace}/{}", pool.spec.cluster_name)
}
