//! The rollout of a `HostedCluster`.

use jiff::Timestamp;

use super::state::{Check, Evidence, Outcome, Rollout, RolloutState};
use super::{Conditions, Restart, RolloutPolicy, is_same, written_at};
use crate::Time;
use crate::api::{ClusterVersionStatus, HostedCluster, ReportedRelease, UpdateHistory};
use crate::conditions::names::hosted_cluster_conditions::{
    AVAILABLE, CLUSTER_VERSION_PROGRESSING, CLUSTER_VERSION_RELEASE_ACCEPTED,
    CLUSTER_VERSION_SUCCEEDING, DEGRADED, ETCD_AVAILABLE, INFRASTRUCTURE_READY,
    KUBE_API_SERVER_AVAILABLE, PROGRESSING, RECONCILIATION_ACTIVE, SUPPORTED_HOSTED_CLUSTER,
    VALID_CONFIGURATION, VALID_RELEASE_IMAGE,
};
use crate::conditions::names::reasons::{AS_EXPECTED, BLOCKED, SECRET_NOT_FOUND};
use crate::conditions::{Condition, ConditionStatus, find};
use crate::version::ReleaseVersion;

const CHECKS: [Check; 11] = [
    Check::GenerationObserved,
    Check::SpecValid,
    Check::DesiredIsSpec,
    Check::NewestIsSpec,
    Check::NewestCompleted,
    Check::ReleaseAccepted,
    Check::ClusterVersionSettled,
    Check::Available,
    Check::NotDegraded,
    Check::ClusterVersionSucceeding,
    Check::ControlPlaneCompleted,
];

/// The conditions that the operator computes from the spec.
const OF_THE_SPEC: [&str; 3] = [VALID_RELEASE_IMAGE, SUPPORTED_HOSTED_CLUSTER, VALID_CONFIGURATION];

pub(super) struct Facts<'a> {
    cluster: &'a HostedCluster,
    /// The version that the caller waits for.
    asked: Option<ReleaseVersion>,
    /// The version in the tag of the spec, or else the one that the caller waits for.
    expected: Option<ReleaseVersion>,
    version: Option<&'a ClusterVersionStatus>,
    conditions: Conditions<'a>,
}

impl<'a> Facts<'a> {
    pub(super) fn new(cluster: &'a HostedCluster, expected: Option<&ReleaseVersion>) -> Self {
        let status = cluster.status.as_ref();
        let (all, generation) = (cluster.conditions(), cluster.metadata.generation);
        let in_tag = || ReleaseVersion::of_image(&cluster.spec.release.image);
        Self {
            cluster,
            asked: expected.cloned(),
            expected: in_tag().or_else(|| expected.cloned()),
            version: status.and_then(|status| status.version.as_ref()),
            conditions: Conditions { all, generation, round: None },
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

    fn desired(&self) -> Option<&'a ReportedRelease> {
        self.version?.desired.as_ref()
    }

    fn newest(&self) -> Option<&'a UpdateHistory> {
        self.version?.history().first()
    }

    fn outcome(&self, check: Check) -> Outcome {
        let is = |kind, status| self.conditions.is(kind, status);
        match check {
            Check::GenerationObserved => self.conditions.observed(&OF_THE_SPEC),
            Check::SpecValid => self.spec_valid(),
            Check::DesiredIsSpec => self.desired().map_or(Outcome::No, |desired| {
                self.is_spec(desired.image(), desired.version.as_deref())
            }),
            Check::NewestIsSpec => self.newest().map_or(Outcome::No, |newest| {
                self.is_spec(newest.image(), newest.version.as_deref())
            }),
            Check::NewestCompleted => Outcome::of(self.newest().is_some_and(|newest| {
                newest.is_completed() && newest.completion_time.value().is_some()
            })),
            Check::ReleaseAccepted => self.release_accepted(),
            Check::ClusterVersionSettled => is(CLUSTER_VERSION_PROGRESSING, ConditionStatus::False),
            Check::Available => is(AVAILABLE, ConditionStatus::True),
            Check::NotDegraded => is(DEGRADED, ConditionStatus::False),
            Check::ClusterVersionSucceeding => {
                is(CLUSTER_VERSION_SUCCEEDING, ConditionStatus::True)
            }
            _ => self.control_plane_completed(),
        }
    }

