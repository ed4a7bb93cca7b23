//! A storage driver: one directory for each persistent volume.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use kube::api::{Api, DeleteParams, ListParams, PostParams};
use kube::{Client, ResourceExt};
use serde_json::json;

use super::objects::{absent_is_fine, from_json};
use crate::TestkitError;

/// The annotation of volumes that this driver has made. The controller manager leaves their deletion to the driver.
const DRIVER: (&str, &str) = ("pv.kubernetes.io/provisioned-by", "testkit.example");

/// Provisions new claims and deletes released volumes. Returns the directory of each claim that is bound.
///
/// A released volume with the policy `Retain` keeps its directory.
pub(super) async fn sync(
    client: &Client,
    namespace: &str,
    dir: &Path,
) -> Result<BTreeMap<String, PathBuf>, TestkitError> {
    let volumes = Api::<PersistentVolume>::all(client.clone());
    let listed = volumes.list(&ListParams::default()).await;
    let listed = listed.map_err(TestkitError::kube("list volumes"))?.items;
    let mut directories = BTreeMap::new();
    for volume in listed.iter().filter(|volume| is_ours(volume, namespace)) {
        let (Some(spec), Some(directory)) = (&volume.spec, directory(volume)) else { continue };
        let phase = volume.status.as_ref().and_then(|status| status.phase.as_deref());
        if phase == Some("Released")
            && spec.persistent_volume_reclaim_policy.as_deref() == Some("Delete")
        {
            if directory.exists() {
                fs::remove_dir_all(&directory).map_err(TestkitError::io("remove", &directory))?;
            }
            let deleted = volumes.delete(&volume.name_any(), &DeleteParams::default()).await;
            absent_is_fine(deleted).map_err(TestkitError::kube("delete a volume"))?;
        } else {
            directories.insert(volume.name_any(), directory);
        }
    }

    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), namespace);
    let claims = claims.list(&ListParams::default()).await;
    let mut bound = BTreeMap::new();
    for claim in claims.map_err(TestkitError::kube("list claims"))? {
        let phase = claim.status.as_ref().and_then(|status| status.phase.as_deref());
        let volume = claim.spec.as_ref().and_then(|spec| spec.volume_name.clone());
        let own = format!("pvc-{}", claim.uid().unwrap_or_default());
        match volume {
            Some(volume) if phase == Some("Bound") => {
                if let Some(directory) = directories.get(&volume) {
                    bound.insert(claim.name_any(), directory.clone());
                }
            }
            None if !directories.contains_key(&own) => {
                let directory = dir.join("volumes").join(&own);
                fs::create_dir_all(&directory)
                    .map_err(TestkitError::io("make a directory", &directory))?;
                let volume = new_volume(&own, &claim, &directory)?;
                let created = volumes.create(&PostParams::default(), &volume).await;
                created.map_err(TestkitError::kube("create a volume"))?;
            }
            _ => {}
        }
    }
    Ok(bound)
}

fn new_volume(
    name: &str,
    claim: &PersistentVolumeClaim,
    directory: &Path,
) -> Result<PersistentVolume, TestkitError> {
    let spec = claim.spec.clone().unwrap_or_default();
    from_json(json!({
        "metadata": { "name": name, "annotations": { DRIVER.0: DRIVER.1 } },
        "spec": {
            "accessModes": spec.access_modes,
            "capacity": spec.resources.and_then(|resources| resources.requests),
            "storageClassName": spec.storage_class_name,
            "persistentVolumeReclaimPolicy": "Delete",
            "claimRef": {
                "apiVersion": "v1",
                "kind": "PersistentVolumeClaim",
                "namespace": claim.namespace(),
                "name": claim.name_any(),
                "uid": claim.uid(),
            },
            "hostPath": { "path": directory },
        },
    }))
}

fn is_ours(volume: &PersistentVolume, namespace: &str) -> bool {
    let claim = volume.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref());
    volume.annotations().get(DRIVER.0).is_some_and(|driver| driver == DRIVER.1)
        && claim.and_then(|claim| claim.namespace.as_deref()) == Some(namespace)
}

fn directory(volume: &PersistentVolume) -> Option<PathBuf> {
    Some(volume.spec.as_ref()?.host_path.as_ref()?.path.clone().into())
}
