//! Applies one effect.

use hcp_core::internal::HELD_NODES_ANNOTATION;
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

#[expect(clippy::too_many_lines, reason = "one arm for each effect")]
pub(crate) async fn apply(connection: Connection<'_>, effect: &Effect) -> Result<Outcome, Fault> {
    let change = match effect {
        Effect::Pause(proof) => return boxed(|| pausing::pause(connection, *proof)).await,
        Effect::Unpause => return boxed(|| pausing::unpause(connection)).await,
        Effect::ResumeRecoveryJob => return boxed(|| resume_recovery_job(connection)).await,
        Effect::BackUp => return boxed(|| etcd::back_up(connection)).await,
        Effect::BackUpWhole(objects) => {
            return boxed(|| capture::back_up(connection, objects)).await;
        }
        Effect::SendBackup(backup, pods) => {
            return boxed(|| send::to_pods(connection, backup, pods)).await;
        }
        Effect::SendTail(base) => return boxed(|| etcd::send_tail(connection, base)).await,
        Effect::StartPreparers(script, members) => {
            return boxed(|| preparers::start(connection, script, members)).await;
        }
        Effect::RecreateNodes(nodes) => {
            return boxed(|| hosted_nodes::recreate(connection, nodes)).await;
        }
        Effect::SaveNodes(nodes) => boxed(|| hosted_nodes::save(connection, nodes)),
        Effect::NoteHeldNodes(cluster, nodes) => boxed(|| {
            patch(
                connection,
                cluster,
                json!({ "metadata": { "annotations": { HELD_NODES_ANNOTATION: nodes } } }),
            )
        }),
        Effect::FenceNode(node) => boxed(|| placement::fence(connection, node)),
        Effect::RetainVolume(volume) => boxed(|| placement::retain(connection, volume)),
        Effect::DeleteClaim(name) => {
            boxed(|| delete_in_plane(connection, "PersistentVolumeClaim", name, None))
        }
        Effect::DeleteSecret(name) => boxed(|| delete_in_plane(connection, "Secret", name, None)),
        Effect::SwapData(pods) => boxed(|| preparers::swap(connection, pods)),
        Effect::DeletePreparers(pods) => boxed(|| delete_pods(connection, pods, None)),
        Effect::KillServers(servers, pods) => boxed(|| kill_servers(connection, servers, pods)),
        Effect::RunTrial(_) | Effect::TryCluster(_) if connection.shared.options.skip_trial => {
            return Ok(Outcome::Unchanged);
        }
        Effect::TryCluster(cluster) => boxed(|| trial_cluster::run(connection, cluster)),
        Effect::RunTrial(backup) => boxed(|| trial::run(connection, backup)),
        Effect::SetPausedUntil(root, until) => {
            boxed(|| patch(connection, root, json!({ "spec": { "pausedUntil": until } })))
        }
        Effect::SetMachinePause(objects, value) => {
            boxed(|| set_machine_pause(connection, objects, value.as_deref()))
        }
        Effect::Scale(workloads) => boxed(|| scale_all(connection, workloads)),
        Effect::DeletePod { name, uid } => {
            boxed(|| delete_in_plane(connection, "Pod", name, Some(uid)))
        }
        Effect::SuspendRecoveryJob => boxed(|| set_suspended(connection, true)),
        Effect::SetHandsOff(reason) => boxed(|| etcd::set_hands_off(connection, reason.as_deref())),
        Effect::AcceptCluster => boxed(|| etcd::accept_cluster(connection)),
        Effect::SetRepairHistory(history) => boxed(|| etcd::set_history(connection, history)),
        Effect::WriteUrl(backup) => boxed(|| script::renew_url(connection, backup)),
        Effect::DeleteUrl => boxed(|| delete_in_plane(connection, "Secret", RESTORE, None)),
        Effect::AddScript(arguments) => boxed(|| script::set(connection, Some(arguments))),
        Effect::RemoveScript => boxed(|| script::set(connection, None)),
        Effect::DisarmAlarms => boxed(|| etcd::disarm(connection)),
        Effect::CreateNamespaces => boxed(|| copy::namespaces(connection)),
        Effect::CopyLease => boxed(|| copy::lease(connection)),
        Effect::CopyEtcd => boxed(|| copy::etcd(connection)),
        Effect::CopySettings(originals) => boxed(|| copy::settings(connection, originals)),
        Effect::CopyMissing(originals) | Effect::CopyHosts(originals) => {
            boxed(|| copy::missing(connection, originals))
        }
        Effect::CopyMachines(originals) => boxed(|| copy::machines(connection, originals)),
        Effect::CopyRoot(origin, root) => boxed(|| copy::root(connection, *origin, root)),
        Effect::CopyPoolStatus(origin, pool) => {
            boxed(|| copy::pool_status(connection, *origin, pool))
        }
        Effect::Mark(object) => boxed(|| {
            patch(
                connection,
                object,
                json!({ "metadata": { "annotations": { RUN: connection.run } } }),
            )
        }),
        Effect::MarkNamespace => boxed(|| remove::mark_namespace(connection, RUN)),
        Effect::ForgetAvailability(cluster) => {
            let annotations = json!({ HAS_BEEN_AVAILABLE: null });
            boxed(|| {
                patch(connection, cluster, json!({ "metadata": { "annotations": annotations } }))
            })
        }
        Effect::LabelPlane(plane, name) => boxed(|| {
            patch(connection, plane, json!({ "metadata": { "labels": { CAPI_CLUSTER: name } } }))
        }),
        Effect::SetOwners(object, owners) => boxed(|| {
            patch(connection, object, json!({ "metadata": { "ownerReferences": owners } }))
        }),
        Effect::RestartNetwork(pods) => boxed(|| network::delete(connection, pods)),
        Effect::RestartDns => boxed(|| addresses::restart_dns(connection)),
        Effect::ChangeHub(cluster, change) => boxed(|| hub::change(connection, cluster, change)),
        Effect::ProtectHosts(objects) => boxed(|| protect(connection, objects)),
        Effect::SaveRoots(roots) => boxed(|| saved_roots::save(connection, roots)),
        Effect::DeleteSavedRoots => boxed(|| saved_roots::delete(connection)),
        Effect::Delete(objects) => boxed(|| delete(connection, objects)),
        Effect::DeleteLease(lease) => boxed(|| delete(connection, std::slice::from_ref(lease))),
        Effect::RemoveRoots(removal) | Effect::ForgetHosts(removal) => {
            boxed(|| remove::objects(connection, removal))
        }
        Effect::RemoveSide(removal) => boxed(|| remove::side(connection, removal)),
        Effect::DeleteNamespace(uid) => boxed(|| remove::namespace(connection, uid)),
    };
    change.await.map(|()| Outcome::Changed)
}

