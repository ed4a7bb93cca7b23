//! [`Subject`]: reads versions and settings from the objects of a hosted cluster. It has no findings.

use jiff::Timestamp;

use super::State;
use crate::api::{
    ClusterVersionStatus, ControlPlaneVersionStatus, HostedCluster, NodePool, ReportedRelease,
    UpdateHistory,
};
use crate::conditions::names::hosted_cluster_conditions::VALID_RELEASE_IMAGE;
use crate::conditions::names::node_pool_conditions::UPDATING_VERSION;
use crate::conditions::names::reasons::INPLACE_UPGRADE_FAILED;
use crate::conditions::{Condition, ConditionStatus, find, has_status};
use crate::pause::upstream;
use crate::platform::Architecture;
use crate::upgrade::rollout::{
    RolloutState, has_no_nodes, is_same, node_versions, pool_state, was_healthy,
};
use crate::upgrade::{Cluster, Release, UpdateGraph, UpgradePolicy, UpgradeRule};
use crate::version::ReleaseVersion;

// The ids of rules whose acceptance changes more than the severity of a finding.
const NOT_INSTALLED: &str = "not-installed";
const POOL_FAILED: &str = "pool-failed";
const WRONG_ARCHITECTURE: &str = "wrong-architecture";

/// A hosted cluster at the time of a check.
#[derive(Clone, Copy)]
pub(in crate::upgrade) struct Subject<'a> {
    pub(in crate::upgrade) cluster: &'a Cluster<'a>,
    pub(in crate::upgrade) object: &'a HostedCluster,
    pub(in crate::upgrade) policy: &'a UpgradePolicy,
    pub(in crate::upgrade) now: Timestamp,
    /// The graph for the architecture of the cluster.
    pub(in crate::upgrade) graph: Option<&'a UpdateGraph>,
}

impl<'a> Subject<'a> {
    pub(in crate::upgrade) fn new(
        cluster: &'a Cluster<'a>,
        object: &'a HostedCluster,
        policy: &'a UpgradePolicy,
        now: Timestamp,
    ) -> Self {
        Self { cluster, object, policy, now, graph: policy.graph_for(cluster) }
    }

    pub(super) fn accepts(&self, rule_id: &str) -> bool {
        self.policy.accepted.contains(rule_id)
    }

    /// Returns `true` if the control plane follows `spec.release`, and not `spec.controlPlaneRelease`.
    pub(super) const fn follows_spec(&self) -> bool {
        self.object.spec.control_plane_release.is_none()
    }

