//! The check of an upgrade, and its steps.

use std::collections::BTreeSet;
use std::fmt;

use jiff::Timestamp;
use serde::Serialize;

use super::judge::{Judge, PoolVersions, State, Subject, fits, unusable};
use super::rollout::RolloutPolicy;
use super::{Cluster, Release, UpgradeRule};
use crate::printable::Printable;
use crate::version::ReleaseVersion;
use crate::{Finding, Report, Severity};

/// The settings of a check. The defaults are cautious.
///
/// ```
/// let mut policy = hcp_core::upgrade::UpgradePolicy::default();
/// policy.accepted.insert("patch-downgrade".to_owned());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct UpgradePolicy {
    /// The releases that the steps may use on the way. An upgrade over several minor versions needs one of each.
    pub via: Vec<Release>,
    /// The ids of rules whose risk you accept, such as `patch-downgrade`. Their refusals become warnings.
    ///
    /// Rules that the operator enforces ([`Source::HyperShift`](super::Source::HyperShift)) cannot be accepted. An unknown id is refused.
    pub accepted: BTreeSet<String>,
    /// The time after which a rollout counts as stuck.
    pub rollout: RolloutPolicy,
}

/// The result of [`Cluster::check_upgrade`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[must_use]
pub struct UpgradeCheck {
    cluster: String,
    from: Option<ReleaseVersion>,
    target: Release,
    findings: Report<UpgradeRule>,
    steps: Vec<Step>,
}

/// A step of an upgrade: write `image` into `spec.release.image` of the object, and wait until the rollout is finished.
///
/// [`rollout`](super::rollout) tells when a rollout is finished. Check the upgrade again before the next step, because the cluster may
/// have changed since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Step {
    /// The name of the `NodePool`, or `None` for the `HostedCluster`.
    pub node_pool: Option<String>,
    /// The present version of the object.
    pub from: ReleaseVersion,
    /// The next version of the object.
    pub to: ReleaseVersion,
    /// The image of the next version.
    pub image: String,
    /// `true` if the object already has this image, so that you only need to wait.
    pub in_progress: bool,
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
    /// The check only looks at the objects. It cannot tell whether the image exists and whether the pull secret is valid. It knows
    /// the architecture of the target only from a tag, and not from a digest. It knows the risks and paths of the update
    /// service only if `spec.channel` includes the target.
    pub fn check_upgrade(
        &self,
        target: &Release,
        policy: &UpgradePolicy,
        now: Timestamp,
    ) -> UpgradeCheck {
        let (mut from, mut steps) = (None, Vec::new());
        let findings = match self.hosted_cluster {
            Err(error) => vec![unusable(error)],
            Ok(object) => {
                let mut judge = Judge::new(Subject { cluster: self, object, policy, now });
                if let Some((state, rolling)) = judge.inspect(target) {
                    // Steps can complete a rollout, skip no version, and upgrade old node pools first. Nothing else.
                    let can_start = judge.findings.iter().all(|finding| {
                        finding.severity < Severity::Refusal
                            || (rolling.is_some()
                                && matches!(finding.rule, UpgradeRule::RolloutUnfinished { .. }))
                    });
                    from = Some(state.release.version().clone());
                    judge.step(&state, target);
                    if can_start {
                        steps = plan(&mut judge, state, rolling, target).unwrap_or_default();
                    }
                }
                judge.findings
            }
        };
        let target = target.clone();
        UpgradeCheck { cluster: self.name(), from, target, findings: findings.into(), steps }
    }
}

impl Step {
    fn of_cluster(from: &ReleaseVersion, to: &Release) -> Self {
        let (from, image) = (from.clone(), to.image().to_owned());
        Self { node_pool: None, from, to: to.version().clone(), image, in_progress: false }
    }
}