/// Changes an object, unless another one has taken its name.
async fn patch(
    connection: Connection<'_>,
    object: &ObjectId,
    mut change: Value,
) -> Result<(), Fault> {
    change["metadata"]["uid"] = object.uid.as_str().into();
    connection.collection_of(object).merge(&object.name, change).await
}

async fn set_machine_pause(
    connection: Connection<'_>,
    objects: &[ObjectId],
    value: Option<&str>,
) -> Result<(), Fault> {
    for object in objects {
        patch(connection, object, json!({ "metadata": { "annotations": { PAUSED: value } } }))
            .await?;
    }
    Ok(())
}

async fn protect(connection: Connection<'_>, objects: &[ObjectId]) -> Result<(), Fault> {
    for object in objects {
        patch(connection, object, protection(object.kind())).await?;
    }
    Ok(())
}

/// Lets the Job go on, if a runbook has suspended it.
async fn resume_recovery_job(connection: Connection<'_>) -> Result<Outcome, Fault> {
    let job = connection.in_plane("batch/v1", "Job").get(RECOVERY_JOB).await?;
    if !job.is_some_and(|job| job.annotations().contains_key(SUSPENDED)) {
        return Ok(Outcome::Unchanged);
    }
    set_suspended(connection, false).await.map(|()| Outcome::Changed)
}

async fn set_suspended(connection: Connection<'_>, suspend: bool) -> Result<(), Fault> {
    let metadata = json!({ "annotations": { SUSPENDED: suspend.then_some("1") } });
    let change = json!({ "metadata": metadata, "spec": { "suspend": suspend } });
    connection.in_plane("batch/v1", "Job").merge(RECOVERY_JOB, change).await
}

async fn delete(connection: Connection<'_>, objects: &[ObjectId]) -> Result<(), Fault> {
    for object in objects {
        connection.collection_of(object).delete(&object.name, Some(&object.uid)).await?;
    }
    Ok(())
}

async fn delete_in_plane(
    connection: Connection<'_>,
    kind: &str,
    name: &str,
    uid: Option<&str>,
) -> Result<(), Fault> {
    connection.in_plane("v1", kind).delete(name, uid).await
}
