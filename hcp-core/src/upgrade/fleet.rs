//! The hosted clusters of a management cluster.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube_core::Resource;
use serde_json::Value;

use super::rollout::loaded_architecture;
use crate::api::read::{ApiObject, ReadError, ReadRule};
use crate::api::{HostedCluster, NodePool};
use crate::facts::workload::Replicas;
use crate::operator::{OPERATOR_NAMESPACE, Operator, SUPPORTED_VERSIONS};
use crate::platform::Architecture;
use crate::version::ReleaseVersion;
use crate::{JsonPath, control_plane_namespace};

/// The hosted clusters of a management cluster, with their node pools and the HyperShift operator.
/// This is the input for upgrade checks.
///
/// Read a live management cluster with `read` (feature `kube`), or saved objects with `from_yaml`
/// (feature `yaml`). Then call [`Cluster::check_upgrade`] for each cluster.
///
/// ```
/// # #[cfg(feature = "yaml")] {
/// use hcp_core::upgrade::{Fleet, Release, UpgradePolicy};
///
/// # let now = "2026-03-01T12:00:00Z".parse()?;
/// # let text = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/preflight.yaml"));
/// let fleet = Fleet::from_yaml(text)?;
/// let image = "quay.io/openshift-release-dev/ocp-release:4.17.12-x86_64";
/// let target = Release::new("4.17.12", image)?;
/// let mut refused = Vec::new();
/// for cluster in fleet.clusters() {
///     if !cluster.check_upgrade(&target, &UpgradePolicy::default(), now).is_allowed() {
///         refused.push(cluster.name());
///     }
/// }
/// assert!(!refused.is_empty());
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Defaults
///
/// - The operator is expected in the namespace `hypershift`; otherwise set [`Self::operator`].
/// - [`Self::complete`] is `true` for a live cluster, and `false` for files and objects.
/// - A request to a live cluster has a timeout of 60 seconds.
/// - The default [`UpgradePolicy`](super::UpgradePolicy) accepts no risk, and has no update graph
///   and no intermediate releases.
#[derive(Debug)]
#[non_exhaustive]
pub struct Fleet {
    /// The HyperShift operator, as its `ConfigMap` [`SUPPORTED_VERSIONS`] describes it. If this is
    /// `None`, every upgrade is refused.
    ///
    /// Only a `ConfigMap` in the namespace [`OPERATOR_NAMESPACE`] is read. Set this field if your
    /// operator runs in another namespace.
    pub operator: Option<Operator>,
    /// `true` if the input has all node pools that exist.
    ///
    /// If this is `false`, the upgrade of a cluster without node pools is refused, because its node
    /// pools may only be missing from the input.
    pub complete: bool,
    /// The objects that could not be read. Each such object fails the upgrade check of a cluster in
    /// [`Self::clusters`].
    pub unreadable: Vec<ReadError>,
    /// The problem of the operator's `ConfigMap`.
    operator_error: Option<ReadError>,
    operator_is_down: bool,
    clusters: Vec<HostedCluster>,
    /// Sorted by namespace, cluster and name.
    pools: Vec<NodePool>,
    /// The number of members of etcd that are not ready, by the namespace of their control plane.
    etcd: BTreeMap<String, u64>,
}

/// The input has no `HostedCluster` that can be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the input has no readable HostedCluster{}", unreadable.first().map_or_else(String::new, |error| format!("; {error}")))]
#[non_exhaustive]
pub struct NoHostedCluster {
    /// The objects that could not be read.
    pub unreadable: Vec<ReadError>,
}

/// A hosted cluster with everything that a check of an upgrade needs.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Cluster<'a> {
    /// The hosted cluster, or the reason why it cannot be read.
    pub hosted_cluster: Result<&'a HostedCluster, &'a ReadError>,
    /// The node pools of the cluster.
    pub node_pools: Vec<&'a NodePool>,
    /// [`Fleet::operator`].
    pub operator: Option<Operator>,
    /// `true` if the Deployment of the operator was given, and has no ready pod.
    pub operator_is_down: bool,
    /// [`Fleet::complete`].
    pub complete: bool,
    /// The number of pods of the `StatefulSet` `etcd` that are not ready, or `None` if it was not given. No condition shows this.
    pub etcd_members_down: Option<u64>,
    /// Other unreadable objects that may belong to this cluster.
    pub unreadable: Vec<&'a ReadError>,
}

