//! Decides whether a pod tolerates a taint.

use hcp_core::internal::scheduling::{self, CORDON};
use k8s_openapi::api::core::v1::{Pod, Taint};

pub(crate) fn tolerates_cordon(pod: &Pod) -> bool {
    let (key, effect) = (CORDON.to_owned(), "NoSchedule".to_owned());
    tolerates(pod, &Taint { key, effect, ..Taint::default() })
}

pub(crate) fn tolerates(pod: &Pod, taint: &Taint) -> bool {
    let tolerations = pod.spec.as_ref().and_then(|spec| spec.tolerations.as_deref());
    scheduling::tolerates(tolerations.unwrap_or_default(), taint)
}
