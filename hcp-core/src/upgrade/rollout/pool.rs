//! The rollout of a `NodePool`.

use jiff::Timestamp;

use super::state::{Check, Evidence, Outcome, Rollout, RolloutState};
use super::{Conditions, RolloutPolicy, has_own_nodes, node_versions, written_at};
use crate::api::{NodePool, UpgradeType};
use crate::conditions::names::hosted_cluster_conditions::{
    RECONCILIATION_ACTIVE, VALID_RELEASE_IMAGE,
};
use crate::conditions::names::node_pool_conditions::{
    ALL_MACHINES_READY, ALL_NODES_HEALTHY, ROLLOUT_PROGRESSING, UPDATE_MANAGEMENT_ENABLED,
    UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE, UPDATING_VERSION,
};
use crate::conditions::names::reasons::{AS_EXPECTED, INPLACE_UPGRADE_FAILED, NOT_FOUND};
use crate::conditions::{Condition, ConditionStatus, Round, find};
use crate::facts::machines::MachineSummary;
use crate::platform::PlatformType;
use crate::version::ReleaseVersion;

const CHECKS: [Check; 9] = [
    Check::GenerationObserved,
    Check::RoundCompleted,
    Check::ImageValid,
    Check::VersionReached,
    Check::VersionSettled,
    Check::ConfigSettled,
    Check::TemplateSettled,
    Check::MachinesReady,
    Check::NodesHealthy,
];

/// The conditions that the controller computes from the spec in every round.
const OF_THE_SPEC: [&str; 2] = [UPDATE_MANAGEMENT_ENABLED, VALID_RELEASE_IMAGE];

const UPDATES: [&str; 4] =
    [UPDATING_VERSION, UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE, ROLLOUT_PROGRESSING];

pub(super) struct Facts<'a> {
    pool: &'a NodePool,
    expected: Option<ReleaseVersion>,
    conditions: Conditions<'a>,
}

impl<'a> Facts<'a> {
    pub(super) fn new(pool: &'a NodePool, expected: Option<&ReleaseVersion>) -> Self {
        let (all, generation) = (pool.conditions(), pool.metadata.generation);
        let in_tag = || ReleaseVersion::of_image(&pool.spec.release.image);
        Self {
            pool,
            expected: expected.cloned().or_else(in_tag),
            conditions: Conditions { all, generation, round: Some(Round::of(all)) },
        }
    }

    pub(super) fn rollout(&self, policy: &RolloutPolicy, now: Timestamp) -> Rollout {
        let evidence = CHECKS.map(|check| Evidence {
            check,
            outcome: self.outcome(check),
            seen: self.describe(check),
        });
        Rollout { state: self.state(policy, now), evidence: evidence.into() }
    }

