//! Control-plane nodes go out of service one at a time, whatever the budget allows.

use jiff::{SignedDuration, Timestamp};

use super::{Node, Observed};

impl Observed {
    /// Returns another control-plane node for which this one must wait. A cordoned one comes first.
    ///
    /// Anybody's cordon counts, because another tool may be about to reboot that node.
    pub(crate) fn control_plane_blocker(
        &self,
        node: &Node,
        soak: SignedDuration,
        now: Timestamp,
    ) -> Option<&Node> {
        if !node.control_plane {
            return None;
        }
        let is_out = |other: &&Node| {
            let is_soaking = other.revision == self.revision
                && !soak.is_zero()
                && now.duration_since(other.since) < soak;
            let is_busy = other.cordoned || other.drain.is_some() || other.updating.is_some();
            let is_down = !other.ready || other.unhealthy.is_some() || other.deleting.is_some();
            other.name != node.name && (is_busy || is_down || is_soaking)
        };
        let own = self.nodes.iter().filter(|other| other.control_plane);
        own.chain(&self.other_control_plane)
            .filter(is_out)
            .min_by_key(|other| (!other.cordoned, &other.name))
    }
}
