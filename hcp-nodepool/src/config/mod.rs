//! The objects that decide what runs on the nodes of a pool.

mod document;
pub(crate) mod fields;
mod hypershift_hash;
mod object;

use std::collections::BTreeMap;

use hcp_core::api::read::{self, ApiObject, ReadError};
use hcp_core::api::{HostedCluster, LocalObjectReference, NodePool};
use hcp_core::{JsonPath, NODE_POOL, unchecked_control_plane_namespace};
use k8s_openapi::api::core::v1::ConfigMap;

use crate::rollout::StrategyError;

pub(crate) use document::Document;
pub use hypershift_hash::hypershift_hash;
pub(crate) use object::{Object, Reach};

/// On a `ConfigMap` of a control plane's namespace: machine configuration that every node gets.
const CORE_CONFIG: &str = "hypershift.openshift.io/core-ignition-config";
/// On a `ConfigMap` of a control plane's namespace: machine configuration from the Node Tuning Operator.
const TUNING_CONFIG: &str = "hypershift.openshift.io/nto-generated-machine-config";

/// Hosted clusters, their node pools, and the ConfigMaps that the pools refer to.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Manifests {
    /// The hosted clusters. Without them, changes that concern all pools of a cluster go unnoticed.
    pub clusters: Vec<HostedCluster>,
    /// The node pools.
    pub pools: Vec<NodePool>,
    /// The ConfigMaps of `spec.config` and `spec.tuningConfig`. Add those of the control planes' namespaces to find out
    /// why a pool rolled that nobody touched.
    pub config_maps: Vec<ConfigMap>,
    /// The public SSH keys in base64, by the namespace and the name of their `Secret`.
    pub(crate) ssh_keys: BTreeMap<(String, String), String>,
}

/// Configuration that cannot be read. `HyperShift` does not roll out such configuration either.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// The text is not YAML, or a field of an object has a wrong value.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The strategy of a pool cannot be read.
    #[error(transparent)]
    Strategy(#[from] StrategyError),
    /// A `ConfigMap` does not fit its type.
    #[error("{name} cannot be read")]
    ConfigMap {
        /// Kind and name.
        name: String,
        /// The field and what is wrong with it.
        #[source]
        cause: serde_json::Error,
    },
    /// A pool refers to a `ConfigMap` that is missing.
    #[error("NodePool {pool}: {path} refers to ConfigMap {name}, which is missing; add it")]
    Missing {
        /// The name of the pool.
        pool: String,
        /// The reference.
        path: JsonPath,
        /// Namespace and name of the `ConfigMap`.
        name: String,
    },
    /// A `ConfigMap` lacks the key that `HyperShift` reads.
    #[error("ConfigMap {name} has no key {key:?}; put the manifests there")]
    Key {
        /// Namespace and name of the `ConfigMap`.
        name: String,
        /// `config` or `tuning`.
        key: &'static str,
    },
    /// A manifest in a `ConfigMap` cannot be used.
    #[error("ConfigMap {name}, key {key:?}, document {document}, line {line}: {cause}")]
    Document {
        /// Namespace and name of the `ConfigMap`.
        name: String,
        /// `config` or `tuning`.
        key: &'static str,
        /// The position of the manifest, from 1.
        document: usize,
        /// The line in the text of the key, from 1.
        line: u64,
        /// The mistake and the remedy.
        cause: String,
    },
    /// One of two states lacks the hosted cluster or its SSH key, so that their changes are unknown.
    #[error("{object} is in one of the two states only; add it to the other one")]
    OneSided {
        /// The kind and the name.
        object: String,
    },
}

