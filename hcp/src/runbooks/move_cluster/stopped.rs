//! The `HostedCluster` and the node pools that an undo has removed from the destination.
//!
//! People may have changed them there, for example to use a new encryption key. The data of etcd depend on that, so a `ConfigMap` keeps
//! the objects as long as the data exist.

use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::json;

use super::pool_status::copy_root;
use super::{HYPERSHIFT, MoveCluster};
use crate::runbooks::objects::{self, Objects};
use crate::runbooks::{RunbookError, refused};

/// The beginning of the name of the `ConfigMap`. The name of the run follows, because a run that was given up leaves its own behind.
pub(super) const STOPPED: &str = "hcp-stopped-";

impl MoveCluster {
    fn stopped(&self) -> (Objects, String) {
        let maps = Objects::new(&self.destination, &self.namespace, "v1", "ConfigMap");
        (maps, format!("{STOPPED}{}", self.record.run))
    }

    /// Saves the objects. One with a new UID does not replace the saved one, because a tool may have created it from an old file.
    pub(super) async fn save_stopped(&self, roots: &objects::Graph) -> Result<(), RunbookError> {
        let (mut all, (maps, name)) = (self.stopped_roots().await?, self.stopped());
        let is_newer = |root: &&(_, DynamicObject)| {
            objects::namesake(&all, root).is_none_or(|saved| saved.uid() == root.1.uid())
        };
        let newer: Vec<_> = roots.iter().filter(is_newer).cloned().collect();
        all.extend(newer);
        let mut map = DynamicObject::new(&name, &maps.resource);
        for (kind, root) in all {
            let mut copy = copy_root(&root);
            copy.metadata.uid = root.uid();
            map.data["data"][format!("{}.{}", kind.resource.kind, root.name_any())] =
                json!(copy).to_string().into();
        }
        maps.create(&self.record.run, map).await.map(drop)
    }

    /// Returns the saved node pools, then the `HostedCluster`.
    pub(super) async fn stopped_roots(&self) -> Result<objects::Graph, RunbookError> {
        let (maps, name) = self.stopped();
        let Some(map) = maps.get(&name).await? else { return Ok(Vec::new()) };
        let mut roots = objects::Graph::new();
        for kind in ["NodePool", "HostedCluster"] {
            let objects = Objects::new(&self.destination, &self.target.namespace, HYPERSHIFT, kind);
            let saved = map.data["data"].as_object().into_iter().flatten();
            for (key, text) in saved.filter(|(key, _)| key.starts_with(kind)) {
                let root = serde_json::from_str(text.as_str().unwrap_or_default());
                let root = root.map_err(|error| {
                    let namespace = &self.namespace;
                    refused(format!("{key} in ConfigMap {namespace}/{name} on the destination is damaged ({error}); repair or remove this key"))
                })?;
                roots.push((objects.clone(), root));
            }
        }
        Ok(roots)
    }

    /// Deletes the saved objects, when the destination has them again.
    pub(super) async fn drop_stopped(&self) -> Result<(), RunbookError> {
        let (maps, name) = self.stopped();
        let Some(map) = maps.get(&name).await? else { return Ok(()) };
        maps.delete(&map).await
    }
}
