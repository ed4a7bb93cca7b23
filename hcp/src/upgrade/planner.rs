//! [`Upgrade`]: the wish of the user, and the pure function that plans it.

use std::collections::BTreeSet;

use hcp_core::Finding;
use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::{
    Cluster, PathFinder, Release, Target, UnknownTarget, UpdateGraph, UpgradeCheck, UpgradePolicy,
    UpgradeRecord, UpgradeRule,
};
use hcp_core::version::{Minor, ReleaseVersion};
use serde::{Deserialize, Serialize};

use super::assess::{assess, without_steps};
use super::offers::Offers;
use super::plan::{Choice, UpgradePlan, WavePlan};
use super::schedule::schedule;
use super::waves::Waves;
use super::written;

/// An upgrade of one or more clusters. It can be the spec of a custom resource.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Upgrade {
    /// The goal.
    pub target: Target,
    /// The graphs, the accepted risks and the deadlines.
    #[serde(default = "usual_policy")]
    pub policy: UpgradePolicy,
    /// The order and the pace.
    #[serde(default, serialize_with = "written::write_waves")]
    #[serde(deserialize_with = "written::read_waves")]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<super::Wave>", length(min = 1)))]
    pub waves: Waves,
    /// Limits the upgrade to these clusters, each as `NAMESPACE/NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<BTreeSet<String>>,
}

/// An upgrade cannot be planned.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// No graph has the target.
    #[error(transparent)]
    Target(#[from] UnknownTarget),
    /// No graph has the target for one of the clusters.
    #[error("{0}")]
    NoRelease(Box<Finding<UpgradeRule>>),
    /// The list of waves is empty.
    #[error("there is no wave; add one")]
    NoWave,
    /// A wave chooses no cluster. A misspelt label must not turn the canaries off.
    #[error("the wave {0:?} has no cluster of its own; correct its selector, or remove it")]
    EmptyWave(String),
    /// A wave, or [`Upgrade::only`], names a cluster that is not there.
    #[error("there is no HostedCluster {0:?}; write NAMESPACE/NAME")]
    NoCluster(String),
}

/// The check of a cluster, or the reason why the graphs have no release for it.
type Checked = Result<UpgradeCheck, Box<Finding<UpgradeRule>>>;

impl Upgrade {
    /// Creates an upgrade of all clusters, one after another.
    #[must_use]
    pub fn new(target: Target) -> Self {
        Self { target, policy: usual_policy(), waves: Waves::default(), only: None }
    }

