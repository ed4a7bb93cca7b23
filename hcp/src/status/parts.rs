//! Reads the status of members and pools from reports and objects.

use hcp_core::api::NodePool;
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::internal::MachineSummary;
use hcp_core::internal::node_pool_conditions::ALL_NODES_HEALTHY;
use hcp_core::upgrade::rollout::RolloutState;
use hcp_etcd::Report;
use hcp_nodepool::kube::STALLED;
use hcp_nodepool::rollout::NodeCounts;
use kube::ResourceExt as _;

use super::words::{or_dash, rollout_word, size};
use super::{MemberStatus, PoolStatus};
use crate::incidents::words::percent;

impl MemberStatus {
    pub(crate) fn all_of(Report { observation, diagnosis, .. }: &Report) -> Vec<Self> {
        let members = diagnosis.members.iter().map(|member| {
            let status =
                observation.member(&member.name).and_then(|seen| seen.status.as_ref().ok());
            Self {
                name: member.name.to_string(),
                state: member.state,
                is_leader: diagnosis.leader.as_ref() == Some(&member.name),
                version: status.map(|status| status.version.clone()),
                revision: member.revision,
                size: status.map(|status| status.db_size),
                in_use: status.map(|status| status.db_size_in_use),
                quota: status.and_then(|status| status.db_size_quota),
            }
        });
        members.collect()
    }

    /// Returns the size of the database, and its share of the quota.
    pub(crate) fn space(&self) -> String {
        match (self.size, self.quota) {
            (Some(bytes), Some(quota)) => format!("{} ({} %)", size(bytes), percent(bytes, quota)),
            (bytes, _) => or_dash(bytes.map(size)),
        }
    }
}

impl PoolStatus {
    pub(crate) fn of(pool: &NodePool, state: &RolloutState) -> Self {
        let status = pool.status.as_ref();
        let ready = count(status.and_then(|status| status.replicas).unwrap_or(0));
        let wanted = match &pool.spec.auto_scaling {
            // Only the conditions show the first machines that the autoscaler has asked for.
            Some(bounds) if ready == 0 => {
                machines(pool).min(count(bounds.max)).max(count(bounds.min))
            }
            Some(bounds) => ready.max(count(bounds.min)),
            None => count(pool.spec.replicas.unwrap_or(0)),
        };
        let (updated, wanted, ready) = match NodeCounts::of(pool) {
            Some(counts) => (Some(counts.updated), counts.wanted, counts.in_service),
            None if state.is_finished() => (Some(ready), wanted, ready),
            None => (nodes_of_new_version(pool), wanted, ready),
        };
        let is_stalled = find(pool.conditions(), STALLED)
            .is_some_and(|stalled| stalled.status == ConditionStatus::True);
        Self {
            name: pool.name_any(),
            version: status.and_then(|status| status.version.clone()),
            rollout: if is_stalled { "stalled".to_owned() } else { rollout_word(state) },
            is_up_to_date: state.is_finished() && !is_stalled,
            wanted,
            ready,
            updated,
            diagnosis: None,
        }
    }
}

/// Counts the ready nodes with another version than the pool's. A new configuration does not show here.
fn nodes_of_new_version(pool: &NodePool) -> Option<u32> {
    let status = pool.status.as_ref()?;
    let groups = status.nodes_info.as_ref()?.node_versions.iter();
    let new = groups.filter(|group| Some(&group.ocp_version) != status.version.as_ref());
    new.map(|group| count(group.ready_node_count)).reduce(u32::saturating_add)
}

fn machines(pool: &NodePool) -> u32 {
    let total = find(pool.conditions(), ALL_NODES_HEALTHY).map(MachineSummary::of);
    total.and_then(|summary| summary.total?.try_into().ok()).unwrap_or(0)
}

fn count(number: i32) -> u32 {
    number.try_into().unwrap_or(0)
}
