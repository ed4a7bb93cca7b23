//! The objects of one state, as they are read.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use hcp_core::api::read::{self, ApiObject, ReadError, ReadRule};
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::input::{self, Input, InputRule, Place};
use k8s_openapi::api::core::v1::ConfigMap;

use super::document::full_name;
use super::error::ConfigError;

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
    /// The objects that [`Self::from_input`] could not read. Pools that depend on them get no preview.
    pub unreadable: Vec<ReadError>,
    origins: Origins,
}

/// The `data` of each ConfigMap in its file. Equal objects from different files are still equal.
#[derive(Clone, Debug, Default)]
struct Origins(BTreeMap<String, input::Document>);

impl PartialEq for Origins {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Manifests {
    /// Reads the objects of a YAML stream, as `oc get -o yaml` prints them, and ignores those of other kinds. Of two copies of an
    /// object, the later one counts, so you can append a change to the present state. Of a `Secret`, only the public SSH key is read.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Read`] or [`ConfigError::ConfigMap`] for the first object that cannot be read.
    pub fn from_yaml(text: &str) -> Result<Self, ConfigError> {
        let manifests = Self::collect(&Input::from_text(text))?;
        let Some(error) = manifests.unreadable.first() else { return Ok(manifests) };
        let name = error.finding.object.clone();
        if name.starts_with("ConfigMap ") && matches!(error.finding.rule, ReadRule::Value { .. }) {
            return Err(ConfigError::ConfigMap { name, cause: serde::de::Error::custom(error) });
        }
        Err(error.clone().into())
    }

    /// Does the same as [`Self::from_yaml`] for files and directories, but puts objects with a wrong field into [`Self::unreadable`].
    ///
    /// # Errors
    ///
    /// [`ConfigError::Read`] if the input is empty, or if a broken text may hide any object. Its pools would count as deleted.
    pub fn from_input(input: &Input) -> Result<Self, ConfigError> {
        let manifests = Self::collect(input)?;
        if manifests == Self::default() && input.documents().next().is_none() {
            return Err(ConfigError::Read(input.lacks("document").into()));
        }
        let is_named = |error: &&ReadError| {
            let (kind, name) = error.finding.object.split_once(' ').unwrap_or_default();
            ["NodePool", "HostedCluster", "HostedControlPlane", "ConfigMap", "Secret"]
                .contains(&kind)
                && !name.contains(' ')
        };
        match manifests.unreadable.iter().find(|error| !is_named(error)) {
            Some(error) => Err(error.clone().into()),
            None => Ok(manifests),
        }
    }

    /// Returns the file and the line of a mistake inside a ConfigMap.
    pub(crate) fn place_of(&self, error: &ConfigError) -> Option<Place> {
        match error {
            ConfigError::Key { name, .. } => Some(self.origins.0.get(name)?.place()),
            ConfigError::Document { name, key, line, .. } => Some(
                self.origins.0.get(name)?.get(key)?.place_of_line(usize::try_from(*line).ok()?),
            ),
            _ => None,
        }
    }

    fn collect(input: &Input) -> Result<Self, ConfigError> {
        let mut manifests = Self::default();
        let mut versions = Versions::default();
        for read in read::from_input(input, &["ConfigMap", "Secret"]) {
            match read {
                Ok((object, document)) => {
                    versions.add(&document)?;
                    manifests.add(object, &document)?;
                }
                Err(error) => manifests.unreadable.push(error),
            }
        }
        keep_last(&mut manifests.clusters);
        keep_last(&mut manifests.pools);
        keep_last(&mut manifests.config_maps);
        Ok(manifests)
    }

    fn add(&mut self, object: ApiObject, document: &input::Document) -> Result<(), ConfigError> {
        match object {
            ApiObject::HostedCluster(cluster) => self.clusters.push(*cluster),
            ApiObject::NodePool(pool) => self.pools.push(*pool),
            ApiObject::Foreign(object) if object["kind"] == "ConfigMap" => {
                let name = document.object_name();
                let map = serde_json::from_value(*object);
                let map = map.map_err(|cause| ConfigError::ConfigMap { name, cause })?;
                self.origins.0.extend(document.get("data").map(|data| (full_name(&map), data)));
                self.config_maps.push(map);
            }
            ApiObject::Foreign(object) if object["kind"] == "Secret" => {
                let [namespace, name, key] =
                    ["/metadata/namespace", "/metadata/name", "/data/id_rsa.pub"]
                        .map(|field| object.pointer(field)?.as_str().map(str::to_owned));
                self.ssh_keys.extend(namespace.zip(name).zip(key));
            }
            _ => {}
        }
        Ok(())
    }
}

/// The last copy of each object that a preview may use.
#[derive(Default)]
struct Versions(BTreeMap<String, Version>);

#[derive(Clone)]
struct Version {
    place: Place,
    is_wrapped: bool,
    hash: u64,
}

impl Version {
    /// The names of two files do not say which copy counts. Two wrappers may be meant for two
    /// management clusters.
    fn conflicts_with(&self, other: &Self) -> bool {
        let has_no_order =
            self.place.file != other.place.file || (self.is_wrapped && other.is_wrapped);
        has_no_order && self.hash != other.hash
    }
}

impl Versions {
    /// Refuses a copy that conflicts with the one before.
    fn add(&mut self, document: &input::Document) -> Result<(), ConfigError> {
        let is_config =
            |data: &input::Document| data.get("config").or_else(|| data.get("tuning")).is_some();
        let Some(content) = document.get("spec").or_else(|| document.get("data").filter(is_config))
        else {
            return Ok(());
        };
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(content.to_json_lossy());
        let version = Version { place: document.place(), is_wrapped: document.is_wrapped(), hash };
        match self.0.insert(document.object_name(), version.clone()) {
            Some(first) if first.conflicts_with(&version) => {
                let cause =
                    format!("{} has another version of {}", first.place, document.object_name());
                Err(ConfigError::Read(document.error(InputRule::Value { cause }).into()))
            }
            _ => Ok(()),
        }
    }
}

/// Removes all copies of an object except for the last one.
fn keep_last(objects: &mut Vec<impl kube_core::Resource>) {
    let mut seen = std::collections::BTreeSet::new();
    objects.reverse();
    objects.retain(|it| seen.insert((it.meta().namespace.clone(), it.meta().name.clone())));
    objects.reverse();
}