impl Manifests {
    /// Reads the objects of a YAML stream, as `oc get -o yaml` prints them, and ignores those of other kinds. Of two copies of an
    /// object, the later one counts, so you can append a change to the present state. Of a `Secret`, only the public SSH key is read.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Read`] or [`ConfigError::ConfigMap`] for the first object that cannot be read.
    pub fn from_yaml(text: &str) -> Result<Self, ConfigError> {
        let mut manifests = Self::default();
        for object in read::from_yaml(text) {
            match object? {
                ApiObject::HostedCluster(cluster) => manifests.clusters.push(*cluster),
                ApiObject::NodePool(pool) => manifests.pools.push(*pool),
                ApiObject::Foreign(object) if object["kind"] == "ConfigMap" => {
                    let name = format!("ConfigMap {}", object["metadata"]["name"]);
                    let map = serde_json::from_value(*object);
                    let map = map.map_err(|cause| ConfigError::ConfigMap { name, cause })?;
                    manifests.config_maps.push(map);
                }
                ApiObject::Foreign(object) if object["kind"] == "Secret" => {
                    let [namespace, name, key] =
                        ["/metadata/namespace", "/metadata/name", "/data/id_rsa.pub"]
                            .map(|field| object.pointer(field)?.as_str().map(str::to_owned));
                    manifests.ssh_keys.extend(namespace.zip(name).zip(key));
                }
                _ => {}
            }
        }
        keep_last(&mut manifests.clusters);
        keep_last(&mut manifests.pools);
        keep_last(&mut manifests.config_maps);
        Ok(manifests)
    }

    /// The hosted cluster that the pool belongs to, if it is among the objects.
    pub(crate) fn cluster_of(&self, pool: &NodePool) -> Option<&HostedCluster> {
        self.clusters.iter().find(|cluster| {
            cluster.metadata.namespace == pool.metadata.namespace
                && cluster.metadata.name.as_ref() == Some(&pool.spec.cluster_name)
        })
    }

    /// The manifests of `spec.config`.
    pub(crate) fn config(&self, pool: &NodePool) -> Result<Vec<Document>, ConfigError> {
        let mut documents = Vec::new();
        for map in self.referenced(pool, "spec.config", pool.spec.config.as_deref())? {
            documents.extend(Document::read_all(map, "config")?);
        }
        Ok(documents)
    }

    /// The manifests of `spec.tuningConfig`, one for each reference.
    pub(crate) fn tuning(&self, pool: &NodePool) -> Result<Vec<Document>, ConfigError> {
        let maps =
            self.referenced(pool, "spec.tuningConfig", pool.spec.tuning_config.as_deref())?;
        maps.into_iter().map(|map| Document::read_one(map, "tuning")).collect()
    }

    /// The manifests that HyperShift's operators add for this pool, if the control plane's namespace is among the objects.
    pub(crate) fn generated(&self, pool: &NodePool) -> Result<Vec<Object>, ConfigError> {
        let part = |part: &Option<String>| part.clone().unwrap_or_default();
        let namespace = part(&pool.metadata.namespace);
        let namespace = unchecked_control_plane_namespace(&namespace, &pool.spec.cluster_name);
        let is_for_pool = |map: &&ConfigMap| {
            let label = |key| Some(map.metadata.labels.as_ref()?.get(key)?.as_str());
            map.metadata.namespace.as_ref() == Some(&namespace)
                && (label(CORE_CONFIG) == Some("true")
                    || label(TUNING_CONFIG) == Some("true")
                        && label(NODE_POOL) == pool.metadata.name.as_deref())
        };
        let mut objects = Vec::new();
        for map in self.config_maps.iter().filter(is_for_pool) {
            for document in Document::read_all(map, "config")? {
                objects.push(document.object()?);
            }
        }
        Ok(objects)
    }

    fn referenced(
        &self,
        pool: &NodePool,
        field: &str,
        references: Option<&[LocalObjectReference]>,
    ) -> Result<Vec<&ConfigMap>, ConfigError> {
        let find = |(index, reference): (usize, &LocalObjectReference)| {
            let is_meant = |map: &&ConfigMap| {
                map.metadata.namespace == pool.metadata.namespace
                    && map.metadata.name.as_deref() == Some(reference.name())
            };
            self.config_maps.iter().find(is_meant).ok_or_else(|| {
                let namespace = pool.metadata.namespace.as_deref().unwrap_or_default();
                ConfigError::Missing {
                    pool: pool.metadata.name.clone().unwrap_or_default(),
                    path: JsonPath::fields(field).index(index),
                    name: format!("{namespace}/{}", reference.name()),
                }
            })
        };
        references.unwrap_or_default().iter().enumerate().map(find).collect()
    }
}

/// Removes all copies of an object except for the last one.
fn keep_last(objects: &mut Vec<impl kube_core::Resource>) {
    let mut seen = std::collections::BTreeSet::new();
    objects.reverse();
    objects.retain(|it| seen.insert((it.meta().namespace.clone(), it.meta().name.clone())));
    objects.reverse();
}
