//! Tells a broken node from a bad revision, and from an outage.

use jiff::SignedDuration;

use super::pool::Pool;
use crate::rollout::{Node, RolloutRule, Strategy, Updating};

/// The time in which all healthy nodes return after an outage.
pub(super) const RETURNING: SignedDuration = SignedDuration::from_mins(3);

impl<'a> Pool<'a> {
    /// Describes the new or updated nodes that are not ready in time, if there are any.
    pub(super) fn failed_revision(&self) -> Option<RolloutRule> {
        let target = &self.goal.observed.revision;
        let late_since = |node: &&'a Node| {
            let since = match &node.updating {
                Some(update) if update.to == *target && !was_dead(node, update) => update.started,
                None if self.goal.is_fresh(node) && !node.ready => node.since,
                None if self.goal.is_fresh(node) => node.unhealthy?,
                _ => return None,
            };
            let stays = node.drain.is_none() || self.goal.is_in_place();
            let late = self.goal.has_passed(since, self.goal.strategy.deadline);
            (stays && late && !self.is_repairable(node)).then_some((since, *node))
        };
        let late: Vec<_> = self.fresh.iter().chain(&self.busy).filter_map(late_since).collect();
        let &(since, node) = late.iter().min_by_key(|(since, node)| (*since, &node.name))?;
        Some(RolloutRule::NotReady {
            revision: target.clone(),
            node: node.name.clone(),
            count: late.len(),
            since,
            problem: node.problem.clone(),
        })
    }

    /// Returns `true` at the end of an outage, while the nodes return one after the other.
    pub(super) fn are_returning(&self) -> bool {
        let nodes = &self.goal.observed.nodes;
        let broken = nodes.iter().filter(|node| node.deleting.is_none() && self.is_broken(node));
        let began = broken.clone().map(|node| node.since).min();
        // A replacement is younger than the outage, and has only just started.
        let is_back = |node: &&Node| {
            node.ready
                && self.goal.now.duration_since(node.since).abs() < RETURNING
                && (Some(node.created) < began
                    || node.since.duration_since(node.created) > self.goal.strategy.deadline)
        };
        let back = nodes.iter().filter(is_back).count();
        back > 0 && (back + broken.count()) * 2 > nodes.len()
    }

    /// The number of nodes that are down, and of all nodes, if too many are down. New machines would not help then.
    pub(super) fn outage(&self) -> Option<(usize, usize)> {
        // The time of one node is over before that of the others.
        let is_down = |node: &&Node| {
            let was_up = node.has_been_ready()
                && node.updating.as_ref().is_none_or(|update| was_dead(node, update));
            !node.ready && node.deleting.is_none() && (was_up || self.is_broken(node))
        };
        // A machine that is still starting proves nothing.
        let nodes = || {
            self.goal.observed.nodes.iter().filter(|node| node.has_been_ready() || is_down(node))
        };
        let down = nodes().filter(is_down).count();
        let of = nodes().count();
        let most = self
            .goal
            .strategy
            .max_unhealthy
            .map(|most| most.of(self.goal.observed.replicas, 0) as usize);
        (down > most.unwrap_or_else(|| (of / 2).max(1))).then_some((down, of))
    }

    pub(super) fn is_broken(&self, node: &Node) -> bool {
        let Strategy { deadline, repair_after, .. } = self.goal.strategy;
        let limit = if node.has_been_ready() {
            repair_after.unwrap_or(SignedDuration::MAX)
        } else {
            *deadline
        };
        // An update may bring the node back.
        let has_hope = node
            .updating
            .as_ref()
            .is_some_and(|update| !self.goal.has_passed(update.started, *deadline));
        !node.ready
            && self.goal.has_passed(node.since, limit)
            && !has_hope
            && self.is_repairable(node)
    }

    /// Returns `true` if a new machine may help. If a node does not come up with a revision that is being rolled out, the next one may
    /// not either.
    pub(super) fn is_repairable(&self, node: &Node) -> bool {
        let rolling = self.goal.is_fresh(node) && !self.old.is_empty();
        let may_help =
            if node.has_been_ready() { self.proven || !rolling } else { self.proven && !rolling };
        let is_allowed = self.goal.strategy.repair_after.is_some() && !node.skip_repair;
        is_allowed && node.updating.as_ref().is_none_or(|update| was_dead(node, update)) && may_help
    }
}

/// Returns `true` if the node has been dead since before its update. Then it says nothing about the revision.
fn was_dead(node: &Node, update: &Updating) -> bool {
    // Kubernetes cuts the time of a condition to seconds.
    !node.ready && node.since.as_second() < update.started.as_second()
}
