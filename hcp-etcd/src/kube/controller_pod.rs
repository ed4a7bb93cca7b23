//! The pod that the controller of a `StatefulSet` would create. Pure.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaimVolumeSource, Pod, Volume};
use kube::api::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};

use super::spec::{pod_of_set, set_spec};

/// The label with the revision of a pod's template.
pub(super) const REVISION: &str = "controller-revision-hash";

/// Returns a pod with the owner and the revision of the controller's own pods, so the controller keeps the pod.
pub(super) fn controller_pod(set: &StatefulSet, name: &str) -> Option<Pod> {
    let set_spec = set_spec(set)?;
    let mut spec = pod_of_set(set)?.clone();
    spec.hostname = Some(name.to_owned());
    spec.subdomain = set_spec.service_name.clone().filter(|service| !service.is_empty());
    let volumes = spec.volumes.get_or_insert_default();
    for template in set_spec.volume_claim_templates.iter().flatten() {
        let claim_name = format!("{}-{name}", template.name_any());
        let source = PersistentVolumeClaimVolumeSource { claim_name, read_only: None };
        volumes.retain(|volume| volume.name != template.name_any());
        volumes.push(Volume {
            name: template.name_any(),
            persistent_volume_claim: Some(source),
            ..Volume::default()
        });
    }
    let metadata = named(name, set_spec.template.metadata.clone().unwrap_or_default());
    let mut pod = Pod { metadata, spec: Some(spec), status: None };
    let labels = [
        ("apps.kubernetes.io/pod-index", name.rsplit('-').next()?),
        (REVISION, update_revision(set).unwrap_or_default()),
        ("statefulset.kubernetes.io/pod-name", name),
    ];
    pod.labels_mut().extend(labels.map(|(key, value)| (key.to_owned(), value.to_owned())));
    // `blockOwnerDeletion` would need a permission on the finalizers of the set.
    let mut owner = set.owner_ref(&())?;
    owner.controller = Some(true);
    pod.owner_references_mut().push(owner);
    Some(pod)
}

/// Returns the revision of the newest template that the controller has seen.
pub(super) fn update_revision(set: &StatefulSet) -> Option<&str> {
    set.status.as_ref()?.update_revision.as_deref()
}

pub(super) fn named(name: &str, template: ObjectMeta) -> ObjectMeta {
    let ObjectMeta { labels, annotations, finalizers, .. } = template;
    ObjectMeta {
        name: Some(name.to_owned()),
        labels,
        annotations,
        finalizers,
        ..ObjectMeta::default()
    }
}
