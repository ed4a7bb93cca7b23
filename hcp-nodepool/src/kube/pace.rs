//! The clock, and the times between and within passes.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

use crate::rollout::{Action, Observed, Plan, RolloutRule};

/// The longest time that a pass may take.
pub(super) const LONGEST: Duration = Duration::from_secs(120);

#[expect(clippy::disallowed_methods, reason = "the one place that reads the clock")]
pub(super) fn now() -> Timestamp {
    Timestamp::now()
}

/// The time until the next pass if nothing changes before. The longer pods block a drain, the less often the API server is asked.
pub(super) fn wait(plan: &Plan, observed: &Observed, now: Timestamp) -> SignedDuration {
    const SECOND: SignedDuration = SignedDuration::from_secs(1);
    let drains: Vec<_> =
        observed.nodes.iter().filter_map(|it| Some((&it.name, it.drain.as_ref()?))).collect();
    let waits = plan.actions.iter().map(|action| match action {
        Action::Drain { node, .. } => {
            let drain = drains.iter().find(|(name, _)| *name == node);
            drain.map_or(SECOND, |(_, drain)| now.duration_since(drain.started) / 10)
        }
        _ => SECOND,
    });
    // The watches tell of every change of such a pool, unless it waits for the drains of another one.
    let is_at_rest = [plan.in_service, observed.nodes.len()] == [plan.wanted; 2]
        && plan
            .findings
            .iter()
            .all(|finding| !matches!(finding.rule, RolloutRule::DrainLimit { .. }));
    let idle = SignedDuration::from_secs(if is_at_rest { 300 } else { 10 });
    waits.min().unwrap_or(idle).clamp(SECOND, idle)
}