impl Fleet {
    /// Reads a fleet from YAML documents. These commands print the required objects:
    ///
    /// ```text
    /// oc get hostedclusters,nodepools -A -o yaml --show-managed-fields
    /// echo ---
    /// oc get configmap supported-versions -n hypershift -o yaml
    /// echo ---
    /// oc get statefulsets -A --field-selector metadata.name=etcd -o yaml
    /// ```
    ///
    /// An object that cannot be read fails only the check of its own cluster.
    ///
    /// # Errors
    ///
    /// Returns an error if the text has no readable `HostedCluster`.
    #[cfg(feature = "yaml")]
    pub fn from_yaml(text: &str) -> Result<Self, NoHostedCluster> {
        Self::from_input(&crate::input::Input::from_text(text))
    }

    /// Reads a fleet from files and directories. [`Self::from_yaml`] lists the required objects.
    ///
    /// # Errors
    ///
    /// Returns an error if the input has no readable `HostedCluster`.
    #[cfg(feature = "yaml")]
    pub fn from_input(input: &crate::input::Input) -> Result<Self, NoHostedCluster> {
        let is_needless = |error: &ReadError| {
            let name = error.finding.object.strip_prefix("ConfigMap ");
            error.finding.object.starts_with("Deployment")
                || name.is_some_and(|name| {
                    name.split_once('/') != Some((OPERATOR_NAMESPACE, SUPPORTED_VERSIONS))
                })
        };
        let objects =
            crate::api::read::from_input(input, &["ConfigMap", "Deployment", "StatefulSet"]);
        let objects = objects.filter(|read| !read.as_ref().is_err_and(is_needless));
        let fleet = Self::from_objects(objects.map(|read| read.map(|(object, _)| object)));
        if fleet.clusters.is_empty() {
            return Err(NoHostedCluster { unreadable: fleet.unreadable });
        }
        Ok(fleet)
    }

    /// Builds a fleet from Kubernetes objects that are already parsed, such as `HostedCluster`s and
    /// `NodePool`s.
    ///
    /// The fleet uses hosted clusters, node pools, etcd's `StatefulSet`s, and the operator's
    /// `ConfigMap` and Deployment. Other objects are ignored. Errors go to [`Self::unreadable`].
    #[must_use]
    pub fn from_objects(objects: impl IntoIterator<Item = Result<ApiObject, ReadError>>) -> Self {
        let (mut clusters, mut pools) = (Vec::new(), Vec::new());
        let (mut maps, mut unreadable) = (Vec::new(), Vec::new());
        let (mut etcd, mut operator_is_down) = (BTreeMap::new(), false);
        for object in objects {
            match object {
                Ok(ApiObject::HostedCluster(cluster)) => clusters.push(*cluster),
                Ok(ApiObject::NodePool(pool)) => pools.push(*pool),
                Ok(ApiObject::Foreign(map)) if is_supported_versions(&map) => maps.push(map),
                Ok(ApiObject::Foreign(other)) if is_failed_operator(&other) => {
                    operator_is_down = true;
                }
                Ok(ApiObject::Foreign(other)) => etcd.extend(members_down(&other)),
                Ok(_) => {}
                Err(error) => unreadable.push(error),
            }
        }
        let name = |metadata: &ObjectMeta| (metadata.namespace.clone(), metadata.name.clone());
        clusters.sort_by_cached_key(|cluster: &HostedCluster| name(&cluster.metadata));
        pools.sort_by_cached_key(|pool: &NodePool| {
            let (namespace, name) = name(&pool.metadata);
            (namespace, pool.spec.cluster_name.clone(), name)
        });
        remove_duplicates(&mut clusters, |cluster| cluster.metadata.name.clone(), &mut unreadable);
        remove_duplicates(&mut pools, |pool| Some(pool.spec.cluster_name.clone()), &mut unreadable);
        unreadable.extend(unplaced_pools(&clusters, &pools));
        let (operator, operator_error) = match read_operator(&maps) {
            Ok(operator) => (operator, None),
            Err((path, rule)) => {
                let object = format!("ConfigMap {OPERATOR_NAMESPACE}/{SUPPORTED_VERSIONS}");
                (None, Some(ReadError::new(object, JsonPath::fields(path), rule)))
            }
        };
        Self {
            operator,
            complete: false,
            unreadable,
            operator_error,
            operator_is_down,
            clusters,
            pools,
            etcd,
        }
    }

