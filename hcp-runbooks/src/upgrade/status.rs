//! [`UpgradeStatus`]: the upgrade of a cluster, for somebody who does not know its target.

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::Printable;
use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::rollout::{RolloutPolicy, RolloutState, cluster_state, pool_state};
use hcp_core::upgrade::{Cluster, UpgradeProgress, UpgradeRecord};
use hcp_core::version::ReleaseVersion;
use kube::ResourceExt as _;
use serde::Serialize;

use super::plan::rollout_line;

/// The version of a cluster, and the progress of the last upgrade that a run began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct UpgradeStatus {
    /// `NAMESPACE/NAME`.
    pub cluster: String,
    /// The version that is completely rolled out.
    pub version: Option<ReleaseVersion>,
    /// The state of the control plane, unless it is finished and healthy.
    pub rollout: Option<RolloutState>,
    /// The states of the node pools that are not finished and healthy, by their names.
    pub pool_rollouts: BTreeMap<String, RolloutState>,
    /// The progress, if the cluster has a record.
    pub upgrade: Option<UpgradeProgress>,
    /// The objects and records that cannot be read.
    pub unreadable: Vec<String>,
}

impl UpgradeStatus {
    /// Reads the status from the objects, with the default deadlines.
    #[must_use]
    pub fn of(cluster: &Cluster<'_>, now: Timestamp) -> Self {
        let errors = cluster.unreadable.iter().copied().chain(cluster.hosted_cluster.err());
        let mut unreadable: Vec<_> = errors.map(ToString::to_string).collect();
        let upgrade = cluster.hosted_cluster.ok().and_then(|object| {
            let record = UpgradeRecord::of(object).map_err(|error| {
                unreadable.push(format!("{error}; {}", super::assess::RECORD_REMEDY));
            });
            let pools = cluster.node_pools.iter().copied();
            Some(UpgradeProgress::new(record.ok()??, object, pools, &RolloutPolicy::default(), now))
        });
        let state =
            cluster.hosted_cluster.map(|it| cluster_state(it, &RolloutPolicy::default(), now));
        let rollout = state.ok().filter(|state| !state.is_finished());
        let pools = cluster
            .node_pools
            .iter()
            .map(|pool| (pool.name_any(), pool_state(pool, &RolloutPolicy::default(), now)));
        let pool_rollouts = pools.filter(|(_, state)| !state.is_finished()).collect();
        Self {
            cluster: cluster.name(),
            version: cluster.version(),
            rollout,
            pool_rollouts,
            upgrade,
            unreadable,
        }
    }

    /// Returns `true` if a rollout is refused, stuck or has failed, or if something cannot be read. Outside a run, any
    /// unfinished or unhealthy control plane or pool counts.
    #[must_use]
    pub fn needs_attention(&self) -> bool {
        let mut parts = self.upgrade.iter().flat_map(|upgrade| &upgrade.parts);
        let is_in_run = self.upgrade.as_ref().is_some_and(UpgradeProgress::is_under_way);
        (self.rollouts().next().is_some() && !is_in_run)
            || !self.unreadable.is_empty()
            || parts.any(|part| part.needs_attention)
    }

    fn rollouts(&self) -> impl Iterator<Item = (Option<&str>, &RolloutState)> {
        let pools = self.pool_rollouts.iter().map(|(name, state)| (Some(name.as_str()), state));
        self.rollout.iter().map(|state| (None, state)).chain(pools)
    }
}

impl fmt::Display for UpgradeStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Printable::new(&self.cluster).fmt(f)?;
        self.version.iter().try_for_each(|version| write!(f, " at {version}"))?;
        match &self.upgrade {
            None if self.unreadable.is_empty() => f.write_str(": hcp has not begun an upgrade")?,
            None => f.write_str(": unknown")?,
            Some(upgrade) => {
                write!(f, ": {upgrade}")?;
                if upgrade.done() < upgrade.parts.len() {
                    for part in &upgrade.parts {
                        write!(f, "\n  {part}")?;
                    }
                }
            }
        }
        for (pool, state) in self.rollouts().filter(|_| self.upgrade.is_none()) {
            write!(f, "\n  needs attention: {}", Printable::new(&rollout_line(pool, state)))?;
        }
        self.unreadable.iter().try_for_each(|error| write!(f, "\n  error: {error}"))
    }
}
