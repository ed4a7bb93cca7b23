//! [`Upgrade`]: the wish of the user, and the pure function that plans it.

use std::collections::BTreeSet;

use hcp_core::Finding;
use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::{
    Cluster, PathFinder, Release, Target, UnknownTarget, UpdateGraph, UpgradeCheck, UpgradePolicy,
    UpgradeRecord, UpgradeRule,
};
use hcp_core::version::{Minor, ReleaseVersion};
use kube::ResourceExt as _;
use serde::{Deserialize, Serialize};

use super::assess::{assess, assess_pools, blocked, without_steps};
use super::offers::Offers;
use super::plan::{Choice, ClusterPlan, UpgradePlan, WavePlan};
use super::pools::{PoolUpgrade, running_release};
use super::schedule::schedule;
use super::waves::Waves;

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
    #[serde(default, serialize_with = "super::waves::write_waves")]
    #[serde(deserialize_with = "super::waves::read_waves")]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<super::Wave>", length(min = 1)))]
    pub waves: Waves,
    /// Limits the upgrade to these clusters, each as `NAMESPACE/NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<BTreeSet<String>>,
    /// Limits the upgrade to the node pools with these names. No control plane changes then, so
    /// the target must not be newer than the control plane.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pools: Option<BTreeSet<String>>,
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
    #[error(
        "the upgrade has no wave (a group of clusters that are upgraded together); add at least one wave"
    )]
    NoWave,
    /// A wave chooses no cluster. A misspelt label must not turn the canaries off.
    #[error(
        "the wave {0:?} selects no cluster that is part of this upgrade and not already in an \
        earlier wave; correct its selector or its list of clusters, or remove the wave"
    )]
    EmptyWave(String),
    /// A wave, or [`Upgrade::only`], names a cluster that is not there.
    #[error(
        "the upgrade names the HostedCluster {0:?}, which was not found; check the name, \
        which must have the form NAMESPACE/NAME, and the management cluster"
    )]
    NoCluster(String),
    /// [`Upgrade::pools`] names a pool that none of the clusters has.
    #[error(
        "no cluster of this upgrade has a NodePool {0:?}; check the NodePool's name, and \
        write it without the namespace"
    )]
    NoPool(String),
}

/// The check of a cluster, or the reason why the graphs have no release for it.
type Checked = Result<UpgradeCheck, Box<Finding<UpgradeRule>>>;

impl Upgrade {
    /// Creates an upgrade of all clusters, one after another.
    #[must_use]
    pub fn new(target: Target) -> Self {
        Self { target, policy: usual_policy(), waves: Waves::default(), only: None, pools: None }
    }

    /// Chooses the version, finds the steps of each cluster, and decides which ones are due now.
    ///
    /// # Errors
    /// [`PlanError`] if the target or the waves do not fit. A problem of one cluster is a finding in the plan.
    pub fn plan(&self, clusters: &[Cluster<'_>], now: Timestamp) -> Result<UpgradePlan, PlanError> {
        let (members, left_out) = self.members(clusters)?;
        let mut finder = PathFinder::new(&self.policy, now);
        let all = members.concat();
        let (version, choice) = match self.version_of_control_planes(&all) {
            Some(version) => (version, Choice::OfControlPlane),
            None => self.choose(&mut finder, &all)?,
        };
        let plans = match &self.pools {
            Some(names) => self.plan_pools(&finder, &all, names, &version, now)?,
            None => self.plan_clusters(&mut finder, &all, &version, now),
        };
        let mut plans = plans.into_iter();
        let waves = self.waves.waves.iter().zip(&members).map(|(wave, members)| WavePlan {
            name: wave.name.clone(),
            concurrency: wave.concurrency.get(),
            soak: wave.soak,
            clusters: plans.by_ref().take(members.len()).collect(),
        });
        let mut waves: Vec<_> = waves.collect();
        schedule(&self.waves.waves, &mut waves, now);
        Ok(UpgradePlan { version, choice, waves, left_out })
    }

    /// Returns `false` if only pools change, and the target names the release that their control
    /// planes run. The plan needs no update graph then.
    #[must_use]
    pub fn needs_graphs(&self, clusters: &[Cluster<'_>]) -> bool {
        self.version_of_control_planes(clusters).is_none()
    }

    fn version_of_control_planes(&self, clusters: &[Cluster<'_>]) -> Option<ReleaseVersion> {
        self.pools.as_ref()?;
        let version = clusters.first()?.version()?;
        let is_named = match &self.target {
            Target::Minor(minor) => *minor == version.minor(),
            Target::Version(named) => *named == version,
            _ => false,
        };
        let is_shared = clusters.iter().all(|cluster| cluster.version().as_ref() == Some(&version));
        (is_named && is_shared).then_some(version)
    }

    fn plan_clusters(
        &self,
        finder: &mut PathFinder<'_>,
        clusters: &[Cluster<'_>],
        version: &ReleaseVersion,
        now: Timestamp,
    ) -> Vec<ClusterPlan> {
        let checks: Vec<_> =
            clusters.iter().map(|cluster| self.check_one(finder, cluster, version)).collect();
        let offers = Offers::of(checks.iter().flatten().flat_map(UpgradeCheck::steps));
        let plan = |(cluster, check): (&Cluster<'_>, &Checked)| match check {
            Ok(check) => assess(cluster, check, version, &self.policy, &offers, now),
            Err(refusal) => without_steps(cluster, vec![(**refusal).clone()], version),
        };
        clusters.iter().zip(&checks).map(plan).collect()
    }

    fn plan_pools(
        &self,
        finder: &PathFinder<'_>,
        clusters: &[Cluster<'_>],
        names: &BTreeSet<String>,
        version: &ReleaseVersion,
        now: Timestamp,
    ) -> Result<Vec<ClusterPlan>, PlanError> {
        let pools = clusters.iter().flat_map(|cluster| &cluster.node_pools);
        let known: BTreeSet<_> = pools.map(|pool| pool.name_any()).collect();
        // A pool that cannot be read blocks its cluster, with the better message.
        let is_readable =
            |cluster: &Cluster<'_>| cluster.hosted_cluster.is_ok() && cluster.unreadable.is_empty();
        if let Some(name) = names.difference(&known).next()
            && clusters.iter().all(is_readable)
        {
            return Err(PlanError::NoPool(name.clone()));
        }
        let plan = |cluster: &Cluster<'_>| {
            let running = running_release(cluster).filter(|own| own.version() == version);
            let release = match (&self.target, running) {
                (Target::Release(given), _) => Ok(given.clone()),
                (_, Some(running)) => Ok(running),
                (_, None) => finder.release(cluster, version),
            };
            let policy = &self.policy;
            match &release {
                Ok(target) => assess_pools(&PoolUpgrade { cluster, names, target, policy, now }),
                Err(refusal) => blocked(cluster, vec![(**refusal).clone()]),
            }
        };
        Ok(clusters.iter().map(plan).collect())
    }

    /// Chooses the version, and checks whether each cluster may get it in one step. The waves and
    /// [`pools`](Self::pools) do not matter.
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
