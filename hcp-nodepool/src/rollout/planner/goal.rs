//! [`Goal`]: the limits of a pass, and the questions about a node that do not depend on other nodes.

use jiff::{SignedDuration, Timestamp};

use crate::rollout::{Node, Observed, Strategy, Update, Updating};

/// The time for which a node that has served may be down before a person should know.
const USUAL_OUTAGE: SignedDuration = SignedDuration::from_mins(10);

/// The input of a pass, which no action changes.
pub(super) struct Goal<'a> {
    pub(super) observed: &'a Observed,
    pub(super) strategy: &'a Strategy,
    pub(super) now: Timestamp,
    pub(super) wanted: usize,
    /// The number of nodes that may exist beyond the wanted ones.
    pub(super) surge: usize,
    /// The number of nodes that must stay in service.
    pub(super) floor: usize,
    /// The time at which the next maintenance window opens, or `None` if one is open.
    pub(super) opens: Option<Timestamp>,
}

/// The place of a node in the rollout.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeClass {
    Deleting,
    /// An earlier plan has drained the node, or begun its update.
    Busy,
    /// The node runs the revision.
    Fresh,
    /// The node runs another revision.
    Old,
}

impl<'a> Goal<'a> {
    pub(super) fn new(observed: &'a Observed, strategy: &'a Strategy, now: Timestamp) -> Self {
        let (surge, unavailable) = strategy.update.resolve(observed.replicas);
        let wanted = observed.replicas as usize;
        Self {
            observed,
            strategy,
            now,
            wanted,
            surge: surge as usize,
            floor: wanted - unavailable as usize,
            opens: if observed.held { Some(Timestamp::MAX) } else { strategy.opens(now) },
        }
    }

    pub(super) fn classify(&self, node: &Node) -> NodeClass {
        if node.deleting.is_some() {
            NodeClass::Deleting
        } else if self.is_busy(node) {
            NodeClass::Busy
        } else if self.is_fresh(node) {
            NodeClass::Fresh
        } else {
            NodeClass::Old
        }
    }

    pub(super) fn is_fresh(&self, node: &Node) -> bool {
        let target = &self.observed.revision;
        node.revision == *target && node.updating.as_ref().is_none_or(|update| update.to == *target)
    }

    /// Returns `true` if the node is being drained or updated. One that a person has uncordoned after the failed update to another
    /// revision may have pods, even if it is not ready. It waits for its turn like every old node.
    pub(super) fn is_busy(&self, node: &Node) -> bool {
        let is_out = |update: &Updating| update.to == self.observed.revision;
        node.drain.is_some() || node.updating.as_ref().is_some_and(is_out)
    }

    pub(super) fn is_up(&self, node: &Node) -> bool {
        node.ready && !node.cordoned && !self.is_busy(node) && node.deleting.is_none()
    }

    /// Returns `true` if the node counts as in service.
    pub(super) fn serves(&self, node: &Node) -> bool {
        let soaked = !self.is_fresh(node) || self.has_passed(node.since, self.strategy.soak);
        self.is_up(node) && !node.refuses_pods && node.unhealthy.is_none() && soaked
    }

    /// Returns the control-plane node for which this one must wait.
    pub(super) fn blocker(&self, node: &Node) -> Option<&'a Node> {
        self.observed.control_plane_blocker(node, self.strategy.soak, self.now)
    }

    pub(super) fn has_passed(&self, since: Timestamp, duration: SignedDuration) -> bool {
        // The clock of a node may be ahead.
        duration.is_zero() || self.now.duration_since(since) >= duration
    }

    pub(super) fn is_in_place(&self) -> bool {
        matches!(self.strategy.update, Update::InPlace { .. })
    }

    /// Returns `true` if the strategy creates new nodes for old ones by itself.
    pub(super) fn replaces(&self) -> bool {
        matches!(self.strategy.update, Update::Rolling { .. } | Update::BlueGreen)
    }

    /// Returns `true` if the node has been empty for the soak time.
    pub(super) fn has_rested(&self, node: &Node) -> bool {
        let drain = node.drain.as_ref().filter(|drain| drain.is_over());
        drain.is_some_and(|drain| {
            self.has_passed(drain.ended.unwrap_or(self.now), self.strategy.soak)
        })
    }

    pub(super) fn is_dead(&self, node: &Node) -> bool {
        (!node.ready || node.refuses_pods) && self.has_passed(node.since, self.time_limit(node))
    }

    /// Returns the time after which the wait for a node needs a person. The deadline allows for the start of a machine, and may be long.
    pub(super) fn time_limit(&self, node: &Node) -> SignedDuration {
        let is_lost = !node.ready && node.has_been_ready();
        let is_expected = node.updating.is_some() || node.deleting.is_some();
        let deadline = self.strategy.deadline;
        if is_lost && !is_expected { deadline.min(USUAL_OUTAGE) } else { deadline }
    }
}
