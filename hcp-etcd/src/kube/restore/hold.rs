//! Stops the members, keeps them down with a finalizer, and lets them start again.

use futures_util::FutureExt as _;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::json;

use super::helper;
use super::place::{SetPlace, accepting};
use super::view::{HOLD, MemberView, SetView, is_held, is_stopped, node_of};
use super::waiting::Attempt;
use crate::kube::KubeError;
use crate::kube::controller_pod::controller_pod;
use crate::kube::discovery::answer;

const ADD: &str = "finalizers";
const REMOVE: &str = "$deleteFromPrimitiveList/finalizers";

/// Makes the next step towards members that are stopped, and cannot start.
pub(super) async fn hold(place: SetPlace<'_>, view: &SetView) -> Attempt<()> {
    let mut missing = Vec::new();
    let mut is_blocked = false;
    for member in &view.members {
        let name = &member.name;
        if let Some(helper) = member.deleted_claim().and(member.helper.as_deref()) {
            place.delete(helper).await?;
            missing.extend(view.silence(helper).map(|silence| view.describe([&silence])));
        }
        let Some(pod) = member.pod.as_deref() else {
            // The controller creates no ordered pod behind one that terminates.
            missing.extend((!is_blocked).then(|| {
                format!("the StatefulSet has not created the pod {name}; see its events")
            }));
            continue;
        };
        if pod.metadata.deletion_timestamp.is_none() {
            change_hold(place, pod, ADD).await?;
            place.delete(pod).await?;
        }
        if is_held(pod) && is_stopped(pod) {
            is_blocked |= view.is_ordered();
        } else if let Some(silence) = view.silence(pod) {
            missing.push(view.describe([&silence]));
        } else {
            missing.push(format!(
                "the pod {name} has not stopped on node {}",
                node_of(pod).unwrap_or("(none)")
            ));
        }
    }
    if !missing.is_empty() {
        return Ok(Err(missing.join("\n  ")));
    }
    // A held pod keeps its deleted claim. Only one member is free at a time, so empty members get no quorum.
    let Some(member) = view.members.iter().find(|member| member.deleted_claim().is_some()) else {
        return Ok(Ok(()));
    };
    if let Some(pod) = &member.pod {
        change_hold(place, pod, REMOVE).await?;
    }
    Ok(Err(format!(
        "the volume claim of {} is being deleted; the member gets a new volume",
        member.name
    )))
}

/// Deletes the helpers, and lets the controller create the pods again. Returns `false` if nothing was left.
pub(super) async fn release(place: SetPlace<'_>, members: &[String]) -> Result<bool, KubeError> {
    let mut has_found = false;
    for member in members {
        if let Some(helper) = place.get(&helper::name_of(member)).await?.filter(helper::is_ours) {
            place.delete(&helper).await?;
            has_found |= helper.metadata.deletion_timestamp.is_none();
        }
    }
    for member in members {
        if let Some(pod) = place.get(member).await?.filter(is_held) {
            change_hold(place, &pod, REMOVE).await?;
            has_found = true;
        }
    }
    Ok(has_found)
}

/// Creates the pod of a [blocked](SetView::blocked) member in place of the controller.
pub(super) async fn start(
    place: SetPlace<'_>,
    view: &SetView,
    member: &MemberView,
) -> Result<(), KubeError> {
    let Some(pod) = controller_pod(&view.set, &member.name).filter(|_| member.pod.is_none()) else {
        return Ok(());
    };
    let what = format!(
        "create the pod {} in place of the StatefulSet controller, which waits for an earlier pod \
         to be ready",
        member.name
    );
    answer(what, place.api().create(&PostParams::default(), &pod).map(accepting(&[409]))).await
}

async fn change_hold(place: SetPlace<'_>, pod: &Pod, directive: &str) -> Result<(), KubeError> {
    let name = pod.name_any();
    let mut metadata = json!({ "uid": pod.uid(), directive: [HOLD] });
    if directive == ADD {
        // A pod that somebody has just deleted takes no finalizer. A conflict makes the caller read again.
        metadata["resourceVersion"] = json!(pod.resource_version());
    }
    let patch = Patch::Strategic(json!({ "metadata": metadata }));
    let what = format!("change the finalizers of the pod {name}");
    answer(
        what,
        place.api::<Pod>().patch(&name, &PatchParams::default(), &patch).map(accepting(&[404])),
    )
    .await
}
