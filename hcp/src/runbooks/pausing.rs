//! The pause of a cluster during a run.

use hcp_core::Finding;
use hcp_core::pause::{
    self, Observed, PauseGap, PauseRequest, PausedKind, PausedUntil, Target, effective_state,
};
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;
use serde_json::json;

use super::RunbookError;
use super::journal::Record;
use super::objects::Objects;

/// The state of a cluster, which decides who must confirm its pause.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Plane {
    /// All operators must.
    Working,
    /// The operator may be unable to pause the machines of a pool. That must not keep etcd down.
    MaybeBroken,
    /// The operator of the control plane does not run.
    Stopped,
}

/// Pauses the cluster for this run. Returns what the operators still have to do.
pub(super) async fn pause<W>(
    client: &Client,
    target: &Target,
    record: &Record<W>,
    plane: Plane,
) -> Result<Option<String>, RunbookError> {
    let mut request = PauseRequest::new(record.owner()?, PausedUntil::Indefinite);
    request.skips_deleted_pools = true;
    let now = || SystemClock.now();
    let paused = pause::pause(client, target, &request, now).await.map_err(Box::new)?;
    let mut observed = pause::observe(client, target).await.map_err(Box::new)?;
    // A pool that is being deleted, or that somebody has broken since the first proof, must not keep the cluster down.
    observed
        .node_pools
        .retain(|pool| !record.undo && record.done == 0 && !pool.observed.object.deleting);
    if plane == Plane::MaybeBroken {
        let is_blocked = observed.blocked_by().is_some();
        observed.node_pools.retain(|pool| !is_blocked && pool.blocked_by().is_none());
    }
    let proof = pause::prove(&observed, &paused.expectation(), now());
    let Err(mut missing) = proof else { return Ok(None) };
    missing.gaps.retain(|gap| {
        let is_report =
            matches!(gap.rule, PauseGap::NotObserved { .. } | PauseGap::StillActive { .. });
        !(plane == Plane::Stopped && is_report && gap.object.starts_with("HostedControlPlane"))
    });
    // A healthy run shows these, too, so they must not read like refusals.
    let gaps = missing.gaps.iter().map(Finding::row);
    let gaps = gaps.map(|gap| format!("\n  {}: {}; {}", gap.object, gap.message, gap.remedy));
    Ok(gaps.reduce(|all, gap| all + &gap).map(|all| format!("waiting for the operators{all}")))
}

/// Ends the pause of this run. Returns what the operators still have to do.
pub(super) async fn unpause<W>(
    client: &Client,
    target: &Target,
    record: &Record<W>,
) -> Result<Option<String>, RunbookError> {
    pause::unpause(client, target, &record.owner()?).await.map_err(Box::new)?;
    let mut observed = pause::observe(client, target).await.map_err(Box::new)?;
    let until = observed.hosted_cluster.object.paused_until.as_deref();
    let now = SystemClock.now();
    if observed.blocked_by().is_some()
        && !effective_state(until, PausedKind::HostedCluster, now).paused
    {
        pass_end_on(client, &observed).await?;
        observed = pause::observe(client, target).await.map_err(Box::new)?;
    }
    Ok(observed.still_paused(now))
}

/// Unpauses the control plane and Cluster API. The operator of a blocked cluster passes a pause on to them, but not its end.
async fn pass_end_on(client: &Client, observed: &Observed) -> Result<(), RunbookError> {
    let Some(plane) = observed.control_plane.as_ref().map(|plane| &plane.object) else {
        return Ok(());
    };
    let until = &observed.hosted_cluster.object.paused_until;
    if plane.paused_until != *until {
        let planes = Objects::new(
            client,
            &plane.namespace,
            "hypershift.openshift.io/v1beta1",
            "HostedControlPlane",
        );
        planes.merge(&plane.name, json!({ "spec": { "pausedUntil": until } })).await?;
    }
    // An older operator never pauses the `Cluster`, so a person has.
    let is_operators = observed.operator.is_none_or(|operator| operator.pauses_cluster_api());
    let paused = observed.cluster.as_ref().filter(|cluster| cluster.paused && is_operators);
    if let Some((namespace, name)) = paused.and_then(|cluster| cluster.name.split_once('/')) {
        let clusters = Objects::new(client, namespace, "cluster.x-k8s.io/v1beta1", "Cluster");
        clusters.merge(name, json!({ "spec": { "paused": false } })).await?;
    }
    Ok(())
}
