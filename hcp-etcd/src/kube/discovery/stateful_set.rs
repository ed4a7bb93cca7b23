//! The etcd of a `StatefulSet` that `HyperShift` has not made.

use k8s_openapi::api::apps::v1::StatefulSet;
use kube::{Api, Client as KubeClient, ResourceExt};

use crate::Secret;
use crate::kube::layout::Layout;
use crate::kube::pod::Names;
use crate::kube::{Access, Certificates, RepairObstacle};

use super::{HostedEtcd, KubeError, answer};

/// The place of an etcd that runs as a `StatefulSet`. The names of its members, claims and Service
/// are read from the `StatefulSet`.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct StatefulSetConfig {
    /// The namespace.
    pub namespace: String,
    /// The name of the `StatefulSet`.
    pub name: String,
    /// The container with etcd. `None` means the only container, or else the one called `etcd`.
    pub container: Option<String>,
    /// The certificates of a client.
    pub certificates: Certificates,
    /// The name and the password of a user of etcd, if clients must log in.
    pub user: Option<(String, Secret)>,
}

impl StatefulSetConfig {
    /// Creates the configuration for the `StatefulSet` with this name.
    #[must_use]
    pub fn new(
        namespace: impl Into<String>,
        name: impl Into<String>,
        certificates: Certificates,
    ) -> Self {
        Self {
            namespace: namespace.into(),
            name: name.into(),
            container: None,
            certificates,
            user: None,
        }
    }
}

impl HostedEtcd {
    /// Finds the etcd of any `StatefulSet` whose members have the names of their pods, and use TLS.
    ///
    /// Its executor leaves all members alone while there are
    /// [`repair_obstacles`](Self::repair_obstacles). The logbook is the Lease `hcp-etcd-NAME`, or
    /// `hcp-etcd` for a `StatefulSet` called `etcd`. Repairs also need `get` for `services`.
    ///
    /// If the template has the state `new` or ordered pods, as with Kamaji and vcluster, a repair
    /// creates the new member's first pod and its claim itself. It never edits the `StatefulSet`.
    /// Call `repair_obstacles` first to learn of a missing [permission](RepairObstacle::Permission)
    /// for that. The executor only notices it at the step that needs it, and can resume there.
    ///
    /// ```no_run
    /// use hcp_etcd::kube::{Certificates, HostedEtcd, StatefulSetConfig};
    /// use hcp_etcd::tokio_util::sync::CancellationToken;
    ///
    /// # async fn example(client: kube::Client) -> Result<(), Box<dyn std::error::Error>> {
    /// let certificates = Certificates::Secret { client: "kv-client".into(), ca: None };
    /// let config = StatefulSetConfig::new("db", "kv", certificates);
    /// let etcd = HostedEtcd::of_stateful_set(&client, &config).await?;
    /// println!("{}", etcd.executor("snapshots")?.run(&CancellationToken::new(), |_| {}).await?);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`KubeError`] with the object that is missing, or whose settings cannot be read.
    pub async fn of_stateful_set(
        client: &KubeClient,
        config: &StatefulSetConfig,
    ) -> Result<Self, KubeError> {
        let StatefulSetConfig { namespace, name, container, certificates, user } = config;
        let object = format!("StatefulSet {namespace}/{name}");
        let sets: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
        let set = answer(format!("get {object}"), sets.get(name)).await?;
        let unsuitable = |problem| KubeError::Unsuitable { object: object.clone(), problem };
        let layout = Layout::of(&set, container.as_deref()).map_err(unsuitable)?;
        let topology = layout.topology().map_err(unsuitable)?;
        let names = Names {
            set: name.clone(),
            container: layout.container.name.clone(),
            claim: layout.claim().map(ResourceExt::name_any).unwrap_or_default(),
            is_hosted: false,
        };
        let (version, tls) = certificates.read(client, namespace).await?;
        Ok(Self {
            kube: client.clone(),
            namespace: namespace.clone(),
            topology: topology.with_name(format!("{namespace}/{name}")),
            access: Access::Auto,
            names,
            quota: layout.quota(),
            certificates: Some(certificates.clone()),
            tls,
            user: user.clone(),
            version,
        })
    }

    /// Returns a copy with the members that the `StatefulSet` declares now, if they can be read.
    #[cfg(all(feature = "backup", feature = "metrics"))]
    pub(crate) async fn rescaled(&self) -> Self {
        let sets: Api<StatefulSet> = Api::namespaced(self.kube.clone(), &self.namespace);
        let set = answer("get the StatefulSet", sets.get(&self.names.set)).await.ok();
        let declared =
            set.and_then(|set| Layout::of(&set, Some(&self.names.container)).ok()?.topology().ok());
        let topology =
            declared.map_or_else(|| self.topology.clone(), |it| it.with_name(self.topology.name()));
        Self { topology, ..self.clone() }
    }

    /// Returns the reasons why the members cannot be repaired. A hosted cluster has none.
    ///
    /// # Errors
    /// [`KubeError`] if the `StatefulSet` or its Service cannot be read.
    pub async fn repair_obstacles(&self) -> Result<Vec<RepairObstacle>, KubeError> {
        let members = self.members();
        let obstacles = members.obstacles().await?;
        if obstacles.is_empty() { members.missing_permissions().await } else { Ok(obstacles) }
    }
}
