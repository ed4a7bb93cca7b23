//! Finds out whether the template of the machines shows the present spec of the pool.

use hcp_core::Severity;
use hcp_core::api::NodePool;
use hcp_core::api::annotations::SKIP_RELEASE_IMAGE_VALIDATION;
use hcp_core::conditions::ConditionStatus;
use hcp_core::conditions::names::node_pool_conditions::{UPDATING_CONFIG, UPDATING_VERSION};
use hcp_core::upgrade::rollout::{
    Check, Evidence, Outcome, RolloutPolicy, RolloutState, pool_rollout,
};
use hcp_core::version::ReleaseVersion;
use jiff::{SignedDuration, Timestamp};

use crate::rollout::{Observed, Plan};

/// The time in which `HyperShift` notices the end of a rollout.
const NOTICING: SignedDuration = SignedDuration::from_mins(5);

/// Returns the condition with which `HyperShift` refuses the spec of a pool. The template then shows an earlier spec.
pub(super) fn refusal(pool: &NodePool, now: Timestamp) -> Option<String> {
    let rollout = pool_rollout(pool, None, &RolloutPolicy::default(), now);
    let RolloutState::Refused(condition) = rollout.state else { return None };
    Some(if condition.message().contains("downgrade") {
        format!(
            "{condition}; to go back nevertheless, annotate the HostedCluster with {SKIP_RELEASE_IMAGE_VALIDATION}=true"
        )
    } else {
        condition.to_string()
    })
}

/// Returns the reason why `HyperShift` has not accepted the present spec of a pool yet, or `None` if it has. During a
/// rollout, only a refusal counts.
///
/// `HyperShift` can also stop without a refusal, for example at a missing trust bundle. So a pool is finished only if `HyperShift` agrees.
pub(super) fn objection(
    pool: &NodePool,
    plan: &Plan,
    observed: &Observed,
    now: Timestamp,
) -> Option<(Severity, String)> {
    if let Some(why) = refusal(pool, now) {
        return Some((Severity::Warning, why));
    } else if !plan.finished {
        return None;
    }
    let rollout = pool_rollout(pool, None, &RolloutPolicy::default(), now);
    let is_unread =
        |it: &Evidence| it.check == Check::GenerationObserved && it.outcome == Outcome::No;
    if let Some(unread) = rollout.evidence.into_iter().find(is_unread) {
        return Some((Severity::Warning, unread.seen));
    }
    let has_just_ended = observed.nodes.iter().any(|it| now.duration_since(it.since) < NOTICING);
    let severity = if has_just_ended { Severity::Notice } else { Severity::Warning };
    disagreement(pool).map(|why| (severity, why))
}

/// Returns the part of the status in which `HyperShift` does not call the pool up to date.
fn disagreement(pool: &NodePool) -> Option<String> {
    let updates = pool.conditions().iter();
    for update in updates.filter(|it| [UPDATING_VERSION, UPDATING_CONFIG].contains(&&*it.kind)) {
        if update.status == ConditionStatus::True {
            return Some(update.to_string());
        } else if update.observed_generation.is_some_and(|it| Some(it) != pool.metadata.generation)
        {
            return Some(format!("{} belongs to an earlier spec", update.kind));
        }
    }
    let wanted = ReleaseVersion::of_image(&pool.spec.release.image)?;
    let reported: ReleaseVersion = pool.status.as_ref()?.version.as_ref()?.parse().ok()?;
    (reported != wanted).then(|| format!("status.version is {reported}, not {wanted}"))
}
