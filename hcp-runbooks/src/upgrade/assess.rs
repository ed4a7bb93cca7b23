//! Finds out where one cluster stands, without regard to the others.

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::conditions::{Condition, find};
use hcp_core::internal::node_pool_conditions::{ROLLOUT_PROGRESSING, UPDATING_VERSION};
use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::rollout::{RolloutState, cluster_state, pool_rollout, pool_state};
use hcp_core::upgrade::{Cluster, Step, UpgradeCheck, UpgradePolicy, UpgradeRecord, UpgradeRule};
use hcp_core::version::ReleaseVersion;
use hcp_core::{Finding, JsonPath, Rule as _, Severity, Time};

use super::gitops::{patches, pool_of};
use super::marks;
use super::offers::Offers;
use super::plan::{ClusterPlan, Standing};
use super::pools::{PoolCheck, PoolUpgrade, narrowed};

/// The remedy for an upgrade record that cannot be read.
pub(super) const RECORD_REMEDY: &str =
    "use the version of hcp that wrote the annotation, or remove the annotation";

/// A readable cluster, and the result of its check.
struct Subject<'a> {
    cluster: &'a Cluster<'a>,
    object: &'a HostedCluster,
    plan: &'a ClusterPlan,
    target: &'a ReleaseVersion,
    policy: &'a UpgradePolicy,
    offers: &'a Offers<'a>,
    /// The only pools that should change, if the control plane stays as it is.
    chosen: Option<&'a [&'a NodePool]>,
    now: Timestamp,
}

/// Plans one cluster. Its standing is [`Standing::Due`] if only the waves could hold it.
pub(super) fn assess(
    cluster: &Cluster<'_>,
    check: &UpgradeCheck,
    target: &ReleaseVersion,
    policy: &UpgradePolicy,
    offers: &Offers<'_>,
    now: Timestamp,
) -> ClusterPlan {
    let mut plan = without_steps(cluster, check.findings_of_steps().to_vec(), target);
    let (Ok(object), Standing::Blocked) = (cluster.hosted_cluster, &plan.standing) else {
        return plan;
    };
    match UpgradeRecord::of(object) {
        Ok(record) => plan.record = record.filter(|record| record.to == *target),
        Err(error) => {
            let remedy = RECORD_REMEDY.to_owned();
            let rule = UpgradeRule::UnusableObject { cause: error.to_string(), remedy };
            let finding = Finding::refusal(JsonPath::fields("metadata.annotations"), rule);
            plan.findings.push(finding.of(format!("HostedCluster {}", plan.cluster)));
            return plan;
        }
    }
    plan.steps = check.steps().to_vec();
    plan.patches = patches(cluster, &plan.steps);
    Subject { cluster, object, plan: &plan, target, policy, offers, chosen: None, now }.conclude()
}

/// Plans some pools of a cluster. The plan has no record, because that speaks of the whole cluster.
pub(super) fn assess_pools(upgrade: &PoolUpgrade<'_>) -> ClusterPlan {
    let &PoolUpgrade { cluster, names, policy, now, .. } = upgrade;
    let target = upgrade.target.version();
    let chosen = narrowed(cluster, names).node_pools;
    let PoolCheck { findings, steps } = upgrade.check();
    let mut plan = blocked(cluster, findings);
    let Ok(object) = cluster.hosted_cluster else { return plan };
    let is_newer =
        |pool: &&NodePool| pool.version().parse().is_ok_and(|own: ReleaseVersion| own > *target);
    if !chosen.is_empty() && chosen.iter().all(is_newer) {
        return ClusterPlan { standing: Standing::Ahead, findings: Vec::new(), ..plan };
    }
    plan.patches = patches(cluster, &steps);
    plan.steps = steps;
    let offers = &Offers::default();
    let chosen = Some(&*chosen);
    Subject { cluster, object, plan: &plan, target, policy, offers, chosen, now }.conclude()
}

/// Plans a cluster that is blocked by these findings, unless it needs no upgrade.
pub(super) fn without_steps(
    cluster: &Cluster<'_>,
    findings: Vec<Finding<UpgradeRule>>,
    target: &ReleaseVersion,
) -> ClusterPlan {
    if cluster.version().as_ref() > Some(target) {
        ClusterPlan { standing: Standing::Ahead, ..blocked(cluster, Vec::new()) }
    } else {
        blocked(cluster, findings)
    }
}

pub(super) fn blocked(cluster: &Cluster<'_>, findings: Vec<Finding<UpgradeRule>>) -> ClusterPlan {
    ClusterPlan {
        cluster: cluster.name(),
        version: cluster.version(),
        standing: Standing::Blocked,
        findings,
        steps: Vec::new(),
        patches: Vec::new(),
        record: None,
        is_unproven: false,
    }
}

