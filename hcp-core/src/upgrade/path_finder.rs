//! [`PathFinder`]: chooses releases and paths in the update graphs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::graph::{Cost, Paths, UpdateGraph};
use super::judge::Subject;
use super::risk::{Exposure, Exposures, Risk};
use super::{Cluster, Release, Target, UpgradePolicy, UpgradeRule};
use crate::version::{Minor, ReleaseVersion};
use crate::{Finding, JsonPath};

/// Checks the upgrades of many clusters at one time. Clusters with the same version share one search of the graph.
#[derive(Debug)]
pub struct PathFinder<'a> {
    pub(super) policy: &'a UpgradePolicy,
    pub(super) now: Timestamp,
    searched: BTreeMap<Origin<'a>, Paths<'a>>,
}

/// No update graph has a release of the target.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no update graph has a release {target}; check the version and the channel")]
#[non_exhaustive]
pub struct UnknownTarget {
    /// The target.
    pub target: Target,
}

/// Everything about a cluster that its paths depend on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Origin<'a> {
    architecture: &'a str,
    version: ReleaseVersion,
    exposures: Exposures,
}

impl<'a> PathFinder<'a> {
    /// Creates a finder for the graphs of a policy.
    #[must_use]
    pub const fn new(policy: &'a UpgradePolicy, now: Timestamp) -> Self {
        Self { policy, now, searched: BTreeMap::new() }
    }

    /// Returns one version for all clusters. For a minor version, this is the newest release among those that the most clusters
    /// reach without an open risk.
    ///
    /// # Errors
    ///
    /// Returns an error if the target has no image, and no graph knows it.
    pub fn version(
        &mut self,
        target: &Target,
        clusters: &[Cluster<'_>],
    ) -> Result<ReleaseVersion, UnknownTarget> {
        let mut graphs = self.policy.graphs.iter();
        let found = match target {
            Target::Minor(minor) => self.best_of(*minor, clusters),
            Target::Version(version) => {
                graphs.find_map(|graph| graph.release(version)).map(Release::version)
            }
            Target::Release(release) => Some(release.version()),
        };
        found.cloned().ok_or_else(|| UnknownTarget { target: target.clone() })
    }

    /// Returns the release of a version for the architecture of a cluster. If the spec has this version already, it keeps its image.
    ///
    /// # Errors
    ///
    /// Returns a refusal if no graph has such a release.
    pub fn release(
        &self,
        cluster: &Cluster<'_>,
        version: &ReleaseVersion,
    ) -> Result<Release, Box<Finding<UpgradeRule>>> {
        let refusal = |rule| {
            Finding::refusal(JsonPath::root(), rule).of(format!("HostedCluster {}", cluster.name()))
        };
        let object = cluster.hosted_cluster.map_err(super::judge::unusable)?;
        let subject = Subject::new(cluster, object, self.policy, self.now);
        let graph = subject.graph.ok_or_else(|| refusal(subject.missing_graph()))?;
        let unknown = || refusal(UpgradeRule::NotInGraph { version: version.clone() });
        let release = graph.release(version).ok_or_else(unknown)?;
        let present = subject.release_of_spec(release).filter(|own| own.version() == version);
        Ok(present.unwrap_or_else(|| release.clone()))
    }

    /// Returns the releases after `from`, up to the target. The path includes those of [`UpgradePolicy::via`].
    pub(super) fn path(
        &mut self,
        subject: Subject<'_>,
        from: &ReleaseVersion,
        target: &Release,
    ) -> Option<Vec<Release>> {
        let graph = self.policy.graph_for(subject.cluster)?;
        let is_between = |via: &&Release| from < via.version() && via.version() < target.version();
        let mut waypoints: Vec<_> = self.policy.via.iter().filter(is_between).collect();
        waypoints.sort_by_key(|release| release.version());
        let mut path: Vec<Release> = Vec::new();
        for waypoint in waypoints.into_iter().chain([target]) {
            let origin = Origin::new(graph, path.last().map_or(from, Release::version), subject);
            path.extend(self.search(graph, origin).stops(waypoint.version())?.into_iter().cloned());
            path.push(waypoint.clone());
        }
        Some(path)
    }

    fn best_of(&mut self, minor: Minor, clusters: &[Cluster<'_>]) -> Option<&'a ReleaseVersion> {
        let mut origins = BTreeMap::new();
        for (graph, origin) in clusters.iter().filter_map(|cluster| self.origin(cluster)) {
            origins.entry(origin).or_insert((graph, 0)).1 += 1;
        }
        for (origin, (graph, _)) in &origins {
            self.search(graph, origin.clone());
        }
        let releases = self.policy.graphs.iter().flat_map(UpdateGraph::releases);
        let versions: BTreeSet<_> =
            releases.map(Release::version).filter(|version| version.minor() == minor).collect();
        versions.into_iter().min_by_key(|&version| {
            let mut without_path = 0;
            let mut at_risk = 0;
            for (origin, (_, count)) in origins.iter().filter(|(it, _)| it.version < *version) {
                match self.searched[origin].cost(version) {
                    None => without_path += count,
                    Some(cost) if cost.open_risks > 0 => at_risk += count,
                    Some(_) => {}
                }
            }
            (without_path + at_risk, without_path, Reverse(version))
        })
    }

    fn origin(&self, cluster: &Cluster<'_>) -> Option<(&'a UpdateGraph, Origin<'a>)> {
        let graph = self.policy.graph_for(cluster)?;
        let subject = Subject::new(cluster, cluster.hosted_cluster.ok()?, self.policy, self.now);
        let version = subject.reported_versions().chain(cluster.version()).max()?;
        Some((graph, Origin::new(graph, &version, subject)))
    }

    fn search(&mut self, graph: &'a UpdateGraph, origin: Origin<'a>) -> &Paths<'a> {
        self.searched.entry(origin).or_insert_with_key(|origin| {
            let cost_of = |risk: &Risk| match origin.exposures.to(risk) {
                Exposure::NotExposed => Cost::default(),
                _ if self.policy.accepted_risks.contains(&risk.name) => {
                    Cost { accepted_risks: 1, ..Cost::default() }
                }
                _ => Cost { open_risks: 1, ..Cost::default() },
            };
            Paths::new(graph, &origin.version, cost_of)
        })
    }
}

impl<'a> Origin<'a> {
    fn new(graph: &'a UpdateGraph, version: &ReleaseVersion, subject: Subject<'_>) -> Self {
        let exposures = Exposures::of(subject.version());
        Self { architecture: graph.architecture(), version: version.clone(), exposures }
    }
}
