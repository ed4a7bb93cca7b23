//! [`Pool`]: the nodes by class, and the questions whether the pool needs one of them.

use super::capacity::Capacity;
use super::goal::{Goal, NodeClass};
use crate::rollout::{Node, Update};

/// The nodes as they will be after the actions that are planned so far.
pub(super) struct Pool<'a> {
    pub(super) goal: &'a Goal<'a>,
    /// Nodes that run the revision, and nodes that are being updated to it.
    pub(super) fresh: Vec<&'a Node>,
    /// Nodes that run another revision and are not being drained.
    pub(super) old: Vec<&'a Node>,
    /// Nodes that an earlier plan has drained or updated.
    pub(super) busy: Vec<&'a Node>,
    pub(super) capacity: Capacity,
    /// The revision of the oldest node.
    pub(super) first: Option<&'a String>,
    /// The number of nodes that rollouts have added since, and that are not being drained.
    added: usize,
    /// The number of nodes that are to go first, and are not being drained.
    marked: usize,
    /// The number of other nodes that are not ready, and are neither being drained nor updated.
    down: usize,
    /// `true` if a node has come up with the revision.
    pub(super) proven: bool,
    /// `true` if a node has not come up with the revision in time.
    pub(super) halted: bool,
}

impl<'a> Pool<'a> {
    pub(super) fn new(goal: &'a Goal<'a>) -> Self {
        let staying = goal.observed.nodes.iter().filter(|node| node.deleting.is_none());
        let mut pool = Self {
            goal,
            fresh: Vec::new(),
            old: Vec::new(),
            busy: Vec::new(),
            capacity: Capacity::default(),
            first: staying.min_by_key(|node| node.created).map(|node| &node.revision),
            added: 0,
            marked: 0,
            down: 0,
            proven: false,
            halted: false,
        };
        for node in &goal.observed.nodes {
            pool.sort_in(node);
        }
        pool
    }

    fn sort_in(&mut self, node: &'a Node) {
        match self.goal.classify(node) {
            NodeClass::Deleting => return,
            NodeClass::Busy => self.busy.push(node),
            NodeClass::Fresh => {
                self.fresh.push(node);
                self.proven |= node.ready;
            }
            NodeClass::Old => self.old.push(node),
        }
        if node.drain.is_none() {
            self.added +=
                usize::from(self.goal.is_fresh(node) || self.first != Some(&node.revision));
            self.marked += usize::from(node.delete_first);
            self.down += usize::from(!node.delete_first && !node.ready && !self.goal.is_busy(node));
        }
        self.capacity.add(self.goal, node);
    }

    pub(super) fn alive(&self) -> usize {
        self.fresh.len() + self.old.len()
    }

    /// Returns `true` if a drained node is needed as it is, given the `capacity` of the others.
    pub(super) fn returns(&self, node: &Node, capacity: &Capacity) -> bool {
        if !node.ready || node.updating.is_some() {
            return false;
        }
        let is_missing = if self.goal.is_fresh(node) {
            self.has_place(node)
        } else {
            (self.halted || self.has_place(node)) && capacity.in_service < self.goal.wanted
        };
        // Other nodes may have failed or gone since the drain began.
        is_missing || capacity.up_for(node) < self.needed(node)
    }

    /// Returns `true` if a drain of the node must not begin. `floor` nodes have to stay in service.
    pub(super) fn must_stay(&self, node: &Node, floor: usize) -> bool {
        let is_at_floor = self.goal.serves(node) && self.capacity.in_service <= floor;
        // Nodes that return to service in this plan or would in the next one, or are being updated, stay.
        let would_return = node.ready
            && self.capacity.up_for(node) < self.needed(node) + usize::from(self.goal.is_up(node));
        let returns = !self.goal.is_fresh(node) && self.returns(node, &self.capacity);
        // An update may heal a node. But if many fail their check, the cause is elsewhere.
        let is_one_of_many = node.unhealthy.is_some() && self.capacity.in_service < floor;
        node.protected
            || is_one_of_many
            || is_at_floor
            || would_return
            || returns
            || self.goal.is_busy(node)
    }

    /// Returns `true` if a drained node is neither surplus, nor one that the strategy renews.
    pub(super) fn has_place(&self, node: &Node) -> bool {
        match (self.goal.is_fresh(node), self.goal.strategy.update) {
            (true, Update::InPlace { .. }) => self.stays_in_place(node),
            (is_fresh, Update::OnDelete) if !is_fresh || node.delete_first => {
                self.alive() < self.goal.wanted
            }
            (is_fresh, _) => is_fresh && self.fresh.len() < self.goal.wanted,
        }
    }

    /// Returns `true` if somebody has chosen `OnDelete` during the update of a node. Only a person may delete the node then.
    pub(super) fn outlasts_its_update(&self, node: &Node) -> bool {
        self.goal.strategy.update == Update::OnDelete
            && node.updating.is_some()
            && self.has_place(node)
    }

    /// Returns `true` if a pool that is updated in place needs a drained node. Marked nodes go before it, and so do dead ones.
    pub(super) fn stays_in_place(&self, node: &Node) -> bool {
        let worse = if node.ready || node.updating.is_some() { self.down } else { 0 };
        self.alive() < self.goal.wanted + if node.delete_first { 0 } else { self.marked + worse }
    }

    /// Returns the number of other nodes that must be ready while this one is drained. Only a rollout may leave fewer than wanted.
    fn needed(&self, node: &Node) -> usize {
        if self.goal.is_fresh(node) && self.old.is_empty() {
            self.goal.wanted
        } else {
            self.goal.floor
        }
    }

    /// Returns `true` if the window has closed since the rollout began to drain a node. Surplus nodes do not wait, and
    /// neither does an update that has begun: its node is out of service until it ends.
    pub(super) fn waits_for_window(&self, node: &Node) -> bool {
        let is_surplus = if self.goal.is_in_place() {
            !self.stays_in_place(node)
        } else {
            self.alive() >= self.goal.wanted + self.extra()
        };
        let is_updating = self.goal.is_in_place() && node.updating.is_some();
        self.goal.opens.is_some() && !is_surplus && !is_updating && !self.goal.is_fresh(node)
    }

    /// Returns the number of extra nodes that the rollout may have now. While no window is open, it gets no further ones.
    pub(super) fn extra(&self) -> usize {
        let most = self.goal.surge.min(self.goal.wanted);
        if self.goal.opens.is_some() { most.min(self.added.max(self.fresh.len())) } else { most }
    }

    /// Returns `false` while a blue-green rollout may still go back to its old nodes.
    pub(super) fn old_set_can_go(&self, busy: &[&Node]) -> bool {
        if self.goal.strategy.update != Update::BlueGreen {
            return true;
        }
        self.old.is_empty()
            && self.capacity.fresh_in_service >= self.goal.wanted
            && busy
                .iter()
                .filter(|node| !self.goal.is_fresh(node))
                .all(|node| self.goal.has_rested(node))
    }
}
