//! The objects in files that will replace those of a live cluster.

use std::collections::BTreeMap;

use hcp_core::input::{Input, InputError};
use hcp_core::{ClusterName, oauth};
use serde_json::{Value, json};

use super::read::name;

/// The objects of one cluster, by name. Of two copies, the later one counts.
#[derive(Default)]
pub(super) struct Change {
    pub(super) cluster: Option<Value>,
    pub(super) pools: BTreeMap<String, Value>,
    pub(super) config_maps: BTreeMap<String, Value>,
    pub(super) secrets: BTreeMap<String, Value>,
    /// The kinds and names of all other objects.
    pub(super) others: Vec<String>,
}

impl Change {
    /// An object without a namespace counts as one in the namespace of the cluster.
    pub(super) fn read(input: &Input, cluster: &ClusterName) -> Result<Self, InputError> {
        // Only the files can give the lines of these mistakes.
        let logins = oauth::check_input(input, None).unwrap_or_default();
        if let Some(error) = logins.unreadable.into_iter().next() {
            return Err(error);
        }
        let mut change = Self::default();
        let mut is_empty = true;
        for document in input.objects() {
            let document = document?;
            let namespace =
                document.text_at("metadata.namespace").unwrap_or_else(|| cluster.namespace());
            let names_cluster = |field| document.text_at(field) == Some(cluster.name());
            let is_own = match document.kind() {
                "HostedCluster" => names_cluster("metadata.name"),
                "NodePool" => names_cluster("spec.clusterName"),
                "ConfigMap" | "Secret" => true,
                _ => false,
            };
            if !is_own || namespace != cluster.namespace() {
                change.others.push(document.object_name());
                continue;
            }
            let mut object = document.to_json()?;
            let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) else {
                change.others.push(document.object_name());
                continue;
            };
            metadata.insert("namespace".to_owned(), json!(namespace));
            let key = name(&object).to_owned();
            match document.kind() {
                "HostedCluster" => change.cluster.replace(object),
                "NodePool" => change.pools.insert(key, object),
                "ConfigMap" => change.config_maps.insert(key, object),
                _ => change.secrets.insert(key, object),
            };
            is_empty = false;
        }
        if is_empty {
            return Err(input.lacks(
                "HostedCluster, NodePool, ConfigMap or Secret of this cluster (objects \
                of other clusters or namespaces do not count)",
            ));
        }
        Ok(change)
    }
}
