//! Configuration that cannot be used.

use hcp_core::api::read::ReadError;
use hcp_core::{JsonPath, Printable};

use crate::rollout::StrategyError;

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
    #[error(
        "NodePool {pool}: {path} refers to ConfigMap {name}, which is missing from the input; \
        add it"
    )]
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
    #[error(
        "ConfigMap {name}, key {key:?}, document {document}, line {line}: {}",
        Printable::new(cause)
    )]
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
    #[error(
        "{object} is in only one of the two inputs, so its old and new state cannot be compared; \
         add the object to both inputs"
    )]
    OneSided {
        /// The kind and the name.
        object: String,
    },
    /// Neither state has a pool.
    #[error("the input has no NodePool; add the output of `oc get nodepools -A -o yaml`")]
    NoPools,
}
