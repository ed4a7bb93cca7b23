//! The keys of Secrets and ConfigMaps.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Deserialize;

/// The kind of a referenced object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ObjectKind {
    /// A Secret.
    Secret,
    /// A ConfigMap.
    ConfigMap,
}

/// The keys of the Secrets and ConfigMaps in the namespace of a `HostedCluster`.
///
/// The values are not stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[non_exhaustive]
pub struct References {
    /// The keys of each Secret, by name.
    pub secrets: BTreeMap<String, BTreeSet<String>>,
    /// The keys of each ConfigMap, by name.
    pub config_maps: BTreeMap<String, BTreeSet<String>>,
    /// The Secrets that a controller creates. Their keys are not known.
    pub(super) generated_secrets: BTreeSet<String>,
    /// `true` if the input leaves out all Secrets, as a dump does.
    pub(super) omits_secrets: bool,
}

impl References {
    /// Adds a Secret.
    #[must_use]
    pub fn with_secret<K: Into<String>>(
        mut self,
        name: impl Into<String>,
        keys: impl IntoIterator<Item = K>,
    ) -> Self {
        self.secrets.insert(name.into(), keys.into_iter().map(Into::into).collect());
        self
    }

    /// Adds a ConfigMap.
    #[must_use]
    pub fn with_config_map<K: Into<String>>(
        mut self,
        name: impl Into<String>,
        keys: impl IntoIterator<Item = K>,
    ) -> Self {
        self.config_maps.insert(name.into(), keys.into_iter().map(Into::into).collect());
        self
    }

    /// Reads the names and the keys of objects.
    #[must_use]
    pub fn of(
        secrets: &[k8s_openapi::api::core::v1::Secret],
        config_maps: &[k8s_openapi::api::core::v1::ConfigMap],
    ) -> Self {
        let mut all = Self::default();
        for secret in secrets {
            if let Some(name) = &secret.metadata.name {
                all = all.with_secret(name, secret.data.iter().flat_map(BTreeMap::keys));
            }
        }
        for config_map in config_maps {
            if let Some(name) = &config_map.metadata.name {
                let text = config_map.data.iter().flat_map(BTreeMap::keys);
                let binary = config_map.binary_data.iter().flat_map(BTreeMap::keys);
                all = all.with_config_map(name, text.chain(binary));
            }
        }
        all
    }

    /// Returns `true` if the object may exist although its keys are not given.
    pub(super) fn is_unknown(&self, kind: ObjectKind, name: &str) -> bool {
        kind == ObjectKind::Secret && (self.omits_secrets || self.generated_secrets.contains(name))
    }

    /// Returns the keys of an object, or `None` if it does not exist.
    pub(super) fn keys(&self, kind: ObjectKind, name: &str) -> Option<&BTreeSet<String>> {
        match kind {
            ObjectKind::Secret => self.secrets.get(name),
            ObjectKind::ConfigMap => self.config_maps.get(name),
        }
    }
}

impl fmt::Display for ObjectKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Secret => "Secret",
            Self::ConfigMap => "ConfigMap",
        })
    }
}
