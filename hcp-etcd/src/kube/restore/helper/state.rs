//! [`Helper`]: the state of a helper pod. Pure.

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};
use kube::ResourceExt as _;

use super::{HELPER, HOLD, IMAGE, RECEIVE, TOOLS, UNPACK};
use crate::kube::restore::view::{containers, node_of, problem_of};
use hcp_core::internal::denial::one_line;

#[derive(Debug, PartialEq, Eq)]
pub(in crate::kube::restore) enum Helper {
    /// The pod belongs to another restore, or has another purpose.
    Outdated,
    Waiting(String),
    Receiving,
    /// The pod has the data, or has passed its trial.
    Ready,
    Failed(String),
}

impl Helper {
    pub(in crate::kube::restore) fn of(pod: &Pod, token: &str) -> Self {
        let place = node_of(pod).map(|node| format!(" on node {node}")).unwrap_or_default();
        if pod.metadata.deletion_timestamp.is_some() {
            return Self::Waiting(format!("is terminating{place}"));
        } else if pod.annotations().get(HELPER).is_none_or(|own| own != token) {
            return Self::Outdated;
        }
        let status = pod.status.clone().unwrap_or_default();
        // A webhook may have added containers, such as the proxy of a service mesh, that never end.
        let open = || containers(pod).filter(|it| is_ours(&it.name) && !has_passed(it));
        let runs = |name| {
            open().any(|found| {
                found.name == name
                    && found.state.as_ref().is_some_and(|state| state.running.is_some())
            })
        };
        if let Some(problem) = open().find_map(problem_of) {
            return Self::Failed(problem);
        } else if containers(pod).any(|container| container.name == TOOLS)
            && open().next().is_none()
        {
            return Self::Ready;
        } else if matches!(status.phase.as_deref(), Some("Failed" | "Succeeded")) {
            return Self::Failed(one_line(
                status.message.as_deref().unwrap_or("the pod has ended"),
            ));
        } else if runs(HOLD) {
            return Self::Ready;
        } else if runs(RECEIVE) {
            return Self::Receiving;
        }
        let unmet = status
            .conditions
            .iter()
            .flatten()
            .filter(|condition| condition.status == "False")
            .find_map(|condition| condition.message.as_deref());
        Self::Waiting(format!(
            "is not ready{place}: {}",
            one_line(unmet.unwrap_or("see the pod's events, and check its node"))
        ))
    }
}

fn is_ours(container: &str) -> bool {
    let index = container.strip_prefix(IMAGE);
    [TOOLS, UNPACK, RECEIVE, HOLD].contains(&container)
        || index.is_some_and(|index| index.parse::<usize>().is_ok())
}

/// The programs in an image of the template are unknown, so such a container only has to get its image.
fn has_passed(container: &ContainerStatus) -> bool {
    let state = container.state.clone().unwrap_or_default();
    if !container.name.starts_with(IMAGE) {
        return state.terminated.is_some_and(|ended| ended.exit_code == 0);
    }
    let reason = state.waiting.and_then(|waiting| waiting.reason);
    state.running.is_some()
        || state.terminated.is_some()
        || matches!(
            reason.as_deref(),
            Some("CreateContainerError" | "CreateContainerConfigError" | "RunContainerError")
        )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_injected_sidecar_does_not_count() {
        let state_with = |own| {
            let statuses = json!([
                { "name": TOOLS, "state": own },
                { "name": "istio-proxy", "state": { "running": {} } },
            ]);
            let status = json!({ "phase": "Running", "containerStatuses": statuses });
            let pod = json!({ "metadata": { "annotations": { HELPER: "a" } }, "status": status });
            Helper::of(&serde_json::from_value(pod).unwrap(), "a")
        };
        assert_eq!(state_with(json!({ "terminated": { "exitCode": 0 } })), Helper::Ready);
        let failed = state_with(json!({ "terminated": { "exitCode": 1, "reason": "Error" } }));
        assert!(matches!(failed, Helper::Failed(_)), "{failed:?}");
    }
}
