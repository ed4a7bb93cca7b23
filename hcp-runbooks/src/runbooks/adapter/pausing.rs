//! The pause of a cluster during a run.

use hcp_core::Finding;
use hcp_core::pause::{
    self, Observed, PauseGap, PauseOwner, PauseRequest, PausedKind, PausedUntil, effective_state,
};
use hcp_etcd::{Clock as _, SystemClock};
use serde_json::json;

use super::connection::Connection;
use crate::run_id::OWNER_PREFIX;
use crate::runbooks::data::effect::{Outcome, PauseProof};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::object::HYPERSHIFT;
use crate::runbooks::data::view::roots::Reconciliation;

pub(super) async fn reconciliation(connection: Connection<'_>) -> Result<Reconciliation, Fault> {
    let observed = pause::observe(connection.client, &connection.shared.location.target).await?;
    Ok(Reconciliation {
        is_paused: is_paused(&observed),
        blocked_by: observed.blocked_by().map(ToString::to_string),
        uid: observed.hosted_cluster.object.uid,
    })
}

/// Returns the reason for which [`pause()`] would refuse.
pub(super) async fn obstacle(connection: Connection<'_>) -> Result<Option<String>, Fault> {
    let observed = pause::observe(connection.client, &connection.shared.location.target).await?;
    let request = PauseRequest::new(owner(connection)?, PausedUntil::Indefinite);
    let pools =
        observed.node_pools.iter().map(|pool| &pool.observed.object).filter(|pool| !pool.deleting);
    let mut objects = std::iter::once(&observed.hosted_cluster.object).chain(pools);
    let refusal =
        objects.find_map(|object| pause::plan_pause(object, &request, SystemClock.now()).err());
    Ok(refusal.map(|refusal| refusal.to_string()))
}

/// Pauses the cluster for this run. Fails with a wait until the operators have confirmed that.
pub(super) async fn pause(connection: Connection<'_>, proof: PauseProof) -> Result<Outcome, Fault> {
    let target = &connection.shared.location.target;
    let mut request = PauseRequest::new(owner(connection)?, PausedUntil::Indefinite);
    request.skips_deleted_pools = true;
    let paused = pause::pause(connection.client, target, &request, || SystemClock.now()).await?;
    report(connection, "pause", &paused.written);
    let mut observed = pause::observe(connection.client, target).await?;
    let is_blocked = observed.blocked_by().is_some();
    observed.node_pools.retain(|pool| match proof {
        _ if pool.observed.object.deleting => false,
        PauseProof::AllPools => true,
        PauseProof::UnblockedPools => !is_blocked && pool.blocked_by().is_none(),
        PauseProof::ControlPlane | PauseProof::StoppedControlPlane => false,
    });
    let unproven = pause::prove(&observed, &paused.expectation(), SystemClock.now()).err();
    let mut gaps = unproven.map(|missing| missing.gaps).unwrap_or_default();
    if proof == PauseProof::StoppedControlPlane {
        let plane = observed.control_plane.as_ref().map(|plane| plane.object.describe());
        gaps.retain(|gap| {
            let is_report =
                matches!(gap.rule, PauseGap::NotObserved { .. } | PauseGap::StillActive { .. });
            !(is_report && Some(&gap.object) == plane.as_ref())
        });
    }
    if gaps.is_empty() {
        return Ok(outcome(&paused.written));
    }
    let lines = gaps
        .iter()
        .map(Finding::row)
        .map(|gap| format!("  {}: {}; {}", gap.object, gap.message, gap.remedy));
    Err(Fault::Waiting(Wait::PauseUnconfirmed {
        side: connection.side,
        gaps: lines.collect::<Vec<_>>().join("\n"),
    }))
}

/// Ends the pause of this run. Fails with a wait until the operators have confirmed that.
pub(super) async fn unpause(connection: Connection<'_>) -> Result<Outcome, Fault> {
    let target = &connection.shared.location.target;
    let unpaused = pause::unpause(connection.client, target, &owner(connection)?).await?;
    report(connection, "unpause", &unpaused.written);
    let mut observed = pause::observe(connection.client, target).await?;
    if observed.blocked_by().is_some() && !is_paused(&observed) {
        pass_end_on(connection, &observed).await?;
        observed = pause::observe(connection.client, target).await?;
    }
    match observed.still_paused(SystemClock.now()) {
        Some(problem) => {
            Err(Fault::Waiting(Wait::UnpauseUnconfirmed { side: connection.side, problem }))
        }
        None => Ok(outcome(&unpaused.written)),
    }
}

/// Unpauses the control plane and Cluster API. The operator of a blocked cluster passes a pause on
/// to them, but not its end.
async fn pass_end_on(connection: Connection<'_>, observed: &Observed) -> Result<(), Fault> {
    let Some(plane) = observed.control_plane.as_ref().map(|plane| &plane.object) else {
        return Ok(());
    };
    let until = &observed.hosted_cluster.object.paused_until;
    if plane.paused_until != *until {
        let planes = connection.in_plane(HYPERSHIFT, "HostedControlPlane");
        planes.merge(&plane.name, json!({ "spec": { "pausedUntil": until } })).await?;
        report(connection, "unpause", &[plane.describe()]);
    }
    // An older operator never pauses the `Cluster`, so a person has.
    let is_operators = observed.operator.is_none_or(|operator| operator.pauses_cluster_api());
    let paused = observed.cluster.as_ref().filter(|cluster| cluster.paused && is_operators);
    if let Some((_, name)) = paused.and_then(|cluster| cluster.name.split_once('/')) {
        let mut kinds = connection.machine_kinds().await?.iter().map(|kind| &kind.resource);
        let served = kinds.find(|kind| kind.group == "cluster.x-k8s.io" && kind.kind == "Cluster");
        let clusters = connection.in_plane(
            served.map_or("cluster.x-k8s.io/v1beta1", |kind| &kind.api_version),
            "Cluster",
        );
        clusters.merge(name, json!({ "spec": { "paused": false } })).await?;
        report(connection, "unpause", &[format!("Cluster {name}")]);
    }
    Ok(())
}

fn owner(connection: Connection<'_>) -> Result<PauseOwner, Refusal> {
    format!("{OWNER_PREFIX}{}", connection.run).parse().map_err(|_| Refusal::OtherFormat)
}

fn is_paused(observed: &Observed) -> bool {
    let until = observed.hosted_cluster.object.paused_until.as_deref();
    effective_state(until, PausedKind::HostedCluster, SystemClock.now()).paused
}

const fn outcome(written: &[String]) -> Outcome {
    if written.is_empty() { Outcome::Unchanged } else { Outcome::Changed }
}

/// Logs the writes here, because the engine learns only of the wait that usually follows them.
fn report(connection: Connection<'_>, verb: &str, written: &[String]) {
    for object in written {
        tracing::info!(side = %connection.side, change = %format_args!("{verb} {object}"), "made this change");
    }
}
