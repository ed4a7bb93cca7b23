//! The `HostedCluster` and the node pools that an undo has removed from the destination.
//!
//! People may have changed them there, for example to use a new encryption key. The data of etcd depend on that, so a `ConfigMap` keeps
//! the objects as long as the data exist.

use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::json;

use super::{HYPERSHIFT, MoveCluster};
use crate::runbooks::objects::{self, Objects};
use crate::runbooks::{RunbookError, refused};

const NAME: &str = "hcp-stopped-cluster";

impl MoveCluster {
    fn stopped(&self) -> Objects {
        Objects::new(&self.destination, &self.namespace, "v1", "ConfigMap")
    }

    /// Saves the objects. The first version of each stays, because a tool may create an object again from an old file.
    pub(super) async fn save_stopped(
        &self,
        roots: &objects::Graph,
        run: &str,
    ) -> Result<(), RunbookError> {
        let maps = self.stopped();
        let found = maps.get(NAME).await?;
        let mut map = DynamicObject::new(NAME, &maps.resource);
        map.data = json!({ "data": found.map(|mut it| it.data["data"].take()) });
        for (kind, root) in roots {
            let saved =
                &mut map.data["data"][format!("{}.{}", kind.resource.kind, root.name_any())];
            if saved.is_null() {
                *saved = json!(objects::copy(root)).to_string().into();
            }
        }
        maps.create(run, map).await.map(drop)
    }

    /// Returns the saved node pools, then the `HostedCluster`.
    pub(super) async fn stopped_roots(&self) -> Result<objects::Graph, RunbookError> {
        let Some(map) = self.stopped().get(NAME).await? else { return Ok(Vec::new()) };
        let mut roots = objects::Graph::new();
        for kind in ["NodePool", "HostedCluster"] {
            let objects = Objects::new(&self.destination, &self.target.namespace, HYPERSHIFT, kind);
            let saved = map.data["data"].as_object().into_iter().flatten();
            for (key, text) in saved.filter(|(key, _)| key.starts_with(kind)) {
                let root = serde_json::from_str(text.as_str().unwrap_or_default());
                let root = root.map_err(|error| {
                    let namespace = &self.namespace;
                    refused(format!("{key} in ConfigMap {namespace}/{NAME} on the destination is damaged ({error}); repair or remove this key"))
                })?;
                roots.push((objects.clone(), root));
            }
        }
        Ok(roots)
    }

    /// Deletes the saved objects, when the destination has them again.
    pub(super) async fn drop_stopped(&self) -> Result<(), RunbookError> {
        let maps = self.stopped();
        let Some(map) = maps.get(NAME).await? else { return Ok(()) };
        maps.delete(&map).await
    }
}
