//! Applies one effect.

use futures_util::future::{try_join, try_join_all};
use hcp_etcd::{Clock as _, SystemClock};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::connection::{Connection, boxed};
use super::{
    capture, copy, etcd, hub, network, pausing, preparers, remove, saved_roots, script, send,
    side_pod, trial, trial_cluster,
};
use crate::runbooks::effect::{Effect, Outcome, Scale};
use crate::runbooks::error::Fault;
use crate::runbooks::view::hosts::protection;
use crate::runbooks::view::machines::PAUSED;
use crate::runbooks::view::object::{CAPI_CLUSTER, HAS_BEEN_AVAILABLE, ObjectId, RUN};
use crate::runbooks::view::workloads::{
    DEPLOYMENT, RECOVERY_JOB, RESTORE, STOPPED_AT, STOPPED_REPLICAS,
};

/// The annotation of a Job that a runbook has suspended. Its value is the number of this format.
const SUSPENDED: &str = "hcp/suspended";

pub(crate) async fn apply(at: Connection<'_>, effect: &Effect) -> Result<Outcome, Fault> {
    let change = match effect {
        Effect::Pause(proof) => return boxed(|| pausing::pause(at, *proof)).await,
        Effect::Unpause => return boxed(|| pausing::unpause(at)).await,
        Effect::ResumeRecoveryJob => return boxed(|| resume_recovery_job(at)).await,
        Effect::BackUp => return boxed(|| etcd::back_up(at)).await,
        Effect::BackUpWhole(objects) => return boxed(|| capture::back_up(at, objects)).await,
        Effect::SendBackup(backup, pods) => return boxed(|| send::to_pods(at, backup, pods)).await,
        Effect::SendTail(base) => return boxed(|| etcd::send_tail(at, base)).await,
        Effect::StartPreparers(script, members) => {
            return boxed(|| preparers::start(at, script, members)).await;
        }
        Effect::SwapData(pods) => boxed(|| preparers::swap(at, pods)),
        Effect::DeletePreparers(pods) => boxed(|| delete_pods(at, pods, None)),
        Effect::KillServers(servers, pods) => boxed(|| kill_servers(at, servers, pods)),
        Effect::RunTrial(_) | Effect::TryCluster(_) if at.all.options.skip_trial => {
            return Ok(Outcome::Unchanged);
        }
        Effect::TryCluster(cluster) => boxed(|| trial_cluster::run(at, cluster)),
        Effect::RunTrial(backup) => boxed(|| trial::run(at, backup)),
        Effect::SetPausedUntil(root, until) => {
            boxed(|| patch(at, root, json!({ "spec": { "pausedUntil": until } })))
        }
        Effect::SetMachinePause(objects, value) => {
            boxed(|| set_machine_pause(at, objects, value.as_deref()))
        }
        Effect::Scale(workloads) => boxed(|| scale_all(at, workloads)),
        Effect::DeletePod { name, uid } => boxed(|| delete_in_plane(at, "Pod", name, Some(uid))),
        Effect::SuspendRecoveryJob => boxed(|| set_suspended(at, true)),
        Effect::SetHandsOff(reason) => boxed(|| etcd::set_hands_off(at, reason.as_deref())),
        Effect::AcceptCluster => boxed(|| etcd::accept_cluster(at)),
        Effect::SetRepairHistory(history) => boxed(|| etcd::set_history(at, history)),
        Effect::WriteBundle(backup, objects) => boxed(|| copy::bundle(at, backup, objects)),
        Effect::WriteUrl(backup) => boxed(|| script::renew_url(at, backup)),
        Effect::DeleteUrl => boxed(|| delete_in_plane(at, "Secret", RESTORE, None)),
        Effect::AddScript(arguments) => boxed(|| script::set(at, Some(arguments))),
        Effect::RemoveScript => boxed(|| script::set(at, None)),
        Effect::DisarmAlarms => boxed(|| etcd::disarm(at)),
        Effect::CreateNamespaces => boxed(|| copy::namespaces(at)),
        Effect::CopyLease => boxed(|| copy::lease(at)),
        Effect::CopyEtcd => boxed(|| copy::etcd(at)),
        Effect::CopySettings(originals) => boxed(|| copy::settings(at, originals)),
        Effect::CopyMissing(originals) | Effect::CopyHosts(originals) => {
            boxed(|| copy::missing(at, originals))
        }
        Effect::CopyMachines(originals) => boxed(|| copy::machines(at, originals)),
        Effect::CopyRoot(origin, root) => boxed(|| copy::root(at, *origin, root)),
        Effect::CopyPoolStatus(origin, pool) => boxed(|| copy::pool_status(at, *origin, pool)),
        Effect::Mark(object) => {
            boxed(|| patch(at, object, json!({ "metadata": { "annotations": { RUN: at.run } } })))
        }
        Effect::MarkNamespace => boxed(|| remove::mark_namespace(at, RUN)),
        Effect::ForgetAvailability(cluster) => {
            let annotations = json!({ HAS_BEEN_AVAILABLE: null });
            boxed(|| patch(at, cluster, json!({ "metadata": { "annotations": annotations } })))
        }
        Effect::LabelPlane(plane, name) => {
            boxed(|| patch(at, plane, json!({ "metadata": { "labels": { CAPI_CLUSTER: name } } })))
        }
        Effect::SetOwners(object, owners) => {
            boxed(|| patch(at, object, json!({ "metadata": { "ownerReferences": owners } })))
        }
        Effect::RestartNetwork(pods) => boxed(|| network::delete(at, pods)),
        Effect::ChangeHub(cluster, change) => boxed(|| hub::change(at, cluster, change)),
        Effect::ProtectHosts(objects) => boxed(|| protect(at, objects)),
        Effect::SaveRoots(roots) => boxed(|| saved_roots::save(at, roots)),
        Effect::DeleteSavedRoots => boxed(|| saved_roots::delete(at)),
        Effect::Delete(objects) => boxed(|| delete(at, objects)),
        Effect::DeleteLease(lease) => boxed(|| delete(at, std::slice::from_ref(lease))),
        Effect::RemoveRoots(removal) | Effect::ForgetHosts(removal) => {
            boxed(|| remove::objects(at, removal))
        }
        Effect::RemoveSide(removal) => boxed(|| remove::side(at, removal)),
        Effect::DeleteNamespace(uid) => boxed(|| remove::namespace(at, uid)),
    };
    change.await.map(|()| Outcome::Changed)
}