    fn spec_valid(&self) -> Outcome {
        let outcomes = OF_THE_SPEC.map(|kind| match self.conditions.refusing(kind) {
            // The operator continues without the pull secret.
            Some(condition) if condition.reason() == SECRET_NOT_FOUND => Outcome::Unknown,
            _ => self.conditions.is(kind, ConditionStatus::True),
        });
        outcomes.into_iter().fold(Outcome::Yes, Outcome::and)
    }

    /// Checks that a reported release is the one in `spec.release`.
    ///
    /// The spec usually names a tag, and the status a digest. `HyperShift` looks the digest up, and then sets `Progressing` to `False`.
    fn is_spec(&self, image: &str, version: Option<&str>) -> Outcome {
        // The spec may be from before the caller's change.
        let is_other = |asked: &ReleaseVersion| {
            version.and_then(|it| it.parse().ok()).is_some_and(|found| *asked != found)
        };
        if self.asked.as_ref().is_some_and(is_other)
            || self.becomes_multi()
            || self.is_replaced(image)
        {
            return Outcome::No;
        }
        let told =
            compare(&self.cluster.spec.release.image, self.expected.as_ref(), image, version);
        let is_desired = || self.desired().is_some_and(|desired| desired.image() == image);
        match told {
            Outcome::Unknown if is_desired() && self.is_at_expected_version() => Outcome::Yes,
            told => told,
        }
    }

    /// Returns `true` if the operator has begun to replace this image since it was rolled out. The new one may have the same version.
    ///
    /// Some operators report progress for ever if the spec has a tag (OCPBUGS-51339). So the image must also have another name.
    fn is_replaced(&self, image: &str) -> bool {
        fn name(image: &str) -> Option<&str> {
            image.rsplit('/').next()?.split([':', '@']).next()
        }
        let spec = &self.cluster.spec.release.image;
        let begun =
            self.conditions.current(PROGRESSING).filter(|it| it.status == ConditionStatus::True);
        let completed = || self.newest().filter(|it| it.image() == image)?.completion_time.value();
        begun.is_some_and(|it| completed().is_some_and(|at| it.since() > Some(at.timestamp())))
            && !is_same(image, spec)
            && (name(image) != name(spec) || ReleaseVersion::of_image(spec).is_none())
    }

    /// Returns `true` if an image for all architectures replaces one for a single one. Their versions can be equal.
    fn becomes_multi(&self) -> bool {
        self.cluster.spec.release.image.ends_with("-multi")
            && self
                .conditions
                .current(PROGRESSING)
                .is_some_and(|it| it.status == ConditionStatus::True || it.reason() == BLOCKED)
            && loaded_architecture(self.cluster)
                .is_some_and(|name| !name.eq_ignore_ascii_case("multi"))
    }

    /// Returns `true` if the operator reports that the desired release is the release of this spec.
    fn is_at_expected_version(&self) -> bool {
        self.conditions.refusing(PROGRESSING).is_some_and(|condition| {
            condition.reason() == AS_EXPECTED && condition.observed_generation.is_some()
        })
    }

    /// Checks that the payload of this release was accepted. The condition is also `True` for the release before.
    fn release_accepted(&self) -> Outcome {
        let accepted = self.conditions.is(CLUSTER_VERSION_RELEASE_ACCEPTED, ConditionStatus::True);
        let condition = self.conditions.find(CLUSTER_VERSION_RELEASE_ACCEPTED);
        match (accepted, condition.and_then(|condition| payload(condition.message()))) {
            (Outcome::Yes, Some((version, image))) => self.is_spec(image, Some(version)),
            (accepted, _) => accepted,
        }
    }

