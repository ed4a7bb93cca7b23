//! [`GitOps`]: the controllers that undo changes to the objects they own.

use std::fmt;

use kube::api::ObjectMeta;
use serde::Serialize;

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
    /// A `ConfigurationPolicy` of ACM.
    Policy,
}

/// The beginnings of the names of field managers.
const MANAGERS: [(&str, GitOps); 5] = [
    ("argocd", GitOps::ArgoCd),
    ("kustomize-controller", GitOps::Flux),
    ("helm-controller", GitOps::Flux),
    ("work-agent", GitOps::ManifestWork),
    ("config-policy-controller", GitOps::Policy),
];

/// Labels and annotations. A controller that adopts an object does not become the manager of unchanged fields.
const MARKS: [(&str, GitOps); 4] = [
    ("argocd.argoproj.io/tracking-id", GitOps::ArgoCd),
    ("argocd.argoproj.io/instance", GitOps::ArgoCd),
    ("kustomize.toolkit.fluxcd.io/name", GitOps::Flux),
    ("helm.toolkit.fluxcd.io/name", GitOps::Flux),
];

impl GitOps {
    /// Returns the controller that may undo a change to the spec of this object.
    #[must_use]
    pub fn of_spec(metadata: &ObjectMeta) -> Option<Self> {
        Self::of(metadata, "/f:spec")
    }

    /// Returns the owner of an object, or of the field with this pointer into `fieldsV1`.
    pub(crate) fn of(metadata: &ObjectMeta, field: &str) -> Option<Self> {
        let by_manager = metadata.managed_fields.iter().flatten().filter_map(|entry| {
            let manager = entry.manager.as_deref()?;
            let (_, owner) = MANAGERS.iter().find(|(name, _)| manager.starts_with(name))?;
            let fields = &entry.fields_v1.as_ref()?.0;
            // Before version 3, Argo CD marks objects with a label that Helm uses too.
            [field, "/f:metadata/f:labels/f:app.kubernetes.io~1instance"]
                .into_iter()
                .any(|field| fields.pointer(field).is_some())
                .then_some(*owner)
        });
        let maps = || metadata.labels.iter().chain(&metadata.annotations);
        let marks = MARKS.iter().filter(|(key, _)| maps().any(|map| map.contains_key(*key)));
        by_manager.chain(marks.map(|(_, owner)| *owner)).min_by_key(|owner| *owner == Self::Policy)
    }
}

/// Removes the labels and annotations by which a controller would prune a copy of this object.
#[cfg(feature = "runbooks")]
pub(crate) fn remove_marks(metadata: &mut ObjectMeta) {
    let keys = marks(metadata);
    for map in metadata.labels.iter_mut().chain(&mut metadata.annotations) {
        map.retain(|key, _| !keys.contains(&key.as_str()));
    }
}

/// Returns the keys of the labels and annotations by which controllers track this object.
#[cfg(feature = "runbooks")]
pub(crate) fn marks(metadata: &ObjectMeta) -> Vec<&'static str> {
    const INSTANCE: &str = "app.kubernetes.io/instance";
    let maps = || metadata.labels.iter().chain(&metadata.annotations);
    let has = |key: &&str| maps().any(|map| map.contains_key(*key));
    let is_of_argo = GitOps::of_spec(metadata) == Some(GitOps::ArgoCd);
    MARKS.iter().map(|(key, _)| *key).chain(is_of_argo.then_some(INSTANCE)).filter(has).collect()
}

impl fmt::Display for GitOps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ArgoCd => "Argo CD",
            Self::Flux => "Flux",
            Self::ManifestWork => "A ManifestWork",
            Self::Policy => "An ACM policy",
        })
    }
}
