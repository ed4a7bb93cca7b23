//! The order of the steps of an upgrade.

use std::fmt;

use serde::Serialize;

use super::judge::{Judge, PoolVersions, State};
use super::{Release, UpgradePolicy, UpgradeRule};
use crate::printable::Printable;
use crate::version::ReleaseVersion;
use crate::{Finding, Severity};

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

/// The releases that the control plane must go through.
pub(super) struct Way<'a> {
    /// The release that is being rolled out.
    pub(super) rolling: Option<Release>,
    /// The later releases, if an update graph gives them.
    pub(super) path: &'a [Release],
    pub(super) target: &'a Release,
}

impl Step {
    fn of_cluster(from: &ReleaseVersion, to: &Release) -> Self {
        let (from, image) = (from.clone(), to.image().to_owned());
        Self { node_pool: None, from, to: to.version().clone(), image, in_progress: false }
    }
}

/// Plans the steps from a state to the target. Returns `None` if a rule forbids one of them.
///
/// `met` gets the findings of each step. The judge has those of a single step to the target already, and gets the others.
pub(super) fn plan(
    judge: &mut Judge<'_>,
    mut state: State,
    Way { mut rolling, path, target }: Way<'_>,
    met: &mut Vec<Finding<UpgradeRule>>,
) -> Option<Vec<Step>> {
    let mut steps = Vec::new();
    while rolling.is_some() || !judge.subject.is_at(&state, target) {
        let in_progress = rolling.is_some();
        let release = match rolling.take() {
            Some(release) => release,
            None => next_release(judge.subject.policy, &state, path, target)?.clone(),
        };
        let to = release.version().clone();
        if !in_progress {
            let is_patch = to.minor() == state.release.version().minor();
            let fits = |pool: &ReleaseVersion| is_patch || judge.subject.keeps_skew(&to, pool);
            update_pools(judge, &mut state, fits, false, &mut steps);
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
            let all = findings.iter().chain(judged);
            let is_refused = all.clone().any(|finding| finding.severity == Severity::Refusal);
            add_new(met, all);
            if release != *target {
                add_new(&mut judge.findings, &findings);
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

pub(super) fn add_new<'a>(
    known: &mut Vec<Finding<UpgradeRule>>,
    findings: impl IntoIterator<Item = &'a Finding<UpgradeRule>>,
) {
    for finding in findings {
        if !known.contains(finding) {
            known.push(finding.clone());
        }
    }
}

/// Returns the next release on the way to the target.
fn next_release<'a>(
    policy: &'a UpgradePolicy,
    state: &State,
    path: &'a [Release],
    target: &'a Release,
) -> Option<&'a Release> {
    if let Some(next) = path.iter().find(|release| release.version() > state.release.version()) {
        return (Some(next.version()) >= state.begun.as_ref()).then_some(next);
    }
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
