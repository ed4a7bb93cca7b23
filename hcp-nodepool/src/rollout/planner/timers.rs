//! The time of the next pass.

use jiff::{SignedDuration, Timestamp};

use super::goal::Goal;
use super::health::RETURNING;
use crate::rollout::Strategy;

/// The next time at which a soak, a deadline or a window changes the plan.
pub(super) fn look_again(goal: &Goal<'_>, is_finished: bool) -> Option<Timestamp> {
    let Strategy { soak, deadline, repair_after, .. } = goal.strategy;
    let times = goal.observed.nodes.iter().flat_map(|node| {
        let deletion = node.deleting.map(|since| (since, *deadline));
        let update = node.updating.as_ref().map(|updating| (updating.started, *deadline));
        let drain = node.drain.as_ref().and_then(|drain| Some((drain.ended?, *soak)));
        let end = node.drain.as_ref().and_then(|drain| drain.ends);
        let end = end.map(|end| (end, SignedDuration::ZERO));
        let ready = node.ready.then_some((node.since, *soak));
        let late = (!node.ready || node.refuses_pods).then_some((node.since, *deadline));
        let lost = (!node.ready).then(|| (node.since, goal.time_limit(node)));
        let broken = repair_after.filter(|_| !node.ready).map(|after| (node.since, after));
        let back =
            repair_after.filter(|_| node.ready && !is_finished).map(|_| (node.since, RETURNING));
        let unhealthy = node.unhealthy.map(|since| (since, *deadline));
        [unhealthy, back, deletion, update, drain, end, ready, late, lost, broken]
            .into_iter()
            .flatten()
    });
    let times =
        times.chain(goal.observed.other_drains.iter().map(|drain| (drain.started, *deadline)));
    let times = times.filter_map(|(since, duration)| since.checked_add(duration).ok());
    let window = goal.strategy.next_change(goal.now).filter(|_| !is_finished);
    times.chain(window).filter(|time| *time > goal.now).min()
}
