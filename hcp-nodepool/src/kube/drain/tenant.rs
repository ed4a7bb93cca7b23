//! Lists and watches the objects of a hosted cluster. Its users can create any number of them, so memory has limits.

use std::collections::HashMap;
use std::future::ready;
use std::hash::{BuildHasher as _, RandomState};

use ::kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, ListParams};
use ::kube::runtime::WatchStreamExt as _;
use ::kube::runtime::watcher::{self, Event, watcher};
use ::kube::{Client, ResourceExt as _};
use futures_util::{Stream, TryStreamExt as _};
use hcp_core::list_within;
use k8s_openapi::api::core::v1::{Node, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;

use super::placement::pin;
use crate::drain::{is_static, is_system};
use crate::kube::ControllerError;
use crate::node::{is_cordoned, is_ready, refusal};

/// The memory for all nodes, in bytes. It is enough for some thousands.
const NODES: usize = 64 << 20;
/// The memory for the pods of one node, or for all budgets, in bytes.
const OTHERS: usize = 16 << 20;
/// The number of nodes in one answer to a watcher. Each may have megabytes.
const WATCHED_PAGE: u32 = 10;
/// The number of nodes whose state a watch remembers.
const REMEMBERED: usize = 100_000;

/// Returns the nodes for which `is_wanted` holds, without their images and nearly all managed fields.
pub(in crate::kube) async fn nodes(
    api: &Api<Node>,
    which: &ListParams,
    is_wanted: impl Fn(&Node) -> bool,
) -> Result<Vec<Node>, ControllerError> {
    let slim = |mut node: Node| {
        node.metadata.managed_fields = super::cordon::slim_fields(&node);
        node.status.iter_mut().for_each(|status| status.images = None);
        is_wanted(&node).then_some(node)
    };
    list_within(api, which, NODES, slim).await.map_err(ControllerError::api("list the nodes"))
}

/// Returns the pods of a node, without their containers and nearly all managed fields.
pub(in crate::kube) async fn pods_on(
    client: &Client,
    node: &str,
) -> Result<Vec<Pod>, ControllerError> {
    wanted_pods_on(client, node, |_| true).await
}

/// Returns the wanted pods of a node, in the same form. `is_wanted` sees whole pods.
pub(in crate::kube) async fn wanted_pods_on(
    client: &Client,
    node: &str,
    mut is_wanted: impl FnMut(&Pod) -> bool,
) -> Result<Vec<Pod>, ControllerError> {
    let on_node = ListParams::default().fields(&format!("spec.nodeName={node}"));
    let keep = |pod: Pod| is_wanted(&pod).then(|| slim(pod));
    let pods = list_within(&Api::all(client.clone()), &on_node, OTHERS, keep).await;
    pods.map_err(ControllerError::api(format!("list the pods of node {node}")))
}

/// Returns the wanted pods of a namespace, in the same form.
pub(in crate::kube) async fn pods_in(
    client: &Client,
    namespace: &str,
    mut is_wanted: impl FnMut(&Pod) -> bool,
) -> Result<Vec<Pod>, ControllerError> {
    let keep = |pod: Pod| is_wanted(&pod).then(|| slim(pod));
    list_within(&Api::namespaced(client.clone(), namespace), &ListParams::default(), NODES, keep)
        .await
        .map_err(ControllerError::api(format!("list the pods in {namespace}")))
}

fn slim(mut pod: Pod) -> Pod {
    pod.metadata.managed_fields = pin(&pod).map(|entry| vec![entry]);
    if let Some(spec) = &mut pod.spec {
        (spec.containers, spec.init_containers) = (Vec::new(), None);
    }
    // The containers of these pods show whether a status is from before a reboot.
    if !is_static(&pod)
        && !is_system(&pod)
        && let Some(status) = &mut pod.status
    {
        (status.container_statuses, status.init_container_statuses) = (None, None);
    }
    pod
}

/// Returns the number of pods that a workload wants, or `None` for another kind or without the permission.
pub(in crate::kube) async fn replicas(
    client: &Client,
    kind: &str,
    namespace: &str,
    name: &str,
) -> Result<Option<usize>, ControllerError> {
    if !["Deployment", "ReplicaSet", "StatefulSet"].contains(&kind) {
        return Ok(None);
    }
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", kind));
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource);
    let found = api.get_opt(name).await;
    match found.map_err(ControllerError::api(format!("read {kind} {namespace}/{name}"))) {
        Ok(Some(found)) if found.metadata.deletion_timestamp.is_none() => {
            Ok(found.data["spec"]["replicas"].as_u64().and_then(|count| count.try_into().ok()))
        }
        Ok(_) => Ok(Some(0)),
        Err(error) if error.is_forbidden() => Ok(None),
        Err(error) => Err(error),
    }
}

pub(in crate::kube) async fn budgets(
    client: &Client,
) -> Result<Vec<PodDisruptionBudget>, ControllerError> {
    let slim = |mut budget: PodDisruptionBudget| {
        budget.metadata.managed_fields = None;
        Some(budget)
    };
    let found = list_within(&Api::all(client.clone()), &ListParams::default(), OTHERS, slim).await;
    found.map_err(ControllerError::api("list the PodDisruptionBudgets"))
}

/// Lists the pods to which a budget applies.
pub(in crate::kube) async fn pods_of(
    client: &Client,
    budget: &PodDisruptionBudget,
) -> Result<Vec<Pod>, ControllerError> {
    let namespace = budget.namespace().unwrap_or_default();
    let selector = budget.spec.as_ref().and_then(|spec| spec.selector.clone()?.try_into().ok());
    let selected = ListParams::default().labels_from(&selector.unwrap_or_default());
    let covered = |pod: Pod| crate::drain::covers(budget, &pod).then_some(pod);
    list_within(&Api::namespaced(client.clone(), &namespace), &selected, OTHERS, covered)
        .await
        .map_err(ControllerError::api(format!("list the pods in {namespace}")))
}

/// Yields a node when it appears, goes out of service, returns, or is deleted. The rest of its status does not concern a rollout.
pub(in crate::kube) fn node_changes(api: Api<Node>) -> impl Stream<Item = watcher::Result<Node>> {
    let (hasher, mut known) = (RandomState::new(), HashMap::new());
    let events = watcher(api, watcher::Config::default().page_size(WATCHED_PAGE));
    events.default_backoff().try_filter_map(move |event| {
        let key = |node: &Node| hasher.hash_one((node.name_any(), node.uid()));
        if known.len() >= REMEMBERED {
            known.clear();
        }
        ready(Ok(match event {
            Event::Init | Event::InitDone => None,
            Event::Delete(node) => {
                known.remove(&key(&node));
                Some(node)
            }
            Event::InitApply(node) | Event::Apply(node) => {
                let state = service(&node);
                (known.insert(key(&node), state) != Some(state)).then_some(node)
            }
        }))
    })
}

fn service(node: &Node) -> [bool; 4] {
    let is_deleted = node.metadata.deletion_timestamp.is_some();
    [is_ready(node), is_cordoned(node), refusal(node).is_some(), is_deleted]
}