    /// Returns the hosted clusters, sorted by namespace and name.
    ///
    /// An unreadable object that belongs to no known cluster gets an entry of its own at the end,
    /// with an error in [`Cluster::hosted_cluster`]. So a loop over the clusters misses no error.
    pub fn clusters(&self) -> impl Iterator<Item = Cluster<'_>> {
        let readable = self.clusters.iter().map(|cluster| {
            let (namespace, name) = (&cluster.metadata.namespace, cluster.metadata.name.as_deref());
            let name = name.unwrap_or_default();
            let key = |pool: &NodePool| {
                let order = pool.metadata.namespace.cmp(namespace);
                order.then_with(|| pool.spec.cluster_name.as_str().cmp(name))
            };
            let first = self.pools.partition_point(|pool| key(pool).is_lt());
            let pools = self.pools[first..].iter().take_while(|pool| key(pool).is_eq());
            let unreadable = self.unreadable.iter().filter(|error| concerns(error, cluster));
            let of_operator = self.operator_error.iter().filter(|_| self.operator.is_none());
            let plane = control_plane_namespace(namespace.as_deref().unwrap_or_default(), name);
            Cluster {
                etcd_members_down: plane.ok().and_then(|plane| self.etcd.get(&plane).copied()),
                hosted_cluster: Ok(cluster),
                node_pools: pools.collect(),
                operator: self.operator,
                operator_is_down: self.operator_is_down,
                complete: self.complete,
                unreadable: unreadable.chain(of_operator).collect(),
            }
        });
        let others = self
            .unreadable
            .iter()
            .filter(|error| !self.clusters.iter().any(|cluster| concerns(error, cluster)));
        readable.chain(others.map(|error| Cluster {
            hosted_cluster: Err(error),
            etcd_members_down: None,
            node_pools: Vec::new(),
            operator: self.operator,
            operator_is_down: self.operator_is_down,
            complete: self.complete,
            unreadable: Vec::new(),
        }))
    }
}

/// Reports the pools that miss their cluster only because one of the two has no namespace, as in the output of Helm.
fn unplaced_pools(clusters: &[HostedCluster], pools: &[NodePool]) -> Vec<ReadError> {
    let known: BTreeSet<_> = clusters
        .iter()
        .map(|cluster| (cluster.metadata.name.as_ref(), cluster.metadata.namespace.as_ref()))
        .collect();
    let unplaced = pools.iter().filter(|pool| {
        let (name, namespace) = (Some(&pool.spec.cluster_name), pool.metadata.namespace.as_ref());
        let namesake = known.range((name, None)..).next().filter(|(found, _)| *found == name);
        !known.contains(&(name, namespace))
            && namesake.is_some_and(|(_, other)| namespace.and(*other).is_none())
    });
    let report = |pool: &NodePool| {
        let object = format!("NodePool {}", pool.metadata.name.as_deref().unwrap_or_default());
        let error = ReadError::new(object, JsonPath::root(), ReadRule::NoNamespace);
        ReadError { cluster_name: Some(pool.spec.cluster_name.clone()), ..error }
    };
    unplaced.map(report).collect()
}

/// Returns `true` if the object may belong to the hosted cluster. An object that does not tell its cluster may belong to any.
fn concerns(error: &ReadError, cluster: &HostedCluster) -> bool {
    let is_same = |told: &Option<String>, own| told.is_none() || told == own;
    is_same(&error.namespace, &cluster.metadata.namespace)
        && is_same(&error.cluster_name, &cluster.metadata.name)
}

/// Removes repeated objects from a sorted list, and reports them.
fn remove_duplicates<K: Resource<DynamicType = ()>>(
    objects: &mut Vec<K>,
    cluster_name: impl Fn(&K) -> Option<String>,
    unreadable: &mut Vec<ReadError>,
) {
    objects.dedup_by(|next, first| {
        let ObjectMeta { namespace, name, .. } = next.meta();
        let is_same = (namespace, name) == (&first.meta().namespace, &first.meta().name);
        if is_same {
            let place = [namespace, name].map(|part| part.as_deref().unwrap_or_default());
            let object = format!("{} {}", K::kind(&()), place.join("/"));
            let error = ReadError::new(object, JsonPath::root(), ReadRule::Duplicate);
            let (namespace, cluster_name) = (namespace.clone(), cluster_name(next));
            unreadable.push(ReadError { namespace, cluster_name, ..error });
        }
        is_same
    });
}

