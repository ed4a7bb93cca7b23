//! Finds out whether the server of a gate can return only after the update of a drained node.

use std::error::Error;

use ::kube::{Client, ResourceExt as _};
use k8s_openapi::api::core::v1::{Node, Pod};

use super::pod_choice::{Selects, workload_of};
use super::record::DrainRecord;
use super::tenant;
use crate::drain::{has_finished, is_ready};
use crate::node::responds;

/// Returns `true` if a workload of the server had a pod on the node, and now waits for the node.
pub(in crate::kube) async fn waits_for(node: &Node, is_server: &Selects, client: &Client) -> bool {
    for workload in DrainRecord(node).servers() {
        let Some((namespace, _)) = workload.split_once('/') else { continue };
        let is_member =
            |pod: &Pod| workload_of(pod) == workload && is_server(pod) && !has_finished(pod);
        match tenant::pods_in(client, namespace, is_member).await {
            Ok(pods) if is_stranded(&pods, node) => return true,
            Ok(_) => {}
            Err(error) => tracing::warn!(
                error = &error as &dyn Error,
                "a check after the drain (a gate) cannot reach its server, such as Prometheus; \
                 the check is skipped only if that server is known to be unable to run until the \
                 drained node is back, and the server's pods cannot be listed to find that out; \
                 a check that is not skipped holds up the node and is repeated; check the \
                 connection to the API server, and the permission to list pods"
            ),
        }
    }
    false
}

/// A ready replica should have answered, so the silence then has another cause.
fn is_stranded(pods: &[Pod], node: &Node) -> bool {
    let waits = |pod: &Pod| match pod.spec.as_ref().and_then(|spec| spec.node_name.as_ref()) {
        Some(name) => *name == node.name_any() && !responds(node),
        None => fits_no_node(pod),
    };
    pods.iter().any(waits) && pods.iter().all(|pod| waits(pod) || !is_ready(pod))
}

fn fits_no_node(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
    conditions.any(|condition| condition.type_ == "PodScheduled" && condition.status == "False")
}
