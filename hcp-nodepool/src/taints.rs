//! Decides whether a pod tolerates a taint.

use k8s_openapi::api::core::v1::{Pod, Taint};

/// The key of the taint of a cordoned node.
pub(crate) const CORDON: &str = "node.kubernetes.io/unschedulable";

pub(crate) fn tolerates_cordon(pod: &Pod) -> bool {
    let (key, effect) = (CORDON.to_owned(), "NoSchedule".to_owned());
    tolerates(pod, &Taint { key, effect, ..Taint::default() })
}

/// Source: Kubernetes, `Toleration.ToleratesTaint`.
pub(crate) fn tolerates(pod: &Pod, taint: &Taint) -> bool {
    let fits = |given: Option<&str>, own: &str| ["", own].contains(&given.unwrap_or_default());
    pod.spec.iter().flat_map(|spec| &spec.tolerations).flatten().any(|toleration| {
        let [given, own] = [&toleration.value, &taint.value].map(Option::as_deref);
        fits(toleration.effect.as_deref(), &taint.effect)
            && fits(toleration.key.as_deref(), &taint.key)
            && (toleration.operator.as_deref() == Some("Exists")
                || given.unwrap_or_default() == own.unwrap_or_default())
    })
}