impl<'a> Cluster<'a> {
    /// Combines a hosted cluster with its node pools and its operator, for example inside a controller.
    ///
    /// Node pools of other clusters are ignored. If the cluster has no node pools, set [`Self::complete`].
    #[must_use]
    pub fn new(
        hosted_cluster: &'a HostedCluster,
        node_pools: impl IntoIterator<Item = &'a NodePool>,
        operator: Operator,
    ) -> Self {
        let metadata = &hosted_cluster.metadata;
        let is_own = |pool: &&NodePool| {
            Some(&pool.spec.cluster_name) == metadata.name.as_ref()
                && pool.metadata.namespace == metadata.namespace
        };
        Self {
            hosted_cluster: Ok(hosted_cluster),
            etcd_members_down: None,
            node_pools: node_pools.into_iter().filter(is_own).collect(),
            operator: Some(operator),
            operator_is_down: false,
            complete: false,
            unreadable: Vec::new(),
        }
    }

    /// Returns the version that is completely rolled out, or `None` during the installation.
    #[must_use]
    pub fn version(&self) -> Option<ReleaseVersion> {
        completed_version(self.hosted_cluster.ok()?)
    }

    /// Returns the architecture of the release as the update service names it, such as `multi`. It is `amd64` if nothing shows another.
    #[must_use]
    pub fn architecture(&self) -> String {
        let object = self.hosted_cluster.ok();
        object.and_then(payload_architecture).unwrap_or_else(|| {
            let in_tag = object.and_then(|it| Architecture::of_image(&it.spec.release.image));
            in_tag.unwrap_or(Architecture::Amd64).as_str().to_owned()
        })
    }
}

pub(super) fn completed_version(cluster: &HostedCluster) -> Option<ReleaseVersion> {
    let history = cluster.status.as_ref()?.version.as_ref()?.history();
    history.iter().find(|entry| entry.is_completed())?.version().parse().ok()
}

/// Returns the architecture of the running release, or `multi`. Older operators do not write `payloadArch`.
pub(super) fn payload_architecture(cluster: &HostedCluster) -> Option<String> {
    let reported = cluster.status.as_ref()?.payload_arch.as_ref();
    let in_tag = cluster.spec.release.image.ends_with("-multi").then_some("multi");
    let loaded = || loaded_architecture(cluster).or(in_tag).map(str::to_lowercase);
    reported.map(|architecture| architecture.as_str().to_lowercase()).or_else(loaded)
}

/// A manifest without a status says nothing about the pods.
fn is_failed_operator(object: &Value) -> bool {
    let replicas = Replicas::of(object);
    object["kind"] == "Deployment"
        && object["metadata"]["namespace"] == OPERATOR_NAMESPACE
        && object["metadata"]["name"] == "operator"
        && replicas.is_reported
        && replicas.ready == 0
}

/// Returns `true` for the operator's `ConfigMap`. Tenants can create `ConfigMap`s of this name in other namespaces.
fn is_supported_versions(object: &Value) -> bool {
    let metadata = &object["metadata"];
    object["apiVersion"] == "v1"
        && object["kind"] == "ConfigMap"
        && metadata["namespace"] == OPERATOR_NAMESPACE
        && metadata["name"] == SUPPORTED_VERSIONS
}

/// Returns the namespace of a `StatefulSet` `etcd`, and the number of its pods that are not ready.
fn members_down(set: &Value) -> Option<(String, u64)> {
    let metadata = &set["metadata"];
    let namespace = metadata["namespace"]
        .as_str()
        .filter(|_| set["kind"] == "StatefulSet" && metadata["name"] == "etcd")?;
    Some((namespace.to_owned(), Replicas::of(set).missing()?))
}

/// Reads the operator's `ConfigMap`, if there is one.
fn read_operator(maps: &[Box<Value>]) -> Result<Option<Operator>, (&'static str, ReadRule)> {
    let map = match maps {
        [] => return Ok(None),
        [map] => map,
        _ => return Err(("", ReadRule::Duplicate)),
    };
    let data = serde_json::from_value::<Option<BTreeMap<String, String>>>(map["data"].clone());
    let operator = data.map_err(|error| error.to_string()).and_then(|data| {
        Operator::from_config_map(&data.unwrap_or_default()).map_err(|error| error.to_string())
    });
    let remedy = "restart the HyperShift operator, which rewrites this ConfigMap when it starts";
    operator.map(Some).map_err(|cause| ("data", ReadRule::Value { cause, remedy }))
}