impl Subject<'_> {
    /// Returns the plan with its standing.
    fn conclude(&self) -> ClusterPlan {
        let mut plan = self.plan.clone();
        let standing = self.standing();
        let taken_back = self.taken_back().filter(|_| standing == Standing::Due);
        plan.is_unproven = standing == Standing::Blocked && self.is_unproven();
        plan.standing = if taken_back.is_some() { Standing::Blocked } else { standing };
        plan.findings.extend(taken_back);
        match plan.standing {
            Standing::Finished { .. } => plan.findings.clear(),
            // A rollout restarts etcd, and degrades the control plane for a while.
            Standing::Rolling { .. } => {
                plan.findings.retain(|finding| finding.severity < Severity::Refusal);
            }
            _ => {}
        }
        plan
    }

    fn standing(&self) -> Standing {
        // Without nodes, no rollout ends.
        if self.plan.findings.iter().any(|finding| finding.rule == UpgradeRule::NoNodes) {
            return Standing::Blocked;
        }
        let control_plane = cluster_state(self.object, &self.policy.rollout, self.now);
        let next = self.plan.steps.first();
        let is_rolling = next.is_some_and(|step| step.node_pool.is_none() && step.in_progress)
            || matches!(
                control_plane,
                RolloutState::ControlPlaneRolling | RolloutState::DataPlaneRolling
            );
        if !control_plane.is_finished() && (is_rolling || self.is_touched(None)) {
            return self.of_rollout(None, control_plane);
        }
        match next {
            Some(step) if step.in_progress => self.of_step(step),
            Some(_) => Standing::Due,
            None if self.is_complete() => Standing::Finished { at: self.end() },
            None => Standing::Blocked,
        }
    }

    /// Returns `true` if this upgrade can be the cause of a fault of a pool or of the control plane.
    fn is_touched(&self, pool: Option<&NodePool>) -> bool {
        self.plan.is_under_way()
            || self.chosen.is_some()
            || self.plan.version.as_ref() == Some(self.target)
            || self.has_offered_release(pool)
    }

    fn has_offered_release(&self, pool: Option<&NodePool>) -> bool {
        match pool {
            Some(pool) => self.offers.node_pools.include(&pool.spec.release.image, self.policy),
            None => {
                self.offers.control_planes.include(&self.object.spec.release.image, self.policy)
            }
        }
    }

    /// Returns `true` if nobody knows yet how a release has ended that others would get.
    fn is_unproven(&self) -> bool {
        let deadlines = &self.policy.rollout;
        let control_plane = (None, cluster_state(self.object, deadlines, self.now));
        let pools = self.cluster.node_pools.iter();
        let pools = pools.map(|pool| (Some(*pool), pool_state(pool, deadlines, self.now)));
        let mut parts = pools.chain([control_plane]);
        parts.any(|(pool, state)| state == RolloutState::Unproven && self.has_offered_release(pool))
    }

    /// Refuses a step that would give an object the release that has failed on it.
    fn taken_back(&self) -> Option<Finding<UpgradeRule>> {
        let mut steps = self.plan.steps.iter().filter(|step| !step.in_progress);
        let step = steps.find(|step| marks::is_on(marks::FAILED, self.cluster, step))?;
        let object = match &step.node_pool {
            Some(pool) => {
                let namespace = self.object.metadata.namespace.as_deref().unwrap_or_default();
                format!("NodePool {namespace}/{pool}")
            }
            None => format!("HostedCluster {}", self.plan.cluster),
        };
        let rule = UpgradeRule::TakenBack { image: step.image.clone() };
        let is_accepted = self.policy.accepted.contains(rule.id());
        let path = JsonPath::fields("metadata.annotations");
        (!is_accepted).then(|| Finding::refusal(path, rule).of(object))
    }

    fn of_step(&self, step: &Step) -> Standing {
        let Some(pool) = pool_of(self.cluster, step) else { return Standing::Blocked };
        let rollout = pool_rollout(pool, Some(&step.to), &self.policy.rollout, self.now);
        self.of_rollout(Some(pool), rollout.state)
    }

    fn of_rollout(&self, pool: Option<&NodePool>, rollout: RolloutState) -> Standing {
        let has_failed = match &rollout {
            // These states have no deadline.
            RolloutState::Unproven | RolloutState::Deleting | RolloutState::Finished => {
                return Standing::Blocked;
            }
            // The operator also refuses a release while the registry is down for a moment.
            RolloutState::Refused(by) => by.may_have_lasted(self.policy.rollout.start, self.now),
            state => matches!(state, RolloutState::Stuck(_) | RolloutState::Failed(_)),
        };
        let node_pool = pool.and_then(|pool| pool.metadata.name.clone());
        if !has_failed {
            Standing::Rolling { node_pool, rollout }
        } else if self.is_touched(pool) {
            Standing::Failed { node_pool, rollout }
        } else {
            Standing::Blocked
        }
    }

    /// Returns `true` if the cluster and all pools, or the chosen pools, have the target.
    /// A paused pool has no step, but is not done.
    fn is_complete(&self) -> bool {
        let has_all_pools = self.cluster.unreadable.is_empty()
            && (self.cluster.complete || !self.cluster.node_pools.is_empty());
        let is_done = |pool: &&NodePool| {
            let state = pool_state(pool, &self.policy.rollout, self.now);
            let is_healthy = state.is_finished() || self.policy.accepted.contains("pool-failed");
            is_healthy
                && pool.version().parse().is_ok_and(|own: ReleaseVersion| own >= *self.target)
        };
        let mut pools = self.chosen.unwrap_or(&self.cluster.node_pools).iter();
        has_all_pools
            && (self.chosen.is_some() || self.plan.version.as_ref() == Some(self.target))
            && pools.all(|pool| pool.metadata.deletion_timestamp.is_some() || is_done(pool))
    }

    /// Returns the end of the upgrade. If somebody else has made it, the objects tell the time.
    fn end(&self) -> Timestamp {
        if let Some(record) = &self.plan.record {
            return record.finished.unwrap_or(self.now);
        }
        let version = self.object.status.as_ref().and_then(|status| status.version.as_ref());
        let own = version.and_then(|version| version.history().first()?.completion_time.value());
        let of_pools = self.cluster.node_pools.iter().flat_map(|pool| {
            [UPDATING_VERSION, ROLLOUT_PROGRESSING].map(|kind| find(pool.conditions(), kind))
        });
        let times = of_pools.flatten().filter_map(Condition::since).chain(own.map(Time::timestamp));
        times.max().unwrap_or(self.now).min(self.now)
    }
}
