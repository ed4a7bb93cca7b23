//! The states of a rollout, and the evidence for them.

use std::fmt;

use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

use super::RolloutPolicy;
use crate::conditions::Condition;

/// The progress of a rollout, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Rollout {
    /// The state.
    #[serde(flatten)]
    pub state: RolloutState,
    /// All checks.
    pub evidence: Vec<Evidence>,
}

/// The state of a rollout. Secrets in the messages of its conditions are redacted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RolloutState {
    /// No controller has reacted to the spec yet.
    NotStarted,
    /// The controller refuses to act because of this condition. A pause is one of the reasons.
    Refused(Condition),
    /// The release image is loaded and verified. Nothing is rolled out yet.
    ReleaseAccepted,
    /// The pods of the control plane are being replaced.
    ControlPlaneRolling,
    /// The operators in the hosted cluster, or the nodes of the pool, are being updated.
    DataPlaneRolling,
    /// An in-place upgrade failed. The controller waits until somebody repairs the degraded node.
    Failed(Condition),
    /// The rollout is complete, but something is not healthy.
    Unhealthy(Condition),
    /// The rollout may be finished, but a proof is missing. The evidence says which.
    Unproven,
    /// The object is being deleted.
    Deleting,
    /// The rollout is complete, and everything is healthy.
    Finished,
    /// A phase takes longer than the policy allows.
    Stuck(Stuck),
}

/// A phase that takes too long.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Stuck {
    /// The phase.
    pub phase: Phase,
    /// The beginning of the phase.
    pub since: Timestamp,
    /// The condition that explains the delay best.
    pub why: Option<Condition>,
}

/// A phase that can take too long. Each has the name of a [`RolloutState`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "documented at RolloutState")]
#[non_exhaustive]
pub enum Phase {
    NotStarted,
    ReleaseAccepted,
    ControlPlaneRolling,
    DataPlaneRolling,
    Unhealthy,
}

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Outcome {
    /// The check passed.
    Yes,
    /// The check failed.
    No,
    /// The object does not say enough.
    Unknown,
    /// Objects like this one do not report the value.
    NotReported,
}

/// A check, its result, and what the object says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Evidence {
    /// The check.
    pub check: Check,
    /// The result.
    pub outcome: Outcome,
    /// The values in the object.
    pub seen: String,
}