    fn control_plane_completed(&self) -> Outcome {
        let status = self.cluster.status.as_ref();
        let Some(version) = status.and_then(|status| status.control_plane_version.as_ref()) else {
            return Outcome::NotReported;
        };
        let is_it =
            |image: &str, version: Option<&str>| match &self.cluster.spec.control_plane_release {
                None => self.is_spec(image, version),
                Some(release) => {
                    let asked = ReleaseVersion::of_image(&release.image);
                    compare(&release.image, asked.as_ref(), image, version)
                }
            };
        let desired = version
            .desired
            .as_ref()
            .map_or(Outcome::No, |desired| is_it(desired.image(), desired.version.as_deref()));
        let newest = version.history().first().map_or(Outcome::No, |newest| {
            is_it(newest.image(), newest.version.as_deref()).and(Outcome::of(newest.is_completed()))
        });
        desired.and(newest)
    }

    pub(super) fn state(&self, policy: &RolloutPolicy, now: Timestamp) -> RolloutState {
        self.judge(policy, now).redacted()
    }

    fn judge(&self, policy: &RolloutPolicy, now: Timestamp) -> RolloutState {
        if self.cluster.metadata.deletion_timestamp.is_some() {
            return RolloutState::Deleting;
        }
        let outcomes = CHECKS.map(|check| self.outcome(check));
        if outcomes.iter().all(|outcome| outcome.is_good()) {
            return RolloutState::Finished;
        }
        let why = || self.why();
        let [observed, _, desired, newest, completed, accepted, ..] = outcomes;
        if observed == Outcome::No {
            let since = written_at(&self.cluster.metadata, false);
            return RolloutState::NotStarted.in_time(since, (policy, now), why);
        }
        if let Some(condition) = self.refusal() {
            return RolloutState::Refused(condition.clone());
        }
        let state = match (desired, newest) {
            (_, Outcome::No) if desired != Outcome::No && accepted == Outcome::Yes => {
                RolloutState::ReleaseAccepted
            }
            (Outcome::No, _) | (_, Outcome::No) if self.is_handed_over() => {
                RolloutState::ControlPlaneRolling
            }
            (Outcome::No, _) | (_, Outcome::No) => RolloutState::NotStarted,
            _ if completed == Outcome::No => self.rolling(),
            _ => self.after(&outcomes),
        };
        if let RolloutState::Unhealthy(why) = &state
            && Restart::of(self.cluster, policy, now).is_some_and(|it| it.explains(why))
        {
            return state;
        }
        let since = self.since(&state);
        state.in_time(since, (policy, now), why)
    }