    pub(in crate::upgrade) fn version(&self) -> Option<&'a ClusterVersionStatus> {
        self.object.status.as_ref()?.version.as_ref()
    }

    pub(super) fn control_plane(&self) -> Option<&'a ControlPlaneVersionStatus> {
        self.object.status.as_ref()?.control_plane_version.as_ref()
    }

    /// Returns the history entry of the version that is completely rolled out.
    ///
    /// A cluster that never had nodes completes only its control plane. Operators before 4.20 do not report that, so the newest entry counts.
    pub(super) fn completed(&self) -> Option<&'a UpdateHistory> {
        let follows = self.follows_spec();
        let control_plane =
            self.control_plane().filter(|_| follows).map_or(&[][..], |version| version.history());
        let history = self.version()?.history();
        let completed = history.iter().chain(control_plane).find(|entry| entry.is_completed());
        let is_enough = || self.has_no_nodes() || self.accepts(NOT_INSTALLED);
        completed.or_else(|| history.first().filter(|_| is_enough()))
    }

    /// Returns the versions that are being rolled out because of `spec.release`, as far as the status reports them.
    pub(in crate::upgrade) fn reported_versions(&self) -> impl Iterator<Item = ReleaseVersion> {
        let follows = self.follows_spec();
        let control_plane = self.control_plane().filter(|_| follows);
        let desired = control_plane.and_then(|version| version.desired.as_ref());
        let desired = desired.or_else(|| self.version()?.desired.as_ref()).into_iter();
        let desired = desired.filter_map(|release| release.version.as_deref());
        let control_plane = control_plane.map(ControlPlaneVersionStatus::history);
        let histories = [self.version().map(ClusterVersionStatus::history), control_plane];
        let partial = histories.into_iter().flatten().flat_map(|history| {
            history.iter().take_while(|entry| !entry.is_completed()).map(UpdateHistory::version)
        });
        desired
            .chain(partial)
            .filter_map(|text| text.parse().ok())
            .chain(self.control_plane_ahead().filter(|_| follows))
    }

    /// Returns the version that the control plane has last completed.
    fn control_plane_completed(&self) -> Option<ReleaseVersion> {
        let last = self.control_plane()?.history().iter().find(|entry| entry.is_completed())?;
        last.version().parse().ok()
    }

    /// Returns the version of the control plane, if the rest of the cluster is a minor version behind it.
    pub(super) fn control_plane_ahead(&self) -> Option<ReleaseVersion> {
        let rest: ReleaseVersion = self.completed()?.version().parse().ok()?;
        self.control_plane_completed().filter(|last| rest.minor() < last.minor())
    }

    pub(super) fn has_condition(&self, kind: &str, status: ConditionStatus) -> bool {
        has_status(self.object.conditions(), kind, status)
    }

    pub(super) fn has_no_nodes(&self) -> bool {
        has_no_nodes(self.object, self.cluster.node_pools.iter().copied())
    }

    pub(super) fn annotation(&self, name: &str) -> Option<&'a str> {
        let annotations = self.object.metadata.annotations.as_ref()?;
        annotations.get(name).map(String::as_str)
    }

    /// Returns `true` if the hosted cluster needs no further step to the target.
    pub(in crate::upgrade) fn is_at(&self, state: &State, target: &Release) -> bool {
        let spec = &self.object.spec.release;
        let image = if state.is_present { &*spec.image } else { state.release.image() };
        state.release.version() == target.version() && is_same(image, target.image())
    }

    /// Returns the release in `spec.release`, if its version is known.
    pub(in crate::upgrade) fn release_of_spec(&self, target: &Release) -> Option<Release> {
        let image = &self.object.spec.release.image;
        Some(Release::reported(self.version_of(image, target)?, image.clone()))
    }

    /// Returns the version in `spec.controlPlaneRelease`, if it is set and known.
    pub(super) fn pinned_version(&self, target: &Release) -> Option<ReleaseVersion> {
        self.version_of(&self.object.spec.control_plane_release.as_ref()?.image, target)
    }

    /// Returns the version of an image that the cluster or the policy knows.
    pub(super) fn version_of(&self, image: &str, target: &Release) -> Option<ReleaseVersion> {
        let mut known = std::iter::once(target).chain(&self.policy.via);
        if let Some(release) = known.find(|release| is_same(release.image(), image)) {
            return Some(release.version().clone());
        }
        let desired = self.version().and_then(|version| version.desired.as_ref()).into_iter();
        let control_plane = self.control_plane().and_then(|version| version.desired.as_ref());
        let updates = self.version().and_then(|version| version.available_updates.value());
        let reported = desired.chain(control_plane).chain(updates.into_iter().flatten());
        let mut reported = reported.filter(|release| is_same(release.image(), image));
        let earlier = || {
            self.version()?
                .history()
                .iter()
                .find(|entry| is_same(entry.image(), image))?
                .version()
                .parse()
                .ok()
        };
        ReleaseVersion::of_image(image)
            .or_else(|| reported.find_map(version_in))
            .or_else(earlier)
            .or_else(|| self.graph?.version_of(image).cloned())
    }

    /// Returns the version of the cluster, or of its control plane if `spec.controlPlaneRelease` has kept that behind.
    pub(super) fn oldest_part(&self, state: &State, to: &Release) -> ReleaseVersion {
        let own = self.control_plane_completed().or_else(|| self.pinned_version(to));
        let own = own.filter(|_| state.is_present);
        own.into_iter().fold(state.release.version().clone(), Ord::min)
    }

    /// Returns `true` if the operator takes a step for a change of the minor version. It compares the numbers as they are written,
    /// with those of the release that is being rolled out.
    pub(super) fn operator_sees_other_minor(
        &self,
        from: &ReleaseVersion,
        to: &ReleaseVersion,
    ) -> bool {
        let desired = self.version().and_then(|version| version.desired.as_ref());
        let desired = desired.and_then(version_in);
        let latest = desired.as_ref().unwrap_or(from).as_semver();
        let to = to.as_semver();
        latest.major != to.major || latest.minor != to.minor
    }

    pub(in crate::upgrade) fn missing_graph(&self) -> UpgradeRule {
        UpgradeRule::NoGraph { architecture: self.cluster.architecture() }
    }

    pub(super) fn pool_state(&self, pool: &NodePool) -> RolloutState {
        pool_state(pool, &self.policy.rollout, self.now)
    }

    /// Returns the version that some nodes of a pool already have, if the pool is being updated.
    pub(super) fn rolls_to(&self, pool: &NodePool, known: &Release) -> Option<ReleaseVersion> {
        let update = version_update(pool)?;
        let in_message = || update.message.as_ref()?.split_once("Target version: ")?.1.parse().ok();
        let is_refused = has_status(pool.conditions(), VALID_RELEASE_IMAGE, ConditionStatus::False);
        let wanted = self.version_of(&pool.spec.release.image, known);
        if is_refused { in_message().or(wanted) } else { wanted.or_else(in_message) }
    }

    /// Returns the version in the spec of a pool that has got the release, but does not show yet that the release works.
    ///
    /// Somebody may have taken the release back, while nodes still have it.
    pub(in crate::upgrade) fn trial(
        &self,
        pool: &NodePool,
        runs: &ReleaseVersion,
        release: &Release,
    ) -> Option<ReleaseVersion> {
        let is_unfinished = || match self.pool_state(pool) {
            RolloutState::Finished | RolloutState::Deleting => false,
            RolloutState::Refused(_) | RolloutState::Unproven => {
                runs < release.version() || !was_healthy(pool)
            }
            _ => true,
        };
        let wanted = self
            .version_of(&pool.spec.release.image, release)
            .or_else(|| self.rolls_to(pool, release));
        let wanted = wanted.unwrap_or_else(|| runs.clone());
        let has_got = wanted == *release.version()
            || node_versions(pool)
                .chain(pool.version().parse())
                .any(|version| version == *release.version());
        (has_got && !self.accepts(POOL_FAILED) && is_unfinished()).then_some(wanted)
    }

    /// Returns `true` if the operator accepts this version for node pools now. It goes by the last rollout that has ended inside the cluster.
    ///
    /// Source: `HyperShift`, `getHostedClusterVersion`.
    pub(in crate::upgrade) fn pools_may_have(&self, version: &ReleaseVersion) -> bool {
        let mut history = self.version().into_iter().flat_map(ClusterVersionStatus::history);
        let ended = history.find(|entry| entry.completion_time.value().is_some());
        let limit = ended.and_then(|entry| entry.version().parse::<ReleaseVersion>().ok());
        limit.is_none_or(|limit| version.minor() <= limit.minor())
    }

    /// Returns `true` if the image can be written into the node pool now.
    pub(in crate::upgrade) fn can_update(&self, pool: &NodePool, image: &str) -> bool {
        let paused = pool.spec.paused_until.as_deref();
        let nodes = pool.spec.arch.as_ref().unwrap_or(&Architecture::Amd64);
        pool.metadata.deletion_timestamp.is_none()
            && !paused.is_some_and(|text| upstream::parse(text).meaning.pauses_at(self.now))
            && (Architecture::of_image(image).is_none_or(|image| image == *nodes)
                || self.accepts(WRONG_ARCHITECTURE))
    }
}

/// Returns the condition `UpdatingVersion` if the nodes of a pool have different versions because of it.
pub(super) fn version_update(pool: &NodePool) -> Option<&Condition> {
    find(pool.conditions(), UPDATING_VERSION).filter(|condition| {
        condition.status == ConditionStatus::True || condition.reason() == INPLACE_UPGRADE_FAILED
    })
}

/// Returns the version that the cluster reports for a release, if it can be read.
pub(super) fn version_in(release: &ReportedRelease) -> Option<ReleaseVersion> {
    release.version.as_deref()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ids_belong_to_rules() {
        for id in [NOT_INSTALLED, POOL_FAILED, WRONG_ARCHITECTURE] {
            assert!(UpgradeRule::IDS.contains(&id), "{id}");
        }
    }
}
