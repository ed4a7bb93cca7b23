//! Applies one effect.

use hcp_core::pause::HELD_NODES_ANNOTATION;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::connection::{Connection, boxed};
use super::stop::{delete_pods, kill_servers, scale_all};
use super::{
    addresses, capture, copy, etcd, hosted_nodes, hub, network, pausing, placement, preparers,
    remove, saved_roots, script, send, trial, trial_cluster,
};
use crate::runbooks::data::effect::{Effect, Outcome};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::hosts::protection;
use crate::runbooks::data::view::machines::PAUSED;
use crate::runbooks::data::view::object::{CAPI_CLUSTER, HAS_BEEN_AVAILABLE, ObjectId, RUN};
use crate::runbooks::data::view::workloads::{RECOVERY_JOB, RESTORE};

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
        Effect::RecreateNodes(nodes) => return boxed(|| hosted_nodes::recreate(at, nodes)).await,
        Effect::SaveNodes(nodes) => boxed(|| hosted_nodes::save(at, nodes)),
        Effect::NoteHeldNodes(cluster, nodes) => boxed(|| {
            patch(
                at,
                cluster,
                json!({ "metadata": { "annotations": { HELD_NODES_ANNOTATION: nodes } } }),
            )
        }),
        Effect::FenceNode(node) => boxed(|| placement::fence(at, node)),
        Effect::RetainVolume(volume) => boxed(|| placement::retain(at, volume)),
        Effect::DeleteClaim(name) => {
            boxed(|| delete_in_plane(at, "PersistentVolumeClaim", name, None))
        }
        Effect::DeleteSecret(name) => boxed(|| delete_in_plane(at, "Secret", name, None)),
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
        Effect::RestartDns => boxed(|| addresses::restart_dns(at)),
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

async fn delete_in_plane(
    at: Connection<'_>,
    kind: &str,
    name: &str,
    uid: Option<&str>,
) -> Result<(), Fault> {
    at.in_plane("v1", kind).delete(name, uid).await
}
