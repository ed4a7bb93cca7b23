//! [`ReleaseFacts`]: which release runs, which one the spec asks for, and how far that one has got.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::subject::Subject;
use crate::Time;
use crate::api::UpdateHistory;
use crate::api::annotations::SKIP_RELEASE_IMAGE_VALIDATION;
use crate::conditions::names::hosted_cluster_conditions::{
    CLUSTER_VERSION_RELEASE_ACCEPTED, CLUSTER_VERSION_UPGRADEABLE, PROGRESSING,
    RECONCILIATION_ACTIVE, VALID_RELEASE_IMAGE,
};
use crate::conditions::{Condition, ConditionStatus, find};
use crate::upgrade::Release;
use crate::upgrade::rollout::{Phase, RolloutState, cluster_state};
use crate::version::ReleaseVersion;

/// The releases of an installed cluster.
pub(super) struct ReleaseFacts {
    pub(super) rollout: RolloutState,
    /// The release that is completely rolled out. The image is that of the spec, if the spec asks for this release.
    pub(super) running: Release,
    /// The release in `spec.release`, if its version is known.
    pub(super) wanted: Option<Release>,
    /// The versions that are being rolled out, as far as the status reports them.
    pub(super) reported: Vec<ReleaseVersion>,
    pub(super) handover: Handover,
    /// `true` if the newest entry of the history is completed.
    pub(super) is_settled: bool,
}

/// Says whether the operator has given the release in `spec.release` to the control plane.
///
/// `HyperShift` changes the control plane before the cluster version operator reads the release. Operators before 4.20 do not report this.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Handover {
    No,
    /// The rollout is refused or has not started, but the conditions suggest that it was under way before.
    Possible,
    /// The rollout has started.
    Confirmed,
}

impl ReleaseFacts {
    /// Returns `None` if the cluster is not installed.
    pub(super) fn of(subject: Subject<'_>, target: &Release) -> Option<Self> {
        let entry = subject.completed()?;
        let version = entry.version().parse().ok()?;
        let rollout = cluster_state(subject.object, &subject.policy.rollout, subject.now);
        let wanted = subject.release_of_spec(target);
        let is_of_spec = rollout == RolloutState::Finished
            || wanted.as_ref().is_some_and(|release| *release.version() == version);
        let image = if is_of_spec { &*subject.object.spec.release.image } else { entry.image() };
        let newest = subject.version().and_then(|version| version.history().first());
        Some(Self {
            running: Release::reported(version, image.to_owned()),
            wanted,
            reported: subject.reported_versions().collect(),
            handover: handover(subject, &rollout),
            is_settled: newest.is_some_and(UpdateHistory::is_completed),
            rollout,
        })
    }

    pub(super) fn wanted_version(&self) -> Option<&ReleaseVersion> {
        self.wanted.as_ref().map(Release::version)
    }

    /// Returns `true` if the status reports a rollout of the wanted release.
    pub(super) fn is_wanted_reported(&self) -> bool {
        self.wanted_version().is_some_and(|wanted| self.reported.contains(wanted))
    }

    /// Returns `true` if the wanted release is a change that no component has got yet.
    pub(super) fn is_wanted_pending(&self) -> bool {
        self.wanted_version() != Some(self.running.version())
            && self.handover == Handover::No
            && !self.is_wanted_reported()
    }

    /// Returns the newest version that a component begins to run because of `spec.release`.
    pub(super) fn newest_begun(&self) -> Option<&ReleaseVersion> {
        let handed_over = self.wanted_version().filter(|_| self.handover != Handover::No);
        self.reported.iter().chain(handed_over).max()
    }
}

fn handover(subject: Subject<'_>, rollout: &RolloutState) -> Handover {
    if !subject.follows_spec() {
        return Handover::No;
    }
    let progressing = find(subject.object.conditions(), PROGRESSING);
    let is_progressing = subject.has_condition(PROGRESSING, ConditionStatus::True);
    // The operator found this image before, and now the registry fails.
    let was_valid = || {
        subject.annotation(SKIP_RELEASE_IMAGE_VALIDATION).is_none()
            && subject.has_condition(CLUSTER_VERSION_UPGRADEABLE, ConditionStatus::True)
    };
    // If a release is blocked from the start, `Progressing` stays `False` and keeps its time.
    let completed = || subject.completed()?.completion_time.value().map(Time::timestamp);
    let began_unreported = |condition: &Condition| {
        subject.control_plane().is_none()
            && completed().is_some_and(|at| condition.since() > Some(at))
    };
    let possible_if = |is_possible| if is_possible { Handover::Possible } else { Handover::No };
    match rollout {
        RolloutState::Refused(by) => match &*by.kind {
            PROGRESSING => possible_if(was_valid() || began_unreported(by)),
            VALID_RELEASE_IMAGE => {
                let failed_midway = by.reason() == "PayloadArchNotFound" && is_progressing;
                possible_if(failed_midway || progressing.is_some_and(began_unreported))
            }
            RECONCILIATION_ACTIVE => possible_if(progressing.is_some_and(began_unreported)),
            CLUSTER_VERSION_RELEASE_ACCEPTED => Handover::Confirmed,
            _ => Handover::No,
        },
        // Any edit of the object leads to this state, also in the middle of a rollout.
        state if state.phase() == Some(Phase::NotStarted) => {
            possible_if(is_progressing && progressing.is_some_and(began_unreported))
        }
        RolloutState::Stuck(_) => Handover::Confirmed,
        state if state.is_under_way() => Handover::Confirmed,
        _ => Handover::No,
    }
}

/// Returns `true` if a rollout has not started, and the object does not show for how long.
pub(super) fn is_untimed(state: &RolloutState, metadata: &ObjectMeta) -> bool {
    *state == RolloutState::NotStarted && metadata.managed_fields.is_none()
}
