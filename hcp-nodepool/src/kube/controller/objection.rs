//! Finds out whether the template of the machines shows the present spec of the pool.

use hcp_core::Severity;
use hcp_core::api::NodePool;
use hcp_core::api::annotations::SKIP_RELEASE_IMAGE_VALIDATION;
use hcp_core::conditions::{Condition, ConditionStatus, find};
use hcp_core::internal::node_pool_conditions::{
    REACHED_IGNITION_ENDPOINT, UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE,
    UPDATING_VERSION,
};
use hcp_core::upgrade::rollout::{
    Check, Evidence, Outcome, RolloutPolicy, RolloutState, pool_rollout,
};
use hcp_core::version::ReleaseVersion;
use jiff::{SignedDuration, Timestamp};

use super::revision::Revision;
use crate::rollout::Observed;
use crate::scale;

/// The time in which `HyperShift` notices the end of a rollout.
const NOTICING: SignedDuration = SignedDuration::from_mins(5);

/// A reason to doubt the template.
pub(in crate::kube) enum Objection {
    /// `HyperShift` refuses the spec, so the template shows an earlier one.
    Refused(String),
    /// `HyperShift` has not dealt with the spec yet, which may be a rollback. It can also stop without a refusal, for example at a missing
    /// trust bundle.
    Unanswered(Severity, String),
}

/// Returns the reason why `HyperShift` has not accepted the present spec of a pool, or `None` if it has.
pub(in crate::kube) fn objection(
    pool: &NodePool,
    revision: &str,
    now: Timestamp,
) -> Option<Objection> {
    let rollout = pool_rollout(pool, None, &RolloutPolicy::default(), now);
    if let RolloutState::Refused(condition) = rollout.state {
        return Some(Objection::Refused(if condition.message().contains("downgrade") {
            format!(
                "{condition}; to go back nevertheless, annotate the HostedCluster with {SKIP_RELEASE_IMAGE_VALIDATION}=true"
            )
        } else {
            condition.to_string()
        }));
    }
    let is_unread =
        |it: &Evidence| it.check == Check::GenerationObserved && it.outcome == Outcome::No;
    let old = || {
        let old = updates(pool).find(|it| is_old(pool, it));
        old.map(|it| format!("{} belongs to an earlier spec", it.kind))
    };
    let why = rollout.evidence.into_iter().find(is_unread).map(|it| it.seen);
    let why = why.or_else(old).or_else(|| unwritten(pool, revision))?;
    let is_early = rollout.state == RolloutState::NotStarted;
    Some(Objection::Unanswered(if is_early { Severity::Notice } else { Severity::Warning }, why))
}

/// Describes a `MachineDeployment` that `HyperShift` could not write. No condition reports this, but `AutorepairEnabled` is written next.
///
/// Source: `HyperShift`, `CAPI.Reconcile`.
fn unwritten(pool: &NodePool, revision: &str) -> Option<String> {
    find(pool.conditions(), "AutorepairEnabled").filter(|it| is_old(pool, it))?;
    // With `autoRepair`, the condition also waits for the first node of a new configuration.
    let reached = find(pool.conditions(), REACHED_IGNITION_ENDPOINT).map(|it| it.status);
    let waits =
        pool.spec.management.auto_repair == Some(true) && reached != Some(ConditionStatus::True);
    let wanted = ReleaseVersion::of_image(&pool.spec.release.image);
    let written = Revision(revision).release();
    let is_other = wanted.zip(written).is_some_and(|(wanted, written)| {
        wanted.to_string().split('-').next() != Some(&written.to_string())
    });
    (!waits || is_other).then(|| {
        "HyperShift has not updated the MachineDeployment; a name in spec.nodeLabels may be too long".to_owned()
    })
}

fn is_old(pool: &NodePool, condition: &Condition) -> bool {
    condition.observed_generation.is_some_and(|it| Some(it) != pool.metadata.generation)
}

/// Returns the part of the status in which `HyperShift` does not call a finished pool up to date.
pub(in crate::kube) fn disagreement(
    pool: &NodePool,
    kept: Option<u32>,
    observed: &Observed,
    now: Timestamp,
) -> Option<(Severity, String)> {
    let other_version = || {
        let wanted = ReleaseVersion::of_image(&pool.spec.release.image)?;
        let reported: ReleaseVersion = pool.status.as_ref()?.version.as_ref()?.parse().ok()?;
        (reported != wanted).then(|| format!("status.version is {reported}, not {wanted}"))
    };
    let update = updates(pool).find(|it| it.status == ConditionStatus::True);
    let other_number = || {
        let (kept, wanted) = kept.map(|kept| (kept, scale::replicas(&pool.spec, kept)))?;
        (kept != wanted).then(|| format!("Cluster API keeps {kept} machines, not {wanted}"))
    };
    let why = update.map(ToString::to_string).or_else(other_version).or_else(other_number)?;
    let has_just_ended = observed.nodes.iter().any(|it| now.duration_since(it.since) < NOTICING);
    Some((if has_just_ended { Severity::Notice } else { Severity::Warning }, why))
}

fn updates(pool: &NodePool) -> impl Iterator<Item = &Condition> {
    let kinds = [UPDATING_VERSION, UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE];
    pool.conditions().iter().filter(move |it| kinds.contains(&&*it.kind))
}
