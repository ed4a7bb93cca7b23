//! Decides what becomes of each node that an earlier plan has drained or updated.

use super::capacity::Capacity;
use super::goal::Goal;
use super::pool::Pool;
use crate::drain::Drain;
use crate::rollout::{Node, Update};

/// The fate of a busy node in this pass.
#[derive(Clone, Copy)]
pub(super) enum Disposition {
    /// The node is ready, and goes back into service.
    Return,
    /// The node is down. It keeps its place, and may recover.
    Uncordon,
    /// The node keeps its cordon, and counts as an old one.
    Hold(Work),
    /// The node counts as a fresh one, because it gets the revision.
    UpdateInPlace(Work),
    /// A blue-green rollout may go back to the node.
    KeepForRollback(Work),
    /// The node has no place in the pool.
    Remove(Work),
}

/// The next step for a node that stays out of service.
#[derive(Clone, Copy)]
pub(super) enum Work {
    Wait,
    Evict,
    Update,
    Delete,
}

/// The state of the pool before the first busy node, and the effect of the dispositions so far.
pub(super) struct DrainReview<'a> {
    has_outage: bool,
    /// `true` if replacing an old node that is down would not help.
    is_futile: bool,
    /// `true` if it is too early to say which nodes the pool will have.
    is_unsettled: bool,
    /// The number of further drained nodes that a blue-green rollout keeps, to go back to them.
    rollback_slots: usize,
    /// The revision whose nodes are kept beyond that number.
    rollback_revision: Option<&'a String>,
    /// The capacity with the nodes that return. They may keep a person's cordon, so the pool itself does not count them, and no
    /// new drain relies on them.
    expected: Capacity,
}

impl<'a> DrainReview<'a> {
    pub(super) fn new(pool: &Pool<'a>, busy: &[&Node]) -> Self {
        let goal = pool.goal;
        let old_set = if pool.old_set_can_go(busy) { 0 } else { goal.wanted };
        // A rollback in two edits leads through a third revision. The first set must outlast it.
        let first = pool.first.filter(|first| pool.old.iter().any(|node| node.revision != **first));
        let is_unrested = |first: &&String| {
            busy.iter().any(|node| node.revision == **first && !goal.has_rested(node))
        };
        let has_outage = pool.outage().is_some() || pool.are_returning();
        Self {
            has_outage,
            // If the new nodes are down too, the revision is not the remedy.
            is_futile: pool.halted || (has_outage && !pool.fresh.is_empty() && !pool.proven),
            is_unsettled: has_outage || pool.fresh.iter().any(|node| !node.has_been_ready()),
            rollback_slots: old_set.saturating_sub(pool.old.len()),
            rollback_revision: first.filter(is_unrested),
            expected: pool.capacity,
        }
    }

    /// Returns the disposition of the first rule that applies.
    pub(super) fn disposition(&self, pool: &Pool<'_>, node: &Node) -> Disposition {
        let goal = pool.goal;
        if pool.returns(node, &self.expected) {
            return Disposition::Return;
        }
        let blocker =
            goal.blocker(node).filter(|_| node.updating.is_none() && !goal.is_fresh(node));
        // Two cordoned control-plane nodes would wait for each other.
        if blocker.is_some_and(|other| other.cordoned) {
            return if node.ready { Disposition::Return } else { Disposition::Uncordon };
        }
        if self.needs_repair(pool, node) {
            return Disposition::Remove(self.removal(pool, node));
        }
        // A blue-green rollout does not need the nodes that it has drained.
        let is_parked = is_drained(node) && goal.strategy.update == Update::BlueGreen;
        if pool.waits_for_window(node) {
            return if is_parked {
                Disposition::Hold(late_evictions(goal, node))
            } else if node.ready && node.updating.is_none() {
                Disposition::Return
            } else {
                Disposition::Hold(Work::Wait)
            };
        }
        if goal.is_in_place() && pool.stays_in_place(node) {
            return Disposition::UpdateInPlace(self.update(pool, node));
        }
        if pool.outlasts_its_update(node) {
            return Disposition::Hold(Work::Wait);
        }
        if let Some(disposition) = self.spare(pool, node) {
            return disposition;
        }
        let has_slot = self.rollback_slots > 0 || self.rollback_revision == Some(&node.revision);
        if is_parked && is_outdated(goal, node) && has_slot {
            return Disposition::KeepForRollback(late_evictions(goal, node));
        }
        Disposition::Remove(self.removal(pool, node))
    }

