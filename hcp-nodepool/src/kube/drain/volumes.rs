//! The volumes that a drained node still has. Pure.
//!
//! The status of the Node has them, so the host needs no permission for `VolumeAttachment`s.

use std::collections::BTreeSet;

use jiff::SignedDuration;
use k8s_openapi::api::core::v1::{Node, Pod};

use crate::drain::has_finished;

/// The time in which a kubelet unmounts the volumes of a removed pod, and reports that. It updates its Node every ten seconds.
pub(in crate::kube) const UNMOUNT: SignedDuration = SignedDuration::from_secs(30);

pub(in crate::kube) fn mounted(node: &Node) -> &[String] {
    node.status.as_ref().and_then(|status| status.volumes_in_use.as_deref()).unwrap_or_default()
}

/// Returns the attached volumes that none of the remaining `pods` needs.
///
/// A Node does not say which claim a volume belongs to. So mounted volumes count as those of the
/// remaining pods, unless there are more of them than these pods have claims.
pub(in crate::kube) fn to_detach(node: &Node, pods: &[Pod]) -> Vec<String> {
    let Some(status) = &node.status else { return Vec::new() };
    let mut claims = BTreeSet::new();
    for pod in pods.iter().filter(|pod| !has_finished(pod)) {
        for volume in pod.spec.iter().flat_map(|spec| &spec.volumes).flatten() {
            if let Some(claim) = &volume.persistent_volume_claim {
                claims.insert((&pod.metadata.namespace, &claim.claim_name));
            } else if volume.ephemeral.is_some() {
                claims.insert((&pod.metadata.uid, &volume.name));
            }
        }
    }
    let mounted = mounted(node);
    let needed = if mounted.len() <= claims.len() { mounted } else { &[] };
    let attached = status.volumes_attached.iter().flatten().map(|volume| &volume.name);
    let all: BTreeSet<_> = attached.chain(mounted).collect();
    all.into_iter().filter(|name| !needed.contains(name)).cloned().collect()
}
