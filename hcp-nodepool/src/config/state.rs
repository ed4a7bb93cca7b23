//! Finds the objects of a pool without a search, so that the cost of a fleet is linear.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::api::read::ReadError;
use hcp_core::api::{HostedCluster, LocalObjectReference, NodePool};
use hcp_core::internal::unchecked_control_plane_namespace;
use hcp_core::{JsonPath, NODE_POOL};
use k8s_openapi::api::core::v1::ConfigMap;
use kube_core::{Resource, ResourceExt as _};

use super::document::Document;
use super::error::ConfigError;
use super::manifests::Manifests;
use super::object::Object;

/// On a `ConfigMap` of a control plane's namespace: machine configuration that every node gets.
const CORE_CONFIG: &str = "hypershift.openshift.io/core-ignition-config";
/// On a `ConfigMap` of a control plane's namespace: machine configuration from the Node Tuning Operator.
const TUNING_CONFIG: &str = "hypershift.openshift.io/nto-generated-machine-config";

/// A namespace and a name.
type Id<'a> = (Option<&'a str>, &'a str);

/// [`Manifests`] with an index.
pub(crate) struct State<'a> {
    pub(crate) manifests: &'a Manifests,
    clusters: BTreeMap<Id<'a>, &'a HostedCluster>,
    pools: BTreeMap<Id<'a>, &'a NodePool>,
    config_maps: BTreeMap<Id<'a>, &'a ConfigMap>,
    /// The pools with tuning, by their cluster.
    tuned: BTreeMap<Id<'a>, Vec<&'a NodePool>>,
    /// The ConfigMaps that operators write, by their namespace.
    generated: BTreeMap<&'a str, Vec<&'a ConfigMap>>,
    /// By kind, namespace and name.
    unreadable: BTreeMap<&'a str, &'a ReadError>,
}

impl<'a> State<'a> {
    pub(crate) fn new(manifests: &'a Manifests) -> Self {
        Self::of_names(manifests, |_| true)
    }

    /// Indexes only the objects that the hash of one pool needs.
    pub(crate) fn around(manifests: &'a Manifests, pool: &NodePool) -> Self {
        let mut names = BTreeSet::from([&*pool.spec.cluster_name]);
        for pool in manifests
            .pools
            .iter()
            .filter(|other| cluster_id(other) == cluster_id(pool))
            .chain([pool])
        {
            names.extend(config_map_names(pool).chain([id(pool).1]));
        }
        Self::of_names(manifests, |name| names.contains(name))
    }

    fn of_names(manifests: &'a Manifests, is_needed: impl Fn(&str) -> bool) -> Self {
        let mut state = Self {
            manifests,
            clusters: by_id(&manifests.clusters, &is_needed),
            pools: by_id(&manifests.pools, &is_needed),
            config_maps: by_id(&manifests.config_maps, &is_needed),
            tuned: BTreeMap::new(),
            generated: BTreeMap::new(),
            unreadable: manifests
                .unreadable
                .iter()
                .map(|error| (&*error.finding.object, error))
                .collect(),
        };
        for pool in &manifests.pools {
            if pool.spec.tuning_config.is_some() && is_needed(id(pool).1) {
                state.tuned.entry(cluster_id(pool)).or_default().push(pool);
            }
        }
        for ((namespace, _), map) in &state.config_maps {
            if [CORE_CONFIG, TUNING_CONFIG].iter().any(|label| map.labels().contains_key(*label)) {
                state.generated.entry(namespace.unwrap_or_default()).or_default().push(map);
            }
        }
        state
    }

    /// The pool with the same namespace and name.
    pub(crate) fn namesake(&self, pool: &NodePool) -> Option<&'a NodePool> {
        self.pools.get(&id(pool)).copied()
    }

    /// The hosted cluster that the pool belongs to, if it is among the objects.
    pub(crate) fn cluster_of(&self, pool: &NodePool) -> Option<&'a HostedCluster> {
        self.clusters.get(&cluster_id(pool)).copied()
    }

    /// The other pools of the same cluster that have tuning.
    pub(crate) fn tuned_siblings(&self, pool: &NodePool) -> Vec<&'a NodePool> {
        let all = self.tuned.get(&cluster_id(pool)).into_iter().flatten().copied();
        all.filter(|other| id(*other) != id(pool)).collect()
    }

    /// Fails if the pool, or an object that it refers to, could not be read.
    pub(crate) fn check_readable(&self, pool: &NodePool) -> Result<(), ConfigError> {
        let namespace = id(pool).0.map_or_else(String::new, |namespace| format!("{namespace}/"));
        let key = self.cluster_of(pool).and_then(|cluster| cluster.spec.ssh_key.as_ref());
        [("NodePool", id(pool).1), ("HostedCluster", &*pool.spec.cluster_name)]
            .into_iter()
            .chain(config_map_names(pool).map(|name| ("ConfigMap", name)))
            .chain(key.map(|key| ("Secret", key.name())))
            .find_map(|(kind, name)| {
                self.unreadable.get(&*format!("{kind} {namespace}{name}")).copied()
            })
            .map_or(Ok(()), |error| Err(error.clone().into()))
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
            label(CORE_CONFIG) == Some("true")
                || (label(TUNING_CONFIG) == Some("true")
                    && label(NODE_POOL) == pool.metadata.name.as_deref())
        };
        let mut objects = Vec::new();
        for map in
            self.generated.get(&*namespace).into_iter().flatten().copied().filter(is_for_pool)
        {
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
            self.config_maps.get(&(id(pool).0, reference.name())).copied().ok_or_else(|| {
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

fn id(object: &impl Resource) -> Id<'_> {
    (object.meta().namespace.as_deref(), object.meta().name.as_deref().unwrap_or_default())
}

fn cluster_id(pool: &NodePool) -> Id<'_> {
    (id(pool).0, &pool.spec.cluster_name)
}

/// Of two objects with one name, the first counts.
fn by_id<K: Resource>(objects: &[K], is_needed: impl Fn(&str) -> bool) -> BTreeMap<Id<'_>, &K> {
    objects
        .iter()
        .rev()
        .map(|object| (id(object), object))
        .filter(|((_, name), _)| is_needed(name))
        .collect()
}

fn config_map_names(pool: &NodePool) -> impl Iterator<Item = &str> {
    pool.spec
        .config
        .iter()
        .chain(&pool.spec.tuning_config)
        .flatten()
        .map(LocalObjectReference::name)
}