    fn stopped_by(&self) -> Option<&'a Condition> {
        self.conditions.round?.stopped_by()
    }

    /// Returns the version of a node that differs from its pool. `status.version` does not show a rollout that was taken back.
    fn other_node(&self) -> Option<ReleaseVersion> {
        let nodes = &self.pool.status.as_ref()?.nodes_info.as_ref()?.node_versions;
        let of_pool: ReleaseVersion = self.pool.version().parse().ok()?;
        // After an upgrade in place, only the kubelets show that a patch version is really an older one.
        let is_exact = self.pool.spec.management.upgrade_type != UpgradeType::InPlace
            || nodes.windows(2).any(|pair| pair[0].kubelet_version != pair[1].kubelet_version);
        node_versions(self.pool).find(|node| {
            node.minor() != of_pool.minor()
                || node.as_semver().patch > of_pool.as_semver().patch
                || is_exact && *node != of_pool
        })
    }

    fn outcome(&self, check: Check) -> Outcome {
        match check {
            Check::GenerationObserved => self.conditions.observed(&OF_THE_SPEC),
            Check::RoundCompleted => Outcome::of(self.stopped_by().is_none()),
            Check::ImageValid => self.image_valid(),
            Check::VersionReached if self.other_node().is_some() => Outcome::No,
            Check::VersionReached => {
                self.expected.as_ref().map_or(Outcome::NotReported, |expected| {
                    let version = self.pool.version().parse::<ReleaseVersion>();
                    Outcome::of(version.is_ok_and(|version| version == *expected))
                })
            }
            Check::VersionSettled => self.settled(self.version_kind()),
            Check::ConfigSettled => self.settled(UPDATING_CONFIG),
            Check::TemplateSettled => self.settled(UPDATING_PLATFORM_MACHINE_TEMPLATE),
            Check::MachinesReady => self.ready(ALL_MACHINES_READY),
            _ => self.ready(ALL_NODES_HEALTHY),
        }
    }

    /// Checks that the condition is `True` for the image in the spec.
    fn image_valid(&self) -> Outcome {
        let valid = self.conditions.is(VALID_RELEASE_IMAGE, ConditionStatus::True);
        let condition = self.conditions.find(VALID_RELEASE_IMAGE);
        let message = condition.map_or("", Condition::message);
        match (valid, message.strip_prefix("Using release image: ")) {
            (Outcome::Yes, Some(image)) => {
                Outcome::of(image.trim() == self.pool.spec.release.image)
            }
            (valid, _) => valid,
        }
    }

    /// The condition that tells whether a version is being rolled out. If `hcp-nodepool` does it, `HyperShift` sees no machines, and
    /// reports the new version at once.
    fn version_kind(&self) -> &'static str {
        let rolls = self.conditions.is(ROLLOUT_PROGRESSING, ConditionStatus::True) == Outcome::Yes;
        if rolls || has_own_nodes(self.pool) { ROLLOUT_PROGRESSING } else { UPDATING_VERSION }
    }

    /// Checks that no update is under way. A failed in-place upgrade is also reported as `False`.
    fn settled(&self, kind: &str) -> Outcome {
        match self.conditions.find(kind) {
            // Older operators remove the condition when the update ends.
            None if kind != ROLLOUT_PROGRESSING => Outcome::NotReported,
            Some(it)
                if it.status != ConditionStatus::Unknown && !self.conditions.is_outdated(it) =>
            {
                Outcome::of(
                    it.status == ConditionStatus::False && it.reason() != INPLACE_UPGRADE_FAILED,
                )
            }
            _ => Outcome::Unknown,
        }
    }

    /// Checks machines or nodes. For an empty pool, the condition is `False`.
    fn ready(&self, kind: &str) -> Outcome {
        let spec = &self.pool.spec;
        // The operator creates no machines there, and reports them as missing for ever.
        if spec.platform.kind == PlatformType::None {
            return Outcome::NotReported;
        }
        let may_be_empty = self.pool.least_size() == 0;
        // The operator expects an empty pool only if `replicas` is 0.
        let is_empty = |condition: &Condition| {
            let has_nodes = self.pool.status.as_ref().and_then(|status| status.replicas) > Some(0);
            let lists_no_machine =
                !condition.message().is_empty() && MachineSummary::of(condition).failing == 0;
            [AS_EXPECTED, NOT_FOUND].contains(&condition.reason())
                || (lists_no_machine && !has_nodes)
        };
        if may_be_empty && self.conditions.refusing(kind).is_some_and(is_empty) {
            return Outcome::Yes;
        }
        self.conditions.is(kind, ConditionStatus::True)
    }

    pub(super) fn state(&self, policy: &RolloutPolicy, now: Timestamp) -> RolloutState {
        self.judge(policy, now).redacted()
    }

    fn judge(&self, policy: &RolloutPolicy, now: Timestamp) -> RolloutState {
        if self.pool.metadata.deletion_timestamp.is_some() {
            return RolloutState::Deleting;
        }
        let outcomes = CHECKS.map(|check| self.outcome(check));
        if outcomes.iter().all(|outcome| outcome.is_good()) {
            return RolloutState::Finished;
        }
        let why = || self.unhealthy().or_else(|| self.updating().cloned());
        let [observed, _, image, version, .., machines, nodes] = outcomes;
        if observed == Outcome::No {
            let since = written_at(&self.pool.metadata, false);
            return RolloutState::NotStarted.in_time(since, (policy, now), why);
        }
        let paused = || self.conditions.refusing(RECONCILIATION_ACTIVE);
        if let Some(condition) = self.stopped_by().or_else(paused) {
            return RolloutState::Refused(condition.clone());
        }
        let (state, since) = if image == Outcome::No {
            (RolloutState::NotStarted, written_at(&self.pool.metadata, true))
        } else if let Some(failed) = self.failed() {
            (RolloutState::Failed(failed.clone()), None)
        } else if let Some(updating) = self.updating() {
            (RolloutState::DataPlaneRolling, updating.since())
        } else if self.other_node().is_some() {
            let settled = self.conditions.find(UPDATING_VERSION).and_then(Condition::since);
            (RolloutState::DataPlaneRolling, settled.max(written_at(&self.pool.metadata, true)))
        } else if version == Outcome::No {
            (RolloutState::NotStarted, written_at(&self.pool.metadata, true))
        } else if let Some(condition) =
            self.unhealthy().filter(|_| machines == Outcome::No || nodes == Outcome::No)
        {
            let since = condition.since().max(left_zero_at(self.pool));
            (RolloutState::Unhealthy(condition), since)
        } else {
            (RolloutState::Unproven, None)
        };
        state.in_time(since, (policy, now), why)
    }

    /// Returns the condition of a failed in-place upgrade.
    fn failed(&self) -> Option<&'a Condition> {
        let mut kinds = UPDATES.iter().filter_map(|kind| self.conditions.refusing(kind));
        kinds.find(|condition| condition.reason() == INPLACE_UPGRADE_FAILED)
    }

    fn updating(&self) -> Option<&'a Condition> {
        let mut kinds = UPDATES.iter().filter_map(|kind| self.conditions.current(kind));
        kinds.find(|condition| condition.status == ConditionStatus::True)
    }

    fn unhealthy(&self) -> Option<Condition> {
        let bad = |kind: &&str| self.ready(kind) == Outcome::No;
        let kind = [ALL_MACHINES_READY, ALL_NODES_HEALTHY].into_iter().find(bad)?;
        self.conditions.current(kind).cloned()
    }

    fn describe(&self, check: Check) -> String {
        let condition = |kind: &str| self.conditions.describe(&[kind]);
        match check {
            Check::GenerationObserved => self.conditions.describe_generations(&OF_THE_SPEC),
            Check::RoundCompleted => self.stopped_by().map_or_else(
                || "complete".to_owned(),
                |condition| format!("stopped by {condition}; later conditions are outdated"),
            ),
            Check::ImageValid => {
                let found = self.conditions.find(VALID_RELEASE_IMAGE);
                let image = &self.pool.spec.release.image;
                let message = found.map(Condition::redacted_message).unwrap_or_default();
                format!("{}; spec {image}; {message}", condition(VALID_RELEASE_IMAGE))
            }
            Check::VersionReached => {
                let expected = self
                    .expected
                    .as_ref()
                    .map_or_else(|| "unknown".to_owned(), ToString::to_string);
                let version = self.pool.version();
                let version = if version.is_empty() { "no version" } else { version };
                let node = self.other_node().map(|it| format!("; a node has {it}"));
                format!("{version}, expected {expected}{}", node.unwrap_or_default())
            }
            Check::VersionSettled => condition(self.version_kind()),
            Check::ConfigSettled => condition(UPDATING_CONFIG),
            Check::TemplateSettled => condition(UPDATING_PLATFORM_MACHINE_TEMPLATE),
            Check::MachinesReady => condition(ALL_MACHINES_READY),
            _ => condition(ALL_NODES_HEALTHY),
        }
    }
}

/// Returns the time at which a pool without nodes began to wait for machines. The conditions about
/// machines and nodes are `False` in an empty pool too, so they are older than the first machine.
#[must_use]
pub fn left_zero_at(pool: &NodePool) -> Option<Timestamp> {
    let has_nodes = pool.status.as_ref().and_then(|status| status.replicas) > Some(0);
    let ready = find(pool.conditions(), "Ready")?;
    ready.since().filter(|_| ready.status == ConditionStatus::False && !has_nodes)
}

/// Returns `true` if the last reports about a pool show a complete version and no bad node, even if they are outdated.
pub(in crate::upgrade) fn was_healthy(pool: &NodePool) -> bool {
    let conditions = Conditions { all: pool.conditions(), generation: None, round: None };
    let facts = Facts { pool, expected: None, conditions };
    (!pool.version().is_empty() || pool.spec.replicas == Some(0))
        && facts.unhealthy().is_none()
        && facts.settled(facts.version_kind()).is_good()
        && facts.failed().is_none()
}
