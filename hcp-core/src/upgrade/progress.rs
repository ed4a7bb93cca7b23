//! [`UpgradeProgress`]: how far the recorded upgrade of a cluster is.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::UpgradeRecord;
use super::rollout::{RolloutPolicy, RolloutState, cluster_state, pool_state};
use crate::api::{HostedCluster, NodePool};
use crate::version::ReleaseVersion;

/// The progress of an upgrade. `Display` prints one line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UpgradeProgress {
    /// The versions and times.
    #[serde(flatten)]
    pub record: UpgradeRecord,
    /// The control plane, and then each node pool.
    pub parts: Vec<PartProgress>,
}

/// The progress of the control plane, or of a node pool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PartProgress {
    /// The name of the `NodePool`, or `None` for the `HostedCluster`.
    pub node_pool: Option<String>,
    /// The version that is completely rolled out.
    pub version: Option<ReleaseVersion>,
    /// The state of a rollout that is not finished, for people.
    pub rollout: Option<String>,
    /// `true` if the part is healthy, and has at least the version of the target.
    pub is_done: bool,
    /// `true` if the rollout is refused, stuck or has failed.
    pub needs_attention: bool,
}

impl UpgradeProgress {
    /// Compares a cluster and its pools with its record.
    #[must_use]
    pub fn new<'a>(
        record: UpgradeRecord,
        cluster: &HostedCluster,
        pools: impl IntoIterator<Item = &'a NodePool>,
        policy: &RolloutPolicy,
        now: Timestamp,
    ) -> Self {
        let part = |node_pool, version: Option<ReleaseVersion>, state: RolloutState| PartProgress {
            node_pool,
            is_done: state.is_finished() && version.as_ref() >= Some(&record.to),
            version,
            rollout: (!state.is_finished()).then(|| state.to_string()),
            needs_attention: matches!(
                state,
                RolloutState::Refused(_) | RolloutState::Failed(_) | RolloutState::Stuck(_)
            ),
        };
        let version = super::fleet::completed_version(cluster);
        let mut parts = vec![part(None, version, cluster_state(cluster, policy, now))];
        parts.extend(pools.into_iter().map(|pool| {
            let state = pool_state(pool, policy, now);
            part(pool.metadata.name.clone(), pool.version().parse().ok(), state)
        }));
        parts.sort_by(|one, other| one.node_pool.cmp(&other.node_pool));
        Self { record, parts }
    }

    /// Returns the number of parts that are done.
    #[must_use]
    pub fn done(&self) -> usize {
        self.parts.iter().filter(|part| part.is_done).count()
    }

    /// Returns `true` until all parts have been done once.
    #[must_use]
    pub fn is_under_way(&self) -> bool {
        self.record.finished.is_none() && self.done() < self.parts.len()
    }
}

impl fmt::Display for UpgradeProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let UpgradeRecord { from, to, .. } = &self.record;
        write!(f, "{from} -> {to}, {} of {} parts done", self.done(), self.parts.len())?;
        if self.is_under_way() && self.parts.iter().all(|part| part.rollout.is_none()) {
            f.write_str("; waits for an upgrade command or controller to start the next rollout")?;
        }
        Ok(())
    }
}

impl fmt::Display for PartProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.node_pool {
            Some(pool) => write!(f, "node pool {pool}")?,
            None => f.write_str("hosted cluster")?,
        }
        self.version.iter().try_for_each(|version| write!(f, " at {version}"))?;
        let idle = if self.is_done { "done" } else { "waits" };
        write!(f, ": {}", crate::Printable(self.rollout.as_deref().unwrap_or(idle)))
    }
}
