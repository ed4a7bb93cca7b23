//! Tells from the revisions of their Leases which nodes reach an API. No node's clock matters.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::jiff::{SignedDuration, Timestamp};

/// The prefix of the keys of the nodes' Leases. Each kubelet renews its Lease every ten seconds.
pub(crate) const NODE_LEASES: &str = "/kubernetes.io/leases/kube-node-lease/";
/// The time for which a heartbeat counts. It must be longer than the slowest attempt at a step.
const HEARTBEAT_TIMEOUT: SignedDuration = SignedDuration::from_secs(90);

/// The heartbeats that this process has seen.
#[derive(Default)]
pub(crate) struct Heartbeats {
    pub(crate) first_look: Option<Timestamp>,
    /// The time of the first look that has found a renewal.
    pub(crate) first_heard: Option<Timestamp>,
    last_look: Option<Timestamp>,
    /// The revision of each Lease, and the time of the look before its last change.
    leases: BTreeMap<String, (u64, Option<Timestamp>)>,
}

impl Heartbeats {
    /// Returns the nodes that have a Lease, however old.
    pub(crate) fn known(&self) -> BTreeSet<String> {
        self.leases
            .keys()
            .filter_map(|key| key.strip_prefix(NODE_LEASES).map(str::to_owned))
            .collect()
    }

    /// Forgets everything if the last look is so old that a renewal since then might not count.
    pub(crate) fn forget_if_old(&mut self, now: Timestamp) {
        if self.last_look.is_some_and(|last| now.duration_since(last) > HEARTBEAT_TIMEOUT / 3) {
            *self = Self::default();
        }
    }

    /// Notes the revision of each Lease. Returns the nodes that have renewed theirs lately.
    pub(crate) fn update(
        &mut self,
        revisions: BTreeMap<String, u64>,
        now: Timestamp,
    ) -> BTreeSet<String> {
        for (key, revision) in revisions {
            let known = self.leases.entry(key).or_insert((revision, None));
            if revision > known.0 {
                *known = (revision, self.last_look);
                self.first_heard.get_or_insert(now);
            }
        }
        self.first_look.get_or_insert(now);
        self.last_look = Some(now);
        let is_recent = |heard| now.duration_since(heard) <= HEARTBEAT_TIMEOUT;
        let live = self.leases.iter().filter(|(_, (_, heard))| heard.is_some_and(is_recent));
        live.filter_map(|(key, _)| key.strip_prefix(NODE_LEASES).map(str::to_owned)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_renewal_shows_that_a_node_is_alive() {
        let mut heartbeats = Heartbeats::default();
        for (second, revision, expected) in [
            // The Lease may come from the restored data.
            (0, 7, false),
            (5, 7, false),
            (10, 8, true),
            (95, 8, true),
            (96, 8, false),
            // The process was suspended, so this renewal may be old.
            (600, 9, false),
            (610, 10, true),
        ] {
            let now = Timestamp::from_second(second).unwrap();

            let live = heartbeats.update([(format!("{NODE_LEASES}a"), revision)].into(), now);
            assert_eq!(live.contains("a"), expected, "{second}");
        }
    }
}
