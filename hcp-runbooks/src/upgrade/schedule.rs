//! Decides which of the allowed steps may begin now.

use hcp_core::jiff::Timestamp;

use super::plan::{ClusterPlan, Standing, Wait, WavePlan};
use super::waves::Wave;

/// Lets each due cluster wait, unless it is its turn.
pub(super) fn schedule(waves: &[Wave], plans: &mut [WavePlan], now: Timestamp) {
    let mut clusters = plans.iter().flat_map(|plan| &plan.clusters);
    let failed = clusters.find(|cluster| cluster.has_failed());
    let mut hold = failed.map(|cluster| Wait::Failure(cluster.cluster.clone()));
    for (wave, WavePlan { clusters, .. }) in waves.iter().zip(plans) {
        match hold.clone().or_else(|| wave.next_opening(now).map(Wait::Window)) {
            Some(reason) => admit(clusters, 0, &reason),
            None => admit(clusters, wave.concurrency.get(), &Wait::Turn),
        }
        hold = hold.or_else(|| hold_after(wave, clusters, now));
    }
}

/// Fills the places of a wave. A cluster keeps its place between its steps, so that few are half upgraded.
fn admit(clusters: &mut [ClusterPlan], places: usize, reason: &Wait) {
    let free = places.saturating_sub(clusters.iter().filter(|it| takes_a_place(it)).count());
    let mut due: Vec<_> = clusters.iter_mut().filter(|it| it.standing == Standing::Due).collect();
    due.sort_by_key(|cluster| !cluster.is_under_way());
    for cluster in due.into_iter().skip(free) {
        cluster.standing = Standing::Waiting { reason: reason.clone() };
    }
}

fn takes_a_place(cluster: &ClusterPlan) -> bool {
    match cluster.standing {
        Standing::Rolling { .. } => true,
        Standing::Blocked => cluster.is_under_way() || cluster.is_unproven,
        _ => false,
    }
}

/// Returns the reason for which later waves wait for this one.
fn hold_after(wave: &Wave, clusters: &[ClusterPlan], now: Timestamp) -> Option<Wait> {
    if !clusters.iter().all(|cluster| cluster.standing.is_done()) {
        return Some(Wait::Wave(wave.name.clone()));
    }
    let ends = clusters.iter().filter_map(|cluster| match cluster.standing {
        Standing::Finished { at } => Some(at),
        _ => None,
    });
    let soaked = ends.max()?.checked_add(wave.soak).unwrap_or(Timestamp::MAX);
    (now < soaked).then_some(Wait::Soak(soaked))
}
