//! Scales workloads, and kills API servers.

use std::collections::BTreeSet;

use futures_util::future::{join_all, try_join, try_join_all};
use hcp_etcd::{Clock as _, SystemClock};
use kube::ResourceExt as _;
use kube::api::{DeleteParams, DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};

use super::connection::Connection;
use super::side_pod;
use crate::runbooks::data::effect::Scale;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::workloads::{DEPLOYMENT, STOPPED_AT, STOPPED_REPLICAS, Workload};

pub(super) async fn scale_all(
    connection: Connection<'_>,
    workloads: &[Scale],
) -> Result<(), Fault> {
    let requests: Vec<_> = workloads.iter().map(|workload| scale(connection, workload)).collect();
    try_join_all(requests).await.map(drop)
}

async fn scale(
    connection: Connection<'_>,
    Scale { kind, name, replicas }: &Scale,
) -> Result<(), Fault> {
    let workloads = connection.in_plane("apps/v1", kind);
    let Some(workload) = workloads.get(name).await? else { return Ok(()) };
    if workload.data["spec"]["replicas"] == *replicas {
        return Ok(());
    }
    workloads.update(&workload, scaled(&workload, *replicas)).await
}

/// Sends all requests at once. If ours were the second deletion, a kubelet might ignore its shorter
/// grace period.
pub(super) async fn kill_servers(
    connection: Connection<'_>,
    servers: &[Scale],
    pods: &[String],
) -> Result<(), Fault> {
    let deployments = connection.in_plane("apps/v1", DEPLOYMENT);
    let reads: Vec<_> = servers.iter().map(|server| deployments.get(&server.name)).collect();
    let found = try_join_all(reads).await?;
    let running = found.iter().flatten().filter(|server| server.data["spec"]["replicas"] != 0);
    let names: Vec<_> = running.map(|server| (server.name_any(), scaled(server, 0))).collect();
    let stops: Vec<_> =
        names.iter().map(|(name, change)| deployments.merge(name, change.clone())).collect();
    let settled: Vec<_> = found
        .iter()
        .flatten()
        .filter(|server| is_settled(server))
        .map(DynamicObject::name_any)
        .collect();
    let retired = retire_replica_sets(connection, pods, &settled).await?;
    // With 0, the API server would remove a pod before its process has ended.
    let killed = try_join(try_join_all(stops), delete_pods(connection, pods, Some(1))).await;
    for name in retired {
        // A stalled garbage collector must not keep the Deployment from making a new ReplicaSet.
        // Usually, it has been faster, so this fails.
        let release = json!({ "metadata": { "$deleteFromPrimitiveList/finalizers": ["orphan"] } });
        let sets = connection.in_plane("apps/v1", "ReplicaSet").api;
        let _ = sets.patch(&name, &PatchParams::default(), &Patch::Strategic(release)).await;
    }
    killed.map(drop)
}

/// Returns `true` if a Deployment would create the `ReplicaSet` of all its pods again. During a
/// rollout, the older set is the only record of the template that works.
fn is_settled(deployment: &DynamicObject) -> bool {
    let seen = Workload::read(DEPLOYMENT, deployment, &[]);
    seen.observed_generation >= seen.generation
        && seen.updated == seen.existing
        && deployment.data["spec"]["paused"] != true
}

/// Deletes the `ReplicaSet`s of these pods of `settled` Deployments, but not the pods. Returns their names.
///
/// Such a set learns of a scale-down later than of a deleted pod, and would replace that pod. Its
/// Deployment creates it again, with the replicas that it has then.
async fn retire_replica_sets(
    connection: Connection<'_>,
    pods: &[String],
    settled: &[String],
) -> Result<Vec<String>, Fault> {
    let all = connection.in_plane("v1", "Pod").metas().await?;
    let running = all.into_iter().filter(|pod| !pod.is_deleted && pods.contains(&pod.id.name));
    let owners = running.flat_map(|pod| pod.owners).filter(|owner| owner.kind == "ReplicaSet");
    let returns = |set: &String| {
        set.rsplit_once('-').is_some_and(|(owner, _)| settled.iter().any(|name| name == owner))
    };
    let names: BTreeSet<_> = owners.map(|owner| owner.name).filter(returns).collect();
    let sets = &connection.in_plane("apps/v1", "ReplicaSet").api;
    let retire = |name: String| async move {
        let deleted = sets.delete(&name, &DeleteParams::orphan()).await;
        // The stop works without this permission. It then also has to kill the replacements.
        let warn = |error: &kube::Error| tracing::warn!(name, %error, "an old ReplicaSet could not be deleted");
        deleted.inspect_err(warn).ok().map(|_| name)
    };
    let requests: Vec<_> = names.into_iter().map(retire).collect();
    Ok(join_all(requests).await.into_iter().flatten().collect())
}

/// Returns the patch that scales a workload. A stop notes the earlier replicas, and its time.
fn scaled(workload: &DynamicObject, replicas: i32) -> Value {
    let before = (replicas == 0).then(|| workload.data["spec"]["replicas"].to_string());
    let time = before.as_ref().map(|_| SystemClock.now());
    let metadata = json!({ "annotations": { STOPPED_REPLICAS: before, STOPPED_AT: time } });
    json!({ "metadata": metadata, "spec": { "replicas": replicas } })
}

pub(super) async fn delete_pods(
    connection: Connection<'_>,
    pods: &[String],
    grace: Option<u32>,
) -> Result<(), Fault> {
    let requests: Vec<_> =
        pods.iter().map(|pod| side_pod::delete_within(connection, pod, grace)).collect();
    try_join_all(requests).await.map(drop)
}
