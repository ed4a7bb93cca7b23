//! Objects whose release comes from Git. Their controller would undo a patch, and with it begin a downgrade.

use std::fmt;

use hcp_core::api::NodePool;
use hcp_core::upgrade::{Cluster, Step};
use serde::Serialize;
use serde_json::json;

use crate::GitOps;

/// A step that a person must commit. `Display` prints a patch for Kustomize.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct GitPatch {
    /// The number of the step, from 1.
    pub step: usize,
    /// The controller of the object.
    pub owner: GitOps,
    /// `HostedCluster` or `NodePool`.
    pub kind: &'static str,
    /// The namespace of the object.
    pub namespace: String,
    /// The name of the object.
    pub name: String,
    /// The new value of `spec.release.image`.
    pub image: String,
}

/// Returns a patch for each step that has not begun, and whose object has an owner.
pub(super) fn patches(cluster: &Cluster<'_>, steps: &[Step]) -> Vec<GitPatch> {
    let patch = |(number, step): (usize, &Step)| {
        let (kind, metadata) = match pool_of(cluster, step) {
            Some(pool) => ("NodePool", &pool.metadata),
            None => ("HostedCluster", &cluster.hosted_cluster.ok()?.metadata),
        };
        Some(GitPatch {
            step: number,
            owner: GitOps::of(metadata, "/f:spec/f:release/f:image")
                // A policy that has once created an object need not enforce its release.
                .filter(|owner| *owner != GitOps::Policy)?,
            kind,
            namespace: metadata.namespace.clone().unwrap_or_default(),
            name: metadata.name.clone().unwrap_or_default(),
            image: step.image.clone(),
        })
    };
    (1..).zip(steps).filter(|(_, step)| !step.in_progress).filter_map(patch).collect()
}

pub(super) fn pool_of<'a>(cluster: &Cluster<'a>, step: &Step) -> Option<&'a NodePool> {
    let name = step.node_pool.as_ref()?;
    cluster.node_pools.iter().copied().find(|pool| pool.metadata.name.as_ref() == Some(name))
}

impl fmt::Display for GitPatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "# {} owns this object, so make this change in the manifests that it applies.",
            self.owner
        )?;
        writeln!(f, "apiVersion: hypershift.openshift.io/v1beta1\nkind: {}", self.kind)?;
        writeln!(
            f,
            "metadata: {{namespace: {}, name: {}}}",
            json!(self.namespace),
            json!(self.name)
        )?;
        write!(f, "spec: {{release: {{image: {}}}}}", json!(self.image))
    }
}
