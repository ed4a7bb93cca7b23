//! Objects whose release comes from Git. Their controller would undo a patch, and with it begin a downgrade.

use std::fmt;

use hcp_core::api::NodePool;
use hcp_core::upgrade::{Cluster, Step};
use kube::api::ObjectMeta;
use serde::Serialize;
use serde_json::json;

/// A controller that keeps objects as their source describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum GitOps {
    /// Argo CD, or `OpenShift` `GitOps`.
    ArgoCd,
    /// Flux.
    Flux,
    /// A `ManifestWork` of Open Cluster Management.
    ManifestWork,
}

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

/// The beginnings of the names of field managers.
const MANAGERS: [(&str, GitOps); 4] = [
    ("argocd", GitOps::ArgoCd),
    ("kustomize-controller", GitOps::Flux),
    ("helm-controller", GitOps::Flux),
    ("work-agent", GitOps::ManifestWork),
];

/// Labels and annotations. A controller that adopts an object does not become the manager of unchanged fields.
const MARKS: [(&str, GitOps); 4] = [
    ("argocd.argoproj.io/tracking-id", GitOps::ArgoCd),
    ("argocd.argoproj.io/instance", GitOps::ArgoCd),
    ("kustomize.toolkit.fluxcd.io/name", GitOps::Flux),
    ("helm.toolkit.fluxcd.io/name", GitOps::Flux),
];

/// Returns a patch for each step that has not begun, and whose object has an owner.
pub(super) fn patches(cluster: &Cluster<'_>, steps: &[Step]) -> Vec<GitPatch> {
    let patch = |(number, step): (usize, &Step)| {
        let (kind, metadata) = match pool_of(cluster, step) {
            Some(pool) => ("NodePool", &pool.metadata),
            None => ("HostedCluster", &cluster.hosted_cluster.ok()?.metadata),
        };
        Some(GitPatch {
            step: number,
            owner: owner(metadata)?,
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

fn owner(metadata: &ObjectMeta) -> Option<GitOps> {
    let by_manager = metadata.managed_fields.iter().flatten().find_map(|entry| {
        let manager = entry.manager.as_deref()?;
        let (_, owner) = MANAGERS.iter().find(|(name, _)| manager.starts_with(name))?;
        let fields = &entry.fields_v1.as_ref()?.0;
        // Before version 3, Argo CD marks objects with a label that Helm uses too.
        ["/f:spec/f:release/f:image", "/f:metadata/f:labels/f:app.kubernetes.io~1instance"]
            .into_iter()
            .any(|field| fields.pointer(field).is_some())
            .then_some(*owner)
    });
    let maps = || metadata.labels.iter().chain(&metadata.annotations);
    let mark = MARKS.iter().find(|(key, _)| maps().any(|map| map.contains_key(*key)));
    by_manager.or_else(|| mark.map(|(_, owner)| *owner))
}

impl fmt::Display for GitOps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ArgoCd => "Argo CD",
            Self::Flux => "Flux",
            Self::ManifestWork => "A ManifestWork",
        })
    }
}

impl fmt::Display for GitPatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# {} owns this object, so change its source.", self.owner)?;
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