/// Plans the steps from a state to the target. Returns `None` if a rule forbids one of them.
fn plan(
    judge: &mut Judge<'_>,
    mut state: State,
    mut rolling: Option<Release>,
    target: &Release,
) -> Option<Vec<Step>> {
    let mut steps = Vec::new();
    while rolling.is_some() || !judge.subject.is_at(&state, target) {
        let in_progress = rolling.is_some();
        let release = match rolling.take() {
            Some(release) => release,
            None => next_release(judge.subject.policy, &state, target)?.clone(),
        };
        let to = release.version().clone();
        if !in_progress {
            let is_patch = to.minor() == state.release.version().minor();
            update_pools(judge, &mut state, |pool| is_patch || fits(&to, pool), false, &mut steps);
            // The operator could begin with another release that the spec asks for. A release that has begun must not be undone.
            let can_return = state.begun.as_ref() <= Some(state.release.version());
            if state.is_present
                && can_return
                && !steps.is_empty()
                && !judge.subject.is_at(&state, &state.release)
            {
                steps.insert(0, Step::of_cluster(state.release.version(), &state.release));
            }
            // The first step to the target is judged already, and nothing else is refused then.
            let is_judged = steps.is_empty() && release == *target;
            let findings = if is_judged { Vec::new() } else { judge.preview(&state, &release) };
            let judged = judge.findings.iter().filter(|_| is_judged);
            let mut all = findings.iter().chain(judged);
            let is_refused = all.any(|finding| finding.severity == Severity::Refusal);
            for finding in findings.into_iter().filter(|_| release != *target) {
                if !judge.findings.contains(&finding) {
                    judge.findings.push(finding);
                }
            }
            if is_refused {
                return None;
            }
        }
        steps.push(Step { in_progress, ..Step::of_cluster(state.release.version(), &release) });
        (state.release, state.is_present) = (release, false);
    }
    update_pools(judge, &mut state, |pool| pool == target.version(), true, &mut steps);
    // A rollout that has begun was not judged above. The steps must leave no refusal behind.
    let refuses = |all: &[Finding<_>]| all.iter().any(|it| it.severity == Severity::Refusal);
    (!refuses(&judge.findings) || !refuses(&judge.preview(&state, target))).then_some(steps)
}

/// Returns the next release on the way to the target.
fn next_release<'a>(
    policy: &'a UpgradePolicy,
    state: &State,
    target: &'a Release,
) -> Option<&'a Release> {
    let next = state.release.version().minor().plus(1);
    if target.version().minor() <= next || policy.accepted.contains("minor-skip") {
        return Some(target);
    }
    let via = policy.via.iter().filter(|release| release.version().minor() == next);
    let newest = via.max_by_key(|release| release.version());
    newest.filter(|release| Some(release.version()) >= state.begun.as_ref())
}

/// Upgrades the node pools that do not fit to the version of the control plane. Pools that cannot be upgraded now stay behind.
///
/// Pools that have got the release already must finish first, because the release may have broken them.
fn update_pools(
    judge: &Judge<'_>,
    state: &mut State,
    fits: impl Fn(&ReleaseVersion) -> bool,
    is_last: bool,
    steps: &mut Vec<Step>,
) {
    let (to, image) = (state.release.version(), state.release.image());
    if !is_last && state.pools.iter().flat_map(|pool| &pool.oldest).all(&fits)
        || state.is_present && !judge.subject.pools_may_have(to)
    {
        return;
    }
    let (first, mut unproved) = (steps.len(), Vec::new());
    for (pool, PoolVersions { oldest, update }) in
        judge.subject.cluster.node_pools.iter().zip(&mut state.pools)
    {
        let Some(version) = oldest else { continue };
        let step = |to, image: &str| Step {
            node_pool: pool.metadata.name.clone(),
            from: version.clone(),
            to,
            image: image.to_owned(),
            in_progress: pool.spec.release.image == image,
        };
        let is_due = !fits(version)
            && *version < *to
            && judge.subject.can_update(pool, image)
            && update.allows(to);
        let mut trial =
            state.is_present.then(|| judge.subject.trial(pool, version, &state.release)).flatten();
        let goes_on = trial.take_if(|wanted| is_due && wanted == to).is_some();
        unproved.extend(trial.map(|wanted| step(wanted, &pool.spec.release.image)));
        if is_due {
            steps.insert(if goes_on { first } else { steps.len() }, step(to.clone(), image));
            version.clone_from(to);
        }
    }
    if is_last || steps.len() > first {
        steps.splice(first..first, unproved);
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

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.node_pool {
            Some(pool) => write!(f, "node pool {}", Printable(pool))?,
            None => f.write_str("hosted cluster")?,
        }
        write!(f, " {} -> {}", self.from, self.to)?;
        if self.from == self.to && !self.in_progress {
            write!(f, " with {}", self.image)?;
        }
        if self.in_progress { f.write_str(" (in progress)") } else { Ok(()) }
    }
}