    /// Returns the condition that keeps the operator from acting on this spec.
    fn refusal(&self) -> Option<&'a Condition> {
        let refusing = |kind| self.conditions.refusing(kind);
        // Another release corrects only the first of these conditions, so the others count more.
        let mut of_spec = OF_THE_SPEC.iter().rev().filter_map(|kind| refusing(kind));
        of_spec
            .find(|condition| condition.reason() != SECRET_NOT_FOUND)
            .or_else(|| refusing(RECONCILIATION_ACTIVE))
            .or_else(|| refusing(PROGRESSING).filter(|found| found.reason() == BLOCKED))
            .or_else(|| refusing(CLUSTER_VERSION_RELEASE_ACCEPTED))
    }

    /// Returns `true` if the control plane knows the new release.
    fn is_handed_over(&self) -> bool {
        let status = self.cluster.status.as_ref();
        let version = status.and_then(|status| status.control_plane_version.as_ref());
        let desired = version.and_then(|version| version.desired.as_ref());
        desired.is_some_and(|desired| desired.image() == self.cluster.spec.control_plane_image())
            || self.conditions.is(PROGRESSING, ConditionStatus::True) == Outcome::Yes
                && self.conditions.is(VALID_RELEASE_IMAGE, ConditionStatus::True) == Outcome::Yes
    }

    /// Tells which half of an unfinished rollout is under way.
    ///
    /// The cluster version operator is the last component of the control plane to change. Before that, `HyperShift` writes a history entry without a
    /// version.
    fn rolling(&self) -> RolloutState {
        let control_plane = match self.outcome(Check::ControlPlaneCompleted) {
            Outcome::Yes => false,
            Outcome::No | Outcome::Unknown => true,
            Outcome::NotReported => self.newest().is_none_or(|newest| newest.version().is_empty()),
        };
        if control_plane {
            RolloutState::ControlPlaneRolling
        } else {
            RolloutState::DataPlaneRolling
        }
    }

    /// Returns the state of a rollout whose history entry is completed, although another check did not pass.
    fn after(&self, outcomes: &[Outcome; 11]) -> RolloutState {
        let [.., settled, available, degraded, succeeding, control_plane] = *outcomes;
        if control_plane == Outcome::No {
            return RolloutState::ControlPlaneRolling;
        }
        if settled == Outcome::No {
            return RolloutState::DataPlaneRolling;
        }
        let health = [
            (available, AVAILABLE),
            (degraded, DEGRADED),
            (succeeding, CLUSTER_VERSION_SUCCEEDING),
        ];
        let bad = health.into_iter().find(|(outcome, _)| *outcome == Outcome::No);
        match bad.and_then(|(_, kind)| self.conditions.current(kind)) {
            Some(condition) => RolloutState::Unhealthy(condition.clone()),
            None => RolloutState::Unproven,
        }
    }

    /// Returns the beginning of the phase.
    fn since(&self, state: &RolloutState) -> Option<Timestamp> {
        let since = |kind| self.conditions.find(kind).and_then(Condition::since);
        let started = |entry: Option<&UpdateHistory>| {
            entry.and_then(|entry| entry.started_time.as_ref()).map(Time::timestamp)
        };
        let written = written_at(&self.cluster.metadata, true);
        match state {
            RolloutState::NotStarted => written,
            // The condition may still be that of the release before.
            RolloutState::ReleaseAccepted => {
                since(CLUSTER_VERSION_RELEASE_ACCEPTED).max(since(PROGRESSING)).max(written)
            }
            RolloutState::ControlPlaneRolling => {
                let status = self.cluster.status.as_ref();
                let version = status.and_then(|status| status.control_plane_version.as_ref());
                let own = started(version.and_then(|version| version.history().first()))
                    .filter(|_| self.outcome(Check::ControlPlaneCompleted) != Outcome::Yes);
                own.max(since(PROGRESSING)).max(written)
            }
            RolloutState::DataPlaneRolling => {
                started(self.newest()).max(since(CLUSTER_VERSION_PROGRESSING))
            }
            RolloutState::Unhealthy(condition) => condition.since(),
            _ => None,
        }
    }

    /// Returns the condition that explains a delay best. Causes come before their effects.
    fn why(&self) -> Option<Condition> {
        let bad = [
            (INFRASTRUCTURE_READY, ConditionStatus::False),
            (ETCD_AVAILABLE, ConditionStatus::False),
            (KUBE_API_SERVER_AVAILABLE, ConditionStatus::False),
            (DEGRADED, ConditionStatus::True),
            (CLUSTER_VERSION_SUCCEEDING, ConditionStatus::False),
            (AVAILABLE, ConditionStatus::False),
            (CLUSTER_VERSION_PROGRESSING, ConditionStatus::True),
            (PROGRESSING, ConditionStatus::True),
        ];
        let mut found = bad.iter().filter_map(|(kind, status)| {
            self.conditions.find(kind).filter(|condition| condition.status == *status)
        });
        found.next().cloned()
    }

    fn describe(&self, check: Check) -> String {
        let conditions = |kinds: &[&str]| self.conditions.describe(kinds);
        match check {
            Check::GenerationObserved => self.conditions.describe_generations(&OF_THE_SPEC),
            Check::SpecValid => conditions(&OF_THE_SPEC),
            Check::DesiredIsSpec => {
                let desired = self.desired().map_or_else(
                    || "no release".to_owned(),
                    |desired| {
                        let version = desired.version.as_deref().unwrap_or("without a version");
                        format!("{} {version}", desired.image())
                    },
                );
                format!("spec {}, desired {desired}", self.cluster.spec.release.image)
            }
            Check::NewestIsSpec | Check::NewestCompleted => describe_entry(self.newest()),
            Check::ReleaseAccepted => {
                let condition = self.conditions.find(CLUSTER_VERSION_RELEASE_ACCEPTED);
                let message = condition.map(Condition::redacted_message).unwrap_or_default();
                format!("{}: {message}", conditions(&[CLUSTER_VERSION_RELEASE_ACCEPTED]))
            }
            Check::ClusterVersionSettled => conditions(&[CLUSTER_VERSION_PROGRESSING]),
            Check::Available => conditions(&[AVAILABLE]),
            Check::NotDegraded => conditions(&[DEGRADED]),
            Check::ClusterVersionSucceeding => conditions(&[CLUSTER_VERSION_SUCCEEDING]),
            _ => {
                let status = self.cluster.status.as_ref();
                let version = status.and_then(|status| status.control_plane_version.as_ref());
                describe_entry(version.and_then(|version| version.history().first()))
            }
        }
    }
}

