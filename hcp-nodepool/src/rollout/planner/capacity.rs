//! The budgets that a drain uses: nodes in service, and slots for drains.

use std::collections::BTreeMap;

use super::goal::Goal;
use crate::rollout::{Node, Strategy};

/// The nodes that can run pods.
#[derive(Clone, Copy, Default)]
pub(super) struct Capacity {
    /// The number of nodes in service.
    pub(super) in_service: usize,
    /// The number of nodes in service that run the revision.
    pub(super) fresh_in_service: usize,
    /// The number of nodes that are ready and not cordoned.
    pub(super) up: usize,
    /// The number of these that refuse pods.
    refusing: usize,
}

/// The drains of all pools, and their limits.
pub(super) struct DrainSlots<'a> {
    strategy: &'a Strategy,
    /// The number of nodes that are being drained, by zone.
    drains: BTreeMap<&'a str, u32>,
    /// `true` if this plan begins the drain of a control-plane node.
    has_control_plane: bool,
}

impl Capacity {
    /// Counts a node as it is.
    pub(super) fn add(&mut self, goal: &Goal<'_>, node: &Node) {
        let serves = goal.serves(node);
        self.up += usize::from(goal.is_up(node));
        self.refusing += usize::from(goal.is_up(node) && node.refuses_pods);
        self.in_service += usize::from(serves);
        self.fresh_in_service += usize::from(serves && goal.is_fresh(node));
    }

    /// Takes out a node whose drain begins.
    pub(super) fn take(&mut self, goal: &Goal<'_>, node: &Node) {
        let serves = goal.serves(node);
        self.up -= usize::from(goal.is_up(node));
        self.refusing -= usize::from(goal.is_up(node) && node.refuses_pods);
        self.in_service -= usize::from(serves);
        self.fresh_in_service -= usize::from(serves && goal.is_fresh(node));
    }

    /// Counts a drained node that is about to be uncordoned.
    pub(super) fn give_back(&mut self, node: &Node) {
        self.in_service += 1;
        self.up += 1;
        self.refusing += usize::from(node.refuses_pods);
    }

    /// Returns the number of nodes that can stand in for this one. A node that refuses pods only stands in for its like.
    pub(super) const fn up_for(&self, node: &Node) -> usize {
        if node.refuses_pods { self.up } else { self.up - self.refusing }
    }
}

impl<'a> DrainSlots<'a> {
    pub(super) fn new(goal: &Goal<'a>) -> Self {
        let mut slots =
            Self { strategy: goal.strategy, drains: BTreeMap::new(), has_control_plane: false };
        for other in &goal.observed.other_drains {
            slots.take(&other.zone);
        }
        for node in goal.observed.nodes.iter().filter(|node| node.is_being_drained()) {
            slots.take(&node.zone);
        }
        slots
    }

    pub(super) fn begin(&mut self, node: &'a Node) {
        self.take(&node.zone);
        self.has_control_plane |= node.control_plane;
    }

    /// Returns `true` for a control-plane node while another one is out of service.
    pub(super) fn must_wait(&self, goal: &Goal<'_>, node: &Node) -> bool {
        node.control_plane && (self.has_control_plane || goal.blocker(node).is_some())
    }

    fn take(&mut self, zone: &'a str) {
        *self.drains.entry(zone).or_default() += 1;
    }

    pub(super) fn has_room(&self, zone: &str) -> bool {
        let below = |drains: u32, most: Option<u32>| most.is_none_or(|most| drains < most);
        below(self.drains.values().sum(), self.strategy.max_drains)
            && below(
                self.drains.get(zone).copied().unwrap_or_default(),
                self.strategy.max_drains_per_zone,
            )
    }
}