/// Changes an object, unless another one has taken its name.
async fn patch(at: Connection<'_>, object: &ObjectId, mut change: Value) -> Result<(), Fault> {
    change["metadata"]["uid"] = object.uid.as_str().into();
    at.collection_of(object).merge(&object.name, change).await
}

async fn set_machine_pause(
    at: Connection<'_>,
    objects: &[ObjectId],
    value: Option<&str>,
) -> Result<(), Fault> {
    for object in objects {
        patch(at, object, json!({ "metadata": { "annotations": { PAUSED: value } } })).await?;
    }
    Ok(())
}

async fn protect(at: Connection<'_>, objects: &[ObjectId]) -> Result<(), Fault> {
    for object in objects {
        patch(at, object, protection(object.kind())).await?;
    }
    Ok(())
}

async fn scale_all(at: Connection<'_>, workloads: &[Scale]) -> Result<(), Fault> {
    let requests: Vec<_> = workloads.iter().map(|workload| scale(at, workload)).collect();
    try_join_all(requests).await.map(drop)
}

async fn scale(at: Connection<'_>, Scale { kind, name, replicas }: &Scale) -> Result<(), Fault> {
    let workloads = at.in_plane("apps/v1", kind);
    let Some(workload) = workloads.get(name).await? else { return Ok(()) };
    if workload.data["spec"]["replicas"] == *replicas {
        return Ok(());
    }
    workloads.update(&workload, scaled(&workload, *replicas)).await
}

/// Sends all requests at once. If ours were the second deletion, a kubelet might ignore its shorter
/// grace period. If it came before the scale-down, new pods would start.
async fn kill_servers(at: Connection<'_>, servers: &[Scale], pods: &[String]) -> Result<(), Fault> {
    let deployments = at.in_plane("apps/v1", DEPLOYMENT);
    let reads: Vec<_> = servers.iter().map(|server| deployments.get(&server.name)).collect();
    let found = try_join_all(reads).await?;
    let running = found.iter().flatten().filter(|server| server.data["spec"]["replicas"] != 0);
    let names: Vec<_> = running.map(|server| (server.name_any(), scaled(server, 0))).collect();
    let stops: Vec<_> =
        names.iter().map(|(name, change)| deployments.merge(name, change.clone())).collect();
    // With 0, the API server would remove a pod before its process has ended.
    try_join(try_join_all(stops), delete_pods(at, pods, Some(1))).await.map(drop)
}

/// Returns the patch that scales a workload. A stop notes the earlier replicas, and its time.
fn scaled(workload: &DynamicObject, replicas: i32) -> Value {
    let before = (replicas == 0).then(|| workload.data["spec"]["replicas"].to_string());
    let time = before.as_ref().map(|_| SystemClock.now());
    let metadata = json!({ "annotations": { STOPPED_REPLICAS: before, STOPPED_AT: time } });
    json!({ "metadata": metadata, "spec": { "replicas": replicas } })
}

/// Lets the Job go on, if a runbook has suspended it.
async fn resume_recovery_job(at: Connection<'_>) -> Result<Outcome, Fault> {
    let job = at.in_plane("batch/v1", "Job").get(RECOVERY_JOB).await?;
    if !job.is_some_and(|job| job.annotations().contains_key(SUSPENDED)) {
        return Ok(Outcome::Unchanged);
    }
    set_suspended(at, false).await.map(|()| Outcome::Changed)
}

async fn set_suspended(at: Connection<'_>, suspend: bool) -> Result<(), Fault> {
    let metadata = json!({ "annotations": { SUSPENDED: suspend.then_some("1") } });
    let change = json!({ "metadata": metadata, "spec": { "suspend": suspend } });
    at.in_plane("batch/v1", "Job").merge(RECOVERY_JOB, change).await
}

async fn delete(at: Connection<'_>, objects: &[ObjectId]) -> Result<(), Fault> {
    for object in objects {
        at.collection_of(object).delete(&object.name, Some(&object.uid)).await?;
    }
    Ok(())
}

async fn delete_pods(at: Connection<'_>, pods: &[String], grace: Option<u32>) -> Result<(), Fault> {
    let requests: Vec<_> = pods.iter().map(|pod| side_pod::delete_within(at, pod, grace)).collect();
    try_join_all(requests).await.map(drop)
}

async fn delete_in_plane(
    at: Connection<'_>,
    kind: &str,
    name: &str,
    uid: Option<&str>,
) -> Result<(), Fault> {
    at.in_plane("v1", kind).delete(name, uid).await
}