    /// Notes the effect of a disposition on those that follow.
    pub(super) fn count(&mut self, node: &Node, disposition: Disposition) {
        match disposition {
            Disposition::Return => self.expected.give_back(node),
            Disposition::KeepForRollback(_) => {
                self.rollback_slots = self.rollback_slots.saturating_sub(1);
            }
            Disposition::Uncordon
            | Disposition::Hold(_)
            | Disposition::UpdateInPlace(_)
            | Disposition::Remove(_) => {}
        }
    }

    /// Returns `true` if the drain stands still until the next maintenance window.
    pub(super) fn is_suspended(&self, pool: &Pool<'_>, node: &Node) -> bool {
        !self.needs_repair(pool, node) && pool.waits_for_window(node)
    }

    fn needs_repair(&self, pool: &Pool<'_>, node: &Node) -> bool {
        !self.has_outage && pool.is_broken(node)
    }

    /// Spares a node that is down, but not broken. It may still run its pods, and may come back.
    fn spare(&self, pool: &Pool<'_>, node: &Node) -> Option<Disposition> {
        if node.ready || node.updating.is_some() {
            None
        } else if pool.has_place(node) {
            Some(Disposition::Uncordon)
        } else if !node.has_been_ready() || self.expected.up >= pool.goal.wanted {
            None
        } else if is_outdated(pool.goal, node) {
            self.is_futile.then_some(Disposition::Hold(Work::Wait))
        } else {
            self.is_unsettled.then_some(Disposition::Remove(Work::Wait))
        }
    }

    /// Returns the next step of an update in place.
    fn update(&self, pool: &Pool<'_>, node: &Node) -> Work {
        let goal = pool.goal;
        let is_due = match &node.updating {
            Some(updating) => updating.to != goal.observed.revision,
            None => !goal.is_fresh(node) && !pool.halted,
        };
        if !is_due || self.may_be_needed(pool, node) || goal.blocker(node).is_some() {
            Work::Wait
        } else if is_drained(node) {
            Work::Update
        } else {
            Work::Evict
        }
    }

    /// Returns the next step of a removal.
    fn removal(&self, pool: &Pool<'_>, node: &Node) -> Work {
        if !is_drained(node) {
            Work::Evict
        } else if self.may_be_needed(pool, node) || pool.goal.blocker(node).is_some() {
            Work::Wait
        } else {
            Work::Delete
        }
    }

    /// Returns `true` if the node is ready, and another one returns in this plan. That one may keep a person's cordon.
    const fn may_be_needed(&self, pool: &Pool<'_>, node: &Node) -> bool {
        node.ready && self.expected.up > pool.capacity.up
    }
}

fn is_drained(node: &Node) -> bool {
    node.drain.as_ref().is_some_and(Drain::is_over)
}

fn is_outdated(goal: &Goal<'_>, node: &Node) -> bool {
    !goal.is_fresh(node) && goal.strategy.update != Update::OnDelete
}

/// Returns the work for a drained node that is kept: the end of its drain is recorded, and pods may leave after the timeout.
fn late_evictions(goal: &Goal<'_>, node: &Node) -> Work {
    let has_work = node.drain.as_ref().is_some_and(|drain| {
        drain.ended.is_none() || (goal.opens.is_none() && drain.evictions().next().is_some())
    });
    if has_work { Work::Evict } else { Work::Wait }
}
