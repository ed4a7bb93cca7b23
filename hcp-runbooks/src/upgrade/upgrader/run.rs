//! A run: turns until the end, for a person who watches.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::{Instant, sleep};

use super::Upgrader;
use super::audience::Audience;
use super::round::Round;
use crate::causes::causes;
use crate::upgrade::error::UpgradeError;
use crate::upgrade::plan::{Standing, UpgradePlan};
use crate::upgrade::progress::{Progress, Reporter};

pub(super) fn to_the_end<'a>(
    mut upgrader: Upgrader,
    plan: &UpgradePlan,
    listener: &'a mut (dyn FnMut(&Progress) + Send),
) -> BoxFuture<'a, Result<UpgradePlan, UpgradeError>> {
    let patience = upgrader.upgrade.policy.rollout.start;
    // A block that is older than the upgrade will not end by itself.
    let can_start = plan.clusters().any(|cluster| {
        cluster.is_under_way()
            || cluster.standing == Standing::Due
            || cluster.standing.ends_by_itself()
    });
    let mut audience =
        Audience { reporter: Reporter::new(listener, plan), handed_over: Vec::new() };
    Box::pin(async move {
        let mut trouble_since = None;
        loop {
            match upgrader.take_turn(Duration::MAX, Some(&mut audience)).await.and_then(outlook) {
                Ok(Some(plan)) => return Ok(plan),
                Ok(None) => trouble_since = None,
                Err(error) => {
                    let is_blocked = matches!(error, UpgradeError::Blocked(_));
                    let can_pass = if is_blocked { can_start } else { error.is_retryable() };
                    if !can_pass
                        || trouble_since.get_or_insert_with(Instant::now).elapsed() >= patience
                    {
                        return Err(error);
                    }
                    if !is_blocked && !error.is_conflict() {
                        audience.reporter.tell(&Progress::Retrying { cause: causes(&error) });
                    }
                }
            }
            sleep(upgrader.interval).await;
        }
    })
}

/// Returns the plan if it is finished, `None` if it is worth waiting, and otherwise an error.
fn outlook(round: Round) -> Result<Option<UpgradePlan>, UpgradeError> {
    let Some(plan) = round.plan else { return Ok(None) };
    if plan.is_finished() {
        return Ok(Some(plan));
    }
    if round.need.is_some() || plan.moves() {
        return Ok(None);
    }
    let patches: Vec<_> = plan.due_in_git().map(|(_, patch)| patch.clone()).collect();
    if !patches.is_empty() {
        return Err(UpgradeError::NeedsCommit(patches));
    }
    let blocked = plan.clusters().filter(|cluster| cluster.standing == Standing::Blocked);
    Err(UpgradeError::Blocked(blocked.cloned().collect()))
}
