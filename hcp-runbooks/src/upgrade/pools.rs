//! The steps of an upgrade that is limited to some node pools.
//!
//! The usual check to the release of the control plane says whether pools may change now, and which
//! ones must finish first. This file keeps the steps of the chosen pools, with the target.

use std::collections::BTreeSet;

use hcp_core::api::NodePool;
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::internal::node_pool_conditions::UPDATING_VERSION;
use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::rollout::{pool_rollout, pool_state};
use hcp_core::upgrade::{Cluster, Release, Source, Step, UpgradePolicy, UpgradeRule};
use hcp_core::version::{ReleaseVersion, SkewPolicy};
use hcp_core::{Finding, JsonPath, Rule as _, Severity};
use kube::ResourceExt as _;

use super::gitops::pool_of;

/// The findings about some pools of a cluster, and their steps. A refusal leaves no steps.
#[derive(Default)]
pub(super) struct PoolCheck {
    pub(super) findings: Vec<Finding<UpgradeRule>>,
    pub(super) steps: Vec<Step>,
}

/// The pools of one cluster that should get a release.
pub(super) struct PoolUpgrade<'a> {
    pub(super) cluster: &'a Cluster<'a>,
    pub(super) names: &'a BTreeSet<String>,
    pub(super) target: &'a Release,
    pub(super) policy: &'a UpgradePolicy,
    pub(super) now: Timestamp,
}

/// Returns the release of the control plane. It can be wrong while a rollout is under way.
pub(super) fn running_release(cluster: &Cluster<'_>) -> Option<Release> {
    let image = &cluster.hosted_cluster.ok()?.spec.release.image;
    Release::new(&cluster.version()?.to_string(), image).ok()
}

/// Returns the cluster with only the chosen pools.
pub(super) fn narrowed<'a>(cluster: &Cluster<'a>, names: &BTreeSet<String>) -> Cluster<'a> {
    let mut narrowed = cluster.clone();
    narrowed.node_pools.retain(|pool| names.contains(&pool.name_any()));
    narrowed
}

impl PoolUpgrade<'_> {
    pub(super) fn check(&self) -> PoolCheck {
        let Some(running) = running_release(self.cluster) else {
            // The cluster is unreadable, not installed, or on its way to another release.
            let check = self.cluster.check_upgrade(self.target, self.policy, self.now);
            return PoolCheck { findings: check.findings().to_vec(), steps: Vec::new() };
        };
        // The check must know the version of the target's image once a pool has it.
        let mut policy = self.policy.clone();
        policy.via.push(self.target.clone());
        let usual = self.cluster.check_upgrade(&running, &policy, self.now);
        let mut findings = usual.findings_of_steps().to_vec();
        let chosen = narrowed(self.cluster, self.names);
        for pool in &chosen.node_pools {
            findings.extend(self.judge_pool(pool, running.version()));
        }
        if self.target.image() != running.image() {
            findings.extend(self.judge_image(&chosen));
        }
        let is_refused = findings.iter().any(|finding| finding.severity == Severity::Refusal);
        PoolCheck {
            steps: if is_refused { Vec::new() } else { self.steps(usual.steps()) },
            findings,
        }
    }

    fn steps(&self, usual: &[Step]) -> Vec<Step> {
        let is_chosen =
            |step: &&Step| step.node_pool.as_ref().is_some_and(|name| self.names.contains(name));
        let own = usual.iter().filter(is_chosen).filter_map(|step| self.with_target(step));
        let (mut steps, new): (Vec<_>, Vec<_>) = own.partition(|step| step.in_progress);
        if !new.is_empty() {
            // The release may have broken another pool that has got it already.
            steps.extend(usual.iter().filter(|step| step.in_progress && !is_chosen(step)).cloned());
        }
        steps.extend(new);
        steps
    }

    /// Turns a step to the release of the control plane into one to the target, if that is needed.
    fn with_target(&self, usual: &Step) -> Option<Step> {
        let pool = pool_of(self.cluster, usual)?;
        let version = self.target.version();
        let mut step = usual.clone();
        if step.in_progress {
            return Some(step);
        }
        step.to.clone_from(version);
        self.target.image().clone_into(&mut step.image);
        step.in_progress = pool.spec.release.image == step.image;
        let is_needed = if step.in_progress {
            !pool_rollout(pool, Some(version), &self.policy.rollout, self.now).state.is_finished()
        } else {
            step.from < step.to
        };
        is_needed.then_some(step)
    }

    fn judge_pool(
        &self,
        pool: &NodePool,
        control_plane: &ReleaseVersion,
    ) -> Option<Finding<UpgradeRule>> {
        let is_updating = find(pool.conditions(), UPDATING_VERSION)
            .is_some_and(|condition| condition.status == ConditionStatus::True);
        // The pool may be getting a release above the target, so the step could be a downgrade.
        let may_go_back = is_updating
            && self.target.version() < control_plane
            && pool.spec.release.image != self.target.image();
        let unfinished = || {
            let state = pool_state(pool, &self.policy.rollout, self.now).to_string();
            may_go_back.then_some(UpgradeRule::RolloutUnfinished { state })
        };
        let rule = self.skew(control_plane).or_else(unfinished)?;
        let is_accepted =
            rule.source() != Source::HyperShift && self.policy.accepted.contains(rule.id());
        let severity = if is_accepted { Severity::Warning } else { Severity::Refusal };
        let object = format!("NodePool {}/{}", pool.namespace()?, pool.name_any());
        Some(Finding::new(severity, JsonPath::fields("spec.release.image"), rule).of(object))
    }

    /// Returns the rule against nodes of the target's version under this control plane.
    fn skew(&self, control_plane: &ReleaseVersion) -> Option<UpgradeRule> {
        let pool = self.target.version().clone();
        let cluster = control_plane.clone();
        if pool > cluster {
            return Some(UpgradeRule::PoolAhead { pool, cluster });
        }
        // Returns the oldest minor version that a policy allows, if the target is older.
        let missed = |policy: SkewPolicy| {
            let minors = (0..=cluster.minor().number()).map(|count| pool.minor().plus(count));
            let mut allowed = minors.filter(|minor| policy.allows(cluster.minor(), *minor));
            allowed.next().filter(|oldest| *oldest > pool.minor())
        };
        if let Some(oldest) = missed(SkewPolicy::Kubernetes) {
            return Some(UpgradeRule::PoolTooOld { pool, cluster, oldest });
        }
        let operator = self.cluster.operator.filter(|_| self.policy.keeps_supported_skew)?;
        let oldest = missed(operator.skew_policy())?;
        Some(UpgradeRule::PoolUnsupported { pool, cluster, oldest })
    }

    /// Returns the findings about an image that the control plane does not run.
    fn judge_image(&self, chosen: &Cluster<'_>) -> Vec<Finding<UpgradeRule>> {
        let mut findings =
            chosen.check_upgrade(self.target, self.policy, self.now).findings().to_vec();
        findings.retain(|finding| {
            matches!(
                finding.rule,
                UpgradeRule::WrongArchitecture { .. }
                    | UpgradeRule::WrongImage { .. }
                    | UpgradeRule::Prerelease { .. }
                    | UpgradeRule::ReleaseUnchecked { .. }
            )
        });
        // The risks in a graph are those of control planes, so a pool is not refused for lack of one.
        for finding in &mut findings {
            if matches!(finding.rule, UpgradeRule::ReleaseUnchecked { .. }) {
                finding.severity = Severity::Warning;
            }
        }
        findings
    }
}