    /// Chooses the version, finds the steps of each cluster, and decides which ones are due now.
    ///
    /// # Errors
    /// [`PlanError`] if the target or the waves do not fit. A problem of one cluster is a finding in the plan.
    pub fn plan(&self, clusters: &[Cluster<'_>], now: Timestamp) -> Result<UpgradePlan, PlanError> {
        let (members, left_out) = self.members(clusters)?;
        let mut finder = PathFinder::new(&self.policy, now);
        let (version, choice) = self.choose(&mut finder, &members.concat())?;
        let mut check = |cluster: &Cluster<'_>| self.check_one(&mut finder, cluster, &version);
        let checks: Vec<Vec<_>> =
            members.iter().map(|wave| wave.iter().map(&mut check).collect()).collect();
        let offers = Offers::of(checks.iter().flatten().flatten().flat_map(UpgradeCheck::steps));
        let plan_cluster = |(cluster, check): (&Cluster<'_>, &Checked)| match check {
            Ok(check) => assess(cluster, check, &version, &self.policy, &offers, now),
            Err(refusal) => without_steps(cluster, vec![(**refusal).clone()], &version),
        };
        let waves = self.waves.waves.iter().zip(&members).zip(&checks);
        let waves = waves.map(|((wave, members), checks)| WavePlan {
            name: wave.name.clone(),
            concurrency: wave.concurrency.get(),
            soak: wave.soak,
            clusters: members.iter().zip(checks).map(plan_cluster).collect(),
        });
        let mut waves: Vec<_> = waves.collect();
        schedule(&self.waves.waves, &mut waves, now);
        Ok(UpgradePlan { version, choice, waves, left_out })
    }

    /// Chooses the version, and checks whether each cluster may get it in one step. The waves do not matter.
    ///
    /// # Errors
    /// [`PlanError`] if the graphs have no release of the target for a cluster.
    pub fn check(
        &self,
        clusters: &[Cluster<'_>],
        now: Timestamp,
    ) -> Result<Vec<UpgradeCheck>, PlanError> {
        let mut finder = PathFinder::new(&self.policy, now);
        let (version, _) = self.choose(&mut finder, clusters)?;
        let checks = clusters.iter().map(|cluster| self.check_one(&mut finder, cluster, &version));
        checks.collect::<Result<_, _>>().map_err(PlanError::NoRelease)
    }

    fn check_one(
        &self,
        finder: &mut PathFinder<'_>,
        cluster: &Cluster<'_>,
        version: &ReleaseVersion,
    ) -> Checked {
        Ok(match &self.target {
            Target::Release(release) => finder.check(cluster, release),
            _ => finder.check(cluster, &finder.release(cluster, version)?),
        })
    }

    /// Returns the clusters of each wave, and the names of the others.
    pub(super) fn members<'a>(
        &self,
        clusters: &[Cluster<'a>],
    ) -> Result<(Vec<Vec<Cluster<'a>>>, Vec<String>), PlanError> {
        let waves = &self.waves.waves;
        if waves.is_empty() {
            return Err(PlanError::NoWave);
        }
        let named = waves.iter().flat_map(|wave| &wave.clusters).chain(self.only.iter().flatten());
        let mut missing: BTreeSet<_> = named.collect();
        let mut members = vec![Vec::new(); waves.len()];
        let mut left_out = Vec::new();
        for cluster in clusters {
            let name = cluster.name();
            missing.remove(&name);
            if self.only.as_ref().is_none_or(|only| only.contains(&name)) {
                match waves.iter().position(|wave| wave.chooses(&name, cluster)) {
                    Some(index) => members[index].push(cluster.clone()),
                    None => left_out.push(name),
                }
            }
        }
        if let Some(name) = missing.pop_first() {
            return Err(PlanError::NoCluster(name.clone()));
        }
        match members.iter().position(Vec::is_empty) {
            Some(index) => Err(PlanError::EmptyWave(waves[index].name.clone())),
            None => Ok((members, left_out)),
        }
    }

    fn choose(
        &self,
        finder: &mut PathFinder<'_>,
        clusters: &[Cluster<'_>],
    ) -> Result<(ReleaseVersion, Choice), UnknownTarget> {
        let Target::Minor(minor) = self.target else {
            return Ok((finder.version(&self.target, clusters)?, Choice::Named));
        };
        if let Some((version, cluster)) = unfinished(minor, clusters) {
            return Ok((version, Choice::Continued(cluster)));
        }
        let version = finder.version(&self.target, clusters)?;
        let known = self.policy.graphs.iter().flat_map(UpdateGraph::releases).map(Release::version);
        let newer = known.filter(|known| known.minor() == minor && **known > version).max();
        Ok((version, newer.cloned().map_or(Choice::Newest, Choice::SaferThan)))
    }

    /// Keeps the version and the clusters of a plan, to which a person may have agreed.
    pub(super) fn pin(&mut self, plan: &UpgradePlan) {
        if let Target::Minor(_) = self.target {
            self.target = Target::Version(plan.version.clone());
        }
        self.only = Some(plan.clusters().map(|cluster| cluster.cluster.clone()).collect());
    }
}

fn usual_policy() -> UpgradePolicy {
    let mut policy = UpgradePolicy::default();
    policy.keeps_supported_skew = true;
    policy
}

/// Returns the version of an upgrade that has begun, and a cluster that shows it. Later waves must get what the canaries have tried,
/// even if a newer release has appeared since.
fn unfinished(minor: Minor, clusters: &[Cluster<'_>]) -> Option<(ReleaseVersion, String)> {
    let records = clusters.iter().filter_map(|cluster| {
        let record = UpgradeRecord::of(cluster.hosted_cluster.ok()?).ok()??;
        (record.to.minor() == minor && cluster.version()? <= record.to).then_some((record, cluster))
    });
    let (record, cluster) =
        records.max_by_key(|(record, _)| (record.to.clone(), record.finished.is_none()))?;
    let is_needed = record.finished.is_none()
        || clusters.iter().filter_map(Cluster::version).any(|version| version < record.to);
    is_needed.then(|| (record.to, cluster.name()))
}
