//! The pods that unpack a backup on the volumes of members that still serve.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::workloads::{PodView, containers};

/// The label `app` of such a pod. Its name is this, a dash, and that of its member.
pub(crate) const PREPARER: &str = "hcp-prepare";
/// The annotation that identifies the data which the pod unpacks.
pub(crate) const PREPARES: &str = "hcp/prepares";

#[derive(Clone, Debug, Default)]
pub(crate) struct Preparer {
    pub(crate) pod: PodView,
    /// The value of [`PREPARES`].
    pub(crate) data: String,
    /// `true` if the data are complete, and the pod waits for the swap.
    pub(crate) is_done: bool,
}

impl Preparer {
    pub(super) fn read(pod: &Pod) -> Option<Self> {
        pod.labels().get("app").filter(|app| *app == PREPARER)?;
        let status = pod.status.clone().unwrap_or_default();
        let exit = containers(pod).find_map(|container| {
            container.state.as_ref()?.terminated.as_ref().filter(|exit| exit.exit_code != 0)
        });
        let last_words = exit.and_then(|exit| exit.message.as_deref()?.trim_end().lines().last());
        let mut view = PodView::read(pod, None);
        if let Some(cause) = last_words.or(status.message.as_deref()) {
            view.failure = Some(format!("has failed: {cause}"));
        }
        Some(Self {
            pod: view,
            data: pod.annotations().get(PREPARES).cloned().unwrap_or_default(),
            is_done: status.phase.as_deref() == Some("Running"),
        })
    }
}
