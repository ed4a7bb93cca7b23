//! Replaces a member whose template starts etcd with the state `new`, and edits no template. Pure.
//!
//! The controller of a `StatefulSet` creates no pod whose claim is being deleted. So a finalizer on
//! the old claim keeps the member's name free for a *joining pod*: the pod of the template, with
//! `--initial-cluster-state=existing`. The empty claim is created only when that pod exists. Later
//! pods of the controller find a write-ahead log, and etcd then ignores the state.

#[cfg(test)]
mod tests;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::{Resource as _, ResourceExt as _};
use serde_json::json;

use super::controller_pod::{controller_pod, named, update_revision};
use super::layout::Layout;

/// The finalizer of the old claim, until the joining pod exists.
pub(super) const HOLD: &str = "etcd.hcp/join-v1";
/// The annotation of a joining pod. Its value is the UID of the old claim.
const REPLACES: &str = "etcd.hcp/replaces-claim-v1";

/// The next step from the old pod and claim to the new ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum JoinStep {
    HoldClaim,
    DeleteClaim,
    DeletePod,
    CreatePod,
    ReleaseClaim,
    CreateClaim,
    /// Kubernetes is removing the old pod or claim.
    Wait,
    /// The member has a claim other than the old one.
    Done,
}

impl JoinStep {
    pub(super) const fn id(self) -> &'static str {
        match self {
            Self::HoldClaim => "hold-claim",
            Self::DeleteClaim => "delete-claim",
            Self::DeletePod => "delete-pod",
            Self::CreatePod => "create-pod",
            Self::ReleaseClaim => "release-claim",
            Self::CreateClaim => "create-claim",
            Self::Wait => "wait",
            Self::Done => "done",
        }
    }

    /// Decides from a pod, and a claim that was read after it. `old` is the UID of the old claim.
    pub(super) fn next(
        old: &str,
        pod: Option<&Pod>,
        claim: Option<&PersistentVolumeClaim>,
    ) -> Self {
        match (pod, claim) {
            (_, Some(claim)) if claim.uid().as_deref() != Some(old) => Self::Done,
            (_, Some(claim)) if claim.metadata.deletion_timestamp.is_none() => {
                if is_held(claim) {
                    Self::DeleteClaim
                } else {
                    Self::HoldClaim
                }
            }
            (None, _) => Self::CreatePod,
            (Some(pod), _) if pod.metadata.deletion_timestamp.is_some() => Self::Wait,
            (Some(pod), _) if claim_to_replace(pod) != Some(old) => Self::DeletePod,
            (_, Some(claim)) if is_held(claim) => Self::ReleaseClaim,
            (_, Some(_)) => Self::Wait,
            (_, None) => Self::CreateClaim,
        }
    }
}

pub(super) fn is_held(claim: &PersistentVolumeClaim) -> bool {
    claim.finalizers().iter().any(|finalizer| finalizer == HOLD)
}

/// Returns the UID of the old claim, if this is a joining pod that has no volume yet.
pub(super) fn claim_to_replace(pod: &Pod) -> Option<&str> {
    let is_scheduled = pod.spec.as_ref()?.node_name.is_some();
    pod.annotations().get(REPLACES).filter(|_| !is_scheduled).map(String::as_str)
}

/// Returns the joining pod, or `None` while the controller has not seen the latest template.
///
/// It has the owner and the revision of the controller's own pods, so the controller keeps it.
pub(super) fn joining_pod(layout: &Layout<'_>, name: &str, old_claim: &str) -> Option<Pod> {
    let observed = layout.set.status.as_ref()?.observed_generation;
    let is_seen =
        observed == layout.set.metadata.generation && update_revision(layout.set).is_some();
    let mut pod = controller_pod(layout.set, name).filter(|_| is_seen)?;
    let spec = pod.spec.as_mut()?;
    let etcd = spec.containers.iter_mut().find(|etcd| etcd.name == layout.container.name)?;
    // Its log cannot be read while it restarts, but the planner needs the cause of each exit.
    etcd.termination_message_policy = Some("FallbackToLogsOnError".to_owned());
    // The last of two flags counts, but etcd refuses a flag beside its variable.
    etcd.args.get_or_insert_default().push("--initial-cluster-state=existing".to_owned());
    if let Some(variables) = &mut etcd.env {
        variables.retain(|variable| variable.name != "ETCD_INITIAL_CLUSTER_STATE");
    }
    pod.annotations_mut().insert(REPLACES.to_owned(), old_claim.to_owned());
    Some(pod)
}

/// Returns the claim that the controller would create for the data of this pod.
pub(super) fn empty_claim(layout: &Layout<'_>, pod: &str) -> Option<PersistentVolumeClaim> {
    let template = layout.claim()?;
    let metadata = named(&format!("{}-{pod}", template.name_any()), template.metadata.clone());
    let mut claim = PersistentVolumeClaim { metadata, spec: template.spec.clone(), status: None };
    claim.labels_mut().extend(layout.spec.selector.match_labels.clone().unwrap_or_default());
    Some(claim)
}

/// Returns the object that puts a pod into the DNS of a Service, or `None` if it has no address.
///
/// A member refuses a peer whose address belongs to no name of its certificate. A joining etcd
/// exits at once after such a refusal, so its pod is not ready for long enough to get a record.
pub(super) fn dns_record(pod: &Pod, service: &str) -> Option<EndpointSlice> {
    let address = pod.status.as_ref()?.pod_ip.as_ref()?;
    let slice = json!({
        "metadata": {
            "name": dns_record_name(&pod.name_any()),
            "ownerReferences": [pod.owner_ref(&())?],
            "labels": {
                "kubernetes.io/service-name": service,
                "endpointslice.kubernetes.io/managed-by": "etcd.hcp",
            },
        },
        "addressType": if address.contains(':') { "IPv6" } else { "IPv4" },
        "endpoints": [{
            "addresses": [address], "hostname": pod.name_any(), "conditions": { "ready": true },
        }],
    });
    serde_json::from_value(slice).ok()
}

pub(super) fn dns_record_name(pod: &str) -> String {
    format!("hcp-join-{pod}")
}
