//! The check of an upgrade.

use std::fmt;

use jiff::Timestamp;
use serde::Serialize;

use super::judge::{Judge, State, Subject, unusable};
use super::steps::{Step, Way, add_new, plan};
use super::{Cluster, PathFinder, Release, UpgradePolicy, UpgradeRule};
use crate::printable::Printable;
use crate::version::ReleaseVersion;
use crate::{Finding, Report, Severity};

/// The result of [`Cluster::check_upgrade`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[must_use]
pub struct UpgradeCheck {
    cluster: String,
    from: Option<ReleaseVersion>,
    target: Release,
    findings: Report<UpgradeRule>,
    steps: Vec<Step>,
    /// The value of [`Self::is_allowed`], for JSON.
    is_allowed: bool,
    #[serde(skip)]
    findings_of_steps: Vec<Finding<UpgradeRule>>,
}

impl Cluster<'_> {
    /// Returns the namespace and the name of the hosted cluster, as in `clusters/prod`.
    #[must_use]
    pub fn name(&self) -> String {
        match self.hosted_cluster {
            Ok(object) => {
                let namespace = object.metadata.namespace.as_deref().unwrap_or_default();
                [namespace, object.metadata.name.as_deref().unwrap_or_default()].join("/")
            }
            Err(error) => error.finding.object.trim_start_matches("HostedCluster ").to_owned(),
        }
    }

    /// Checks an upgrade of the hosted cluster and its node pools.
    ///
    /// The check only looks at the objects and at [`UpgradePolicy::graphs`]. It cannot tell whether the image can be pulled. Without
    /// a graph, it knows the risks and paths of the update service only if `spec.channel` includes the target.
    pub fn check_upgrade(
        &self,
        target: &Release,
        policy: &UpgradePolicy,
        now: Timestamp,
    ) -> UpgradeCheck {
        PathFinder::new(policy, now).check(self, target)
    }
}

impl PathFinder<'_> {
    /// Does the same as [`Cluster::check_upgrade`].
    pub fn check(&mut self, cluster: &Cluster<'_>, target: &Release) -> UpgradeCheck {
        let mut from = None;
        let mut steps = None;
        let mut met = Vec::new();
        let mut unfinished = None;
        let mut findings = match cluster.hosted_cluster {
            Err(error) => vec![unusable(error)],
            Ok(object) => {
                let mut judge = Judge::new(Subject::new(cluster, object, self.policy, self.now));
                if let Some((state, rolling)) = judge.inspect(target) {
                    from = Some(state.release.version().clone());
                    unfinished = judge.unfinished_upgrade(&state, target);
                    steps = self.steps(&mut judge, state, rolling, target, &mut met);
                }
                judge.findings
            }
        };
        if steps.is_some() {
            met.retain(|finding| finding.severity < Severity::Refusal);
        } else if met.iter().all(|finding| finding.severity < Severity::Refusal) {
            add_new(&mut met, &findings);
        }
        // Steps to the same target continue the unfinished upgrade.
        met.extend(unfinished.clone().filter(|finding| finding.severity > Severity::Notice));
        findings.extend(unfinished);
        let findings = Report::from(findings);
        UpgradeCheck {
            cluster: cluster.name(),
            from,
            target: target.clone(),
            is_allowed: findings.is_allowed(),
            findings,
            steps: steps.unwrap_or_default(),
            findings_of_steps: met,
        }
    }

    /// Judges the path and a single step to the target, and plans the steps.
    fn steps(
        &mut self,
        judge: &mut Judge<'_>,
        state: State,
        rolling: Option<Release>,
        target: &Release,
        met: &mut Vec<Finding<UpgradeRule>>,
    ) -> Option<Vec<Step>> {
        let origin = rolling.as_ref().unwrap_or(&state.release).version();
        let mut path = Vec::new();
        if origin < target.version() && !self.policy.graphs.is_empty() {
            path = self.path(judge.subject, origin, target).unwrap_or_default();
            judge.check_path(origin, &path, target);
        }
        // Steps can complete a rollout, skip no version, and upgrade old node pools first. Nothing else.
        let can_start = judge.findings.iter().all(|finding| {
            finding.severity < Severity::Refusal
                || (rolling.is_some()
                    && matches!(finding.rule, UpgradeRule::RolloutUnfinished { .. }))
        });
        met.clone_from(&judge.findings);
        judge.check_direct(&path);
        judge.step(&state, target);
        can_start.then(|| plan(judge, state, Way { rolling, path: &path, target }, met))?
    }
}

impl UpgradeCheck {
    /// Returns `true` if the image of the target can be written into `spec.release.image` of the `HostedCluster` now.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.findings.is_allowed()
    }

    /// Returns everything that the check found.
    #[must_use]
    pub fn findings(&self) -> &[Finding<UpgradeRule>] {
        &self.findings.findings
    }

    /// Returns the findings that matter if you follow [`Self::steps`]. They have a refusal only if the target cannot be reached.
    #[must_use]
    pub fn findings_of_steps(&self) -> &[Finding<UpgradeRule>] {
        &self.findings_of_steps
    }

    /// Returns the highest severity of the findings.
    #[must_use]
    pub fn worst(&self) -> Option<Severity> {
        self.findings.worst()
    }

    /// Returns the steps to the target, in order. The first one can be made now.
    ///
    /// The list can have steps although [`Self::is_allowed`] is `false`, for example if a node pool or another release must come first. The list is
    /// empty if the upgrade is impossible, or if the cluster already has the target, except for pools that are paused or
    /// get an unknown release.
    ///
    /// If a node pool has got a release and is not healthy with it, other pools wait. Accept `pool-failed` to let them go on.
    /// The objects do not remember a release that was taken back completely, so stop asking for a release that has failed.
    #[must_use]
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }
}

impl fmt::Display for UpgradeCheck {
    /// Writes the answer, the findings and the steps.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = self.from.as_ref().map_or_else(|| "unknown".to_owned(), ToString::to_string);
        let answer = match (self.is_allowed(), &*self.steps) {
            (true, _) => "allowed",
            (false, []) => "REFUSED",
            (false, _) => "REFUSED now, possible in these steps",
        };
        write!(f, "{} {from} -> {}: {answer}", Printable(&self.cluster), self.target.version())?;
        let mut findings: Vec<_> = self.findings().iter().collect();
        findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
        for finding in findings {
            let row = finding.row();
            write!(f, "\n  {:<7} {} ({:?})", row.severity, row.rule, finding.rule.source())?;
            write!(f, "\n          {} {}", row.object, row.path)?;
            write!(f, "\n          {}", row.message)?;
            write!(f, "\n          -> {}", row.remedy)?;
        }
        for (number, step) in self.steps.iter().enumerate() {
            write!(f, "\n  step {}: {step}", number + 1)?;
        }
        Ok(())
    }
}
