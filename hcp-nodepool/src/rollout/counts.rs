//! [`NodeCounts`]: the progress of a rollout, as the controller stores it in a `NodePool`.

use hcp_core::api::NodePool;
use hcp_core::conditions::find;
use hcp_core::internal::node_pool_conditions::ROLLOUT_PROGRESSING;

/// The numbers of nodes in the controller's last plan for a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeCounts {
    /// The size that the pool should have.
    pub wanted: u32,
    /// The nodes with the current revision.
    pub updated: u32,
    /// The nodes that are ready and accept pods.
    pub in_service: u32,
}

impl NodeCounts {
    /// Returns `None` unless the controller of this crate has reported a plan for the pool.
    #[must_use]
    pub fn of(pool: &NodePool) -> Option<Self> {
        Self::decode(find(pool.conditions(), ROLLOUT_PROGRESSING)?.message())
    }

    /// Writes the beginning of the condition's message. This is a stored format: the CRD has no field for the
    /// numbers, and the reader may be another version in another process.
    pub(super) fn encode(
        pool: &str,
        revision: &str,
        [updated, wanted, in_service]: [usize; 3],
    ) -> String {
        format!("{pool}: {updated} of {wanted} nodes run {revision}, {in_service} in service")
    }

    fn decode(message: &str) -> Option<Self> {
        let (_, text) = message.split_once(": ")?;
        let (updated, text) = text.split_once(" of ")?;
        let (wanted, text) = text.split_once(" nodes run ")?;
        let (_, in_service) = text.split_once(" in service")?.0.rsplit_once(", ")?;
        Some(Self {
            wanted: wanted.parse().ok()?,
            updated: updated.parse().ok()?,
            in_service: in_service.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::NodeCounts;

    /// The format of all releases. Never change this text.
    const RELEASED: &str = "workers: 2 of 6 nodes run a1b2, 5 in service";

    #[test]
    fn the_released_format_is_written_and_read() {
        assert_eq!(NodeCounts::encode("workers", "a1b2", [2, 6, 5]), RELEASED);
        for end in ["", "; finished", "; node a is down, 1 in service"] {
            let counts = NodeCounts::decode(&format!("{RELEASED}{end}"));
            assert_eq!(counts, Some(NodeCounts { wanted: 6, updated: 2, in_service: 5 }));
        }
        assert_eq!(NodeCounts::decode("cannot list: 2 of 6 requests have failed"), None);
    }
}