/// Defines the checks, with a short text for people.
macro_rules! checks {
    ($( $(#[$doc:meta])* $name:ident = $text:literal, )+) => {
        /// A check of a rollout.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
        #[serde(rename_all = "kebab-case")]
        #[non_exhaustive]
        pub enum Check { $( $(#[$doc])* $name, )+ }

        impl Check {
            /// Returns a short text for people.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $( Self::$name => $text, )+ }
            }
        }
    };
}

checks! {
    /// The conditions belong to the present generation of the spec.
    GenerationObserved = "generation observed",
    /// Release image, configuration and platform are valid and supported.
    SpecValid = "spec valid and supported",
    /// `status.version.desired` is the release of the spec.
    DesiredIsSpec = "desired release is the spec's",
    /// The newest entry of `status.version.history` is the release of the spec.
    NewestIsSpec = "newest history entry is the spec's release",
    /// The newest entry of the history is `Completed` and has a completion time.
    NewestCompleted = "newest history entry completed",
    /// The cluster version operator accepted this release image.
    ReleaseAccepted = "payload accepted",
    /// The cluster version operator is not rolling out anything.
    ClusterVersionSettled = "cluster version settled",
    /// The control plane is available.
    Available = "available",
    /// The control plane is not degraded.
    NotDegraded = "not degraded",
    /// The cluster version operator does not report a failure.
    ClusterVersionSucceeding = "cluster version succeeding",
    /// `status.controlPlaneVersion` is completed. Operators before 4.20 do not report it.
    ControlPlaneCompleted = "control plane completed",
    /// The controller checked the whole `NodePool` in its last round.
    RoundCompleted = "controller's round completed",
    /// The release image of the `NodePool` is valid.
    ImageValid = "release image valid",
    /// The nodes have the expected version.
    VersionReached = "version reached",
    /// No version is being rolled out.
    VersionSettled = "version not updating",
    /// No configuration is being rolled out.
    ConfigSettled = "config not updating",
    /// No machine template is being rolled out.
    TemplateSettled = "machine template not updating",
    /// All machines are ready, or the pool has no replicas.
    MachinesReady = "machines ready",
    /// All nodes are healthy, or the pool has no replicas.
    NodesHealthy = "nodes healthy",
}

impl Rollout {
    /// Describes the checks that did not pass.
    pub(crate) fn missing(&self) -> String {
        let missing = self.evidence.iter().filter(|evidence| !evidence.outcome.is_good());
        let missing = missing.map(|Evidence { check, seen, .. }| match check {
            Check::NewestIsSpec => format!(
                "expected the release of spec.release.image as the newest entry of \
                 status.version.history, but found ({seen})"
            ),
            _ => format!("expected {}, but found ({seen})", check.name()),
        });
        missing.collect::<Vec<_>>().join("; ")
    }
}

impl RolloutState {
    /// Removes the secrets from the copy of the condition.
    pub(super) fn redacted(mut self) -> Self {
        if let Self::Refused(cause)
        | Self::Failed(cause)
        | Self::Unhealthy(cause)
        | Self::Stuck(Stuck { why: Some(cause), .. }) = &mut self
            && cause.message.is_some()
        {
            cause.message = Some(cause.redacted_message().into_owned());
        }
        self
    }

    /// Returns `true` if the rollout is complete and everything is healthy.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        matches!(self, Self::Finished)
    }

    /// Returns `true` while a rollout makes progress.
    pub(crate) const fn is_under_way(&self) -> bool {
        matches!(
            self,
            Self::NotStarted
                | Self::ReleaseAccepted
                | Self::ControlPlaneRolling
                | Self::DataPlaneRolling
        )
    }

    /// Returns the phase, if the state has a deadline.
    pub(crate) const fn phase(&self) -> Option<Phase> {
        match self {
            Self::NotStarted => Some(Phase::NotStarted),
            Self::ReleaseAccepted => Some(Phase::ReleaseAccepted),
            Self::ControlPlaneRolling => Some(Phase::ControlPlaneRolling),
            Self::DataPlaneRolling => Some(Phase::DataPlaneRolling),
            Self::Unhealthy(_) => Some(Phase::Unhealthy),
            Self::Stuck(stuck) => Some(stuck.phase),
            _ => None,
        }
    }

    /// Turns the state into [`Self::Stuck`] if its phase began too long ago.
    pub(super) fn in_time(
        self,
        since: Option<Timestamp>,
        (policy, now): (&RolloutPolicy, Timestamp),
        why: impl FnOnce() -> Option<Condition>,
    ) -> Self {
        let (Some(phase), Some(since)) = (self.phase(), since) else { return self };
        let allowed = SignedDuration::try_from(policy.deadline(phase));
        if now.duration_since(since) <= allowed.unwrap_or(SignedDuration::MAX) {
            return self;
        }
        Self::Stuck(Stuck { phase, since, why: why() })
    }
}

impl Outcome {
    pub(super) const fn of(passed: bool) -> Self {
        if passed { Self::Yes } else { Self::No }
    }

    /// Returns `true` unless the check failed or the result is unknown.
    pub(super) const fn is_good(self) -> bool {
        matches!(self, Self::Yes | Self::NotReported)
    }

    /// Combines results: a failure counts before an unknown result.
    pub(super) const fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::No, _) | (_, Self::No) => Self::No,
            (Self::Unknown, _) | (_, Self::Unknown) => Self::Unknown,
            _ => Self::Yes,
        }
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::NotStarted => "not started",
            Self::ReleaseAccepted => "release accepted",
            Self::ControlPlaneRolling => "control plane rolling",
            Self::DataPlaneRolling => "data plane rolling",
            Self::Unhealthy => "unhealthy",
        })
    }
}

impl fmt::Display for RolloutState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(condition) => write!(f, "refused: {condition}"),
            Self::Failed(condition) => write!(f, "failed: {condition}"),
            Self::Unhealthy(condition) => write!(f, "unhealthy: {condition}"),
            Self::Unproven => f.write_str("unproven"),
            Self::Deleting => f.write_str("being deleted"),
            Self::Finished => f.write_str("finished"),
            Self::Stuck(Stuck { phase, since, why }) => {
                write!(f, "stuck: {phase} since {since}")?;
                why.as_ref().map_or(Ok(()), |why| write!(f, "; {why}"))
            }
            state => state.phase().map_or(Ok(()), |phase| phase.fmt(f)),
        }
    }
}

impl fmt::Display for Rollout {
    /// Writes the state, and one line for each check.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.state)?;
        for Evidence { check, outcome, seen } in &self.evidence {
            let outcome = match outcome {
                Outcome::Yes => "yes",
                Outcome::No => "NO",
                Outcome::Unknown => "unknown",
                Outcome::NotReported => "-",
            };
            write!(f, "\n  {outcome:<8} {:<43} {seen}", check.name())?;
        }
        Ok(())
    }
}