fn describe_entry(entry: Option<&UpdateHistory>) -> String {
    let Some(entry) = entry else { return "not reported".to_owned() };
    let until =
        entry.completion_time.value().map_or_else(String::new, |time| format!(" at {time}"));
    let version = if entry.version().is_empty() { "no version yet" } else { entry.version() };
    format!("{}{until}: {version}, {}", entry.state, entry.image())
}

/// Compares the image in a spec with a reported release, without asking the registry.
fn compare(
    image: &str,
    version: Option<&ReleaseVersion>,
    found: &str,
    found_version: Option<&str>,
) -> Outcome {
    if image == found {
        return Outcome::Yes;
    }
    if let (Some((_, one)), Some((_, other))) = (image.split_once('@'), found.split_once('@')) {
        return Outcome::of(one == other);
    }
    // Two tags of one repository are two images, even if the version is the same.
    let repository = |image: &str| image.rsplit_once(':').map(|(name, _)| name.to_owned());
    if !image.contains('@') && !found.contains('@') && repository(image) == repository(found) {
        return Outcome::No;
    }
    let found_version = found_version.and_then(|text| text.parse::<ReleaseVersion>().ok());
    match (version, found_version.or_else(|| ReleaseVersion::of_image(found))) {
        (Some(version), Some(found)) => Outcome::of(*version == found),
        _ => Outcome::Unknown,
    }
}

/// Reads version and image in `Payload loaded version="4.16.2" image="quay.io/..."`, a message of the cluster version operator.
fn payload(message: &str) -> Option<(&str, &str)> {
    let quoted = |name: &str| {
        let (_, rest) = message.split_once(name)?;
        rest.strip_prefix("=\"")?.split_once('"').map(|(value, _)| value)
    };
    Some((quoted("version")?, quoted("image")?))
}

/// Returns the architecture in the same message, such as `amd64` or `Multi`.
pub(in crate::upgrade) fn loaded_architecture(cluster: &HostedCluster) -> Option<&str> {
    let message = find(cluster.conditions(), CLUSTER_VERSION_RELEASE_ACCEPTED)?.message();
    message.rsplit_once("architecture=\"")?.1.split('"').next().filter(|name| !name.is_empty())
}
