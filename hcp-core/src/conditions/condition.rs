//! A condition of a `HostedCluster`, a `HostedControlPlane` or a `NodePool`.

use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::names::hosted_cluster_conditions::RECONCILIATION_SUCCEEDED;
use crate::{Other, Time, redact};

/// The status of a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "api", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub enum ConditionStatus {
    /// The condition holds.
    True,
    /// The condition does not hold.
    // The operator leaves the status of `ValidGeneratedPayload` empty after a failure.
    #[serde(alias = "")]
    False,
    /// The controller cannot tell.
    // Older operators write this during an update in place.
    #[serde(alias = "unknown")]
    Unknown,
}

/// A condition of an object's status.
///
/// The API requires `reason`, `message` and `lastTransitionTime`. They are optional here, so that excerpts of an object can be read too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "api", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Condition {
    /// The type, for example `Available`.
    #[serde(rename = "type")]
    #[cfg_attr(feature = "api", schemars(length(max = 316)))]
    pub kind: String,
    /// The status.
    pub status: ConditionStatus,
    /// The severity of the status `False`. Only conditions of a `NodePool` have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(length(max = 1024)))]
    pub severity: Option<String>,
    /// The `metadata.generation` that the controller looked at.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(range(min = 0)))]
    pub observed_generation: Option<i64>,
    /// The time of the last change of the status.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(required))]
    pub last_transition_time: Option<Time>,
    /// The reason, in one word. A `NodePool` can have several, separated by commas.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(length(max = 1024)))]
    pub reason: Option<String>,
    /// An explanation for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(length(max = 32768)))]
    pub message: Option<String>,
    /// Fields that this version does not model.
    #[serde(flatten)]
    pub other: Other,
}

impl Condition {
    /// Creates a condition without a reason, a message and times.
    #[must_use]
    pub fn new(kind: impl Into<String>, status: ConditionStatus) -> Self {
        Self {
            kind: kind.into(),
            status,
            severity: None,
            observed_generation: None,
            last_transition_time: None,
            reason: None,
            message: None,
            other: Other::new(),
        }
    }

    /// Returns the reason, or an empty text.
    #[must_use]
    pub fn reason(&self) -> &str {
        self.reason.as_deref().unwrap_or_default()
    }

    /// Returns the message, or an empty text. To print the message, use [`Self::redacted_message`].
    #[must_use]
    pub fn message(&self) -> &str {
        self.message.as_deref().unwrap_or_default()
    }

    /// Returns the message without secrets. Controllers repeat URLs with passwords, and tokens.
    #[must_use]
    pub fn redacted_message(&self) -> Cow<'_, str> {
        redact::text(self.message())
    }

    /// Returns the time of the last change of the status.
    #[must_use]
    pub fn since(&self) -> Option<Timestamp> {
        self.last_transition_time.as_ref().map(Time::timestamp)
    }

    /// Returns `true` if the status may have been the same for longer than this time.
    ///
    /// `HyperShift` resets the time of `ReconciliationSucceeded` with each edit and each new message, such as another port in a network
    /// error. So only a conflict between two writes counts as new there.
    #[must_use]
    pub fn may_have_lasted(&self, time: Duration, now: Timestamp) -> bool {
        self.kind == RECONCILIATION_SUCCEEDED
            && !self.message().contains("the object has been modified")
            || self.since().is_none_or(|since| now.checked_sub(time).is_ok_and(|then| since < then))
    }
}

impl fmt::Display for ConditionStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::True => "True",
            Self::False => "False",
            Self::Unknown => "Unknown",
        })
    }
}

impl fmt::Display for Condition {
    /// Writes `ValidReleaseImage is False (InvalidImage): the message`, without secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is {}", self.kind, self.status)?;
        if !self.reason().is_empty() {
            write!(f, " ({})", self.reason())?;
        }
        // Summaries of machines end with a line break.
        let message = self.redacted_message();
        let message = message.trim_end();
        if message.is_empty() { Ok(()) } else { write!(f, ": {message}") }
    }
}

/// Returns the condition of this type.
///
/// ```
/// use hcp_core::conditions::{Condition, find};
///
/// let json = r#"[{"type": "Available", "status": "False", "reason": "EtcdWaitingForQuorum"}]"#;
/// let conditions: Vec<Condition> = serde_json::from_str(json)?;
/// assert_eq!(find(&conditions, "Available").map(Condition::reason), Some("EtcdWaitingForQuorum"));
/// assert!(find(&conditions, "Degraded").is_none());
/// # Ok::<(), serde_json::Error>(())
/// ```
#[must_use]
#[inline]
pub fn find<'a>(conditions: &'a [Condition], kind: &str) -> Option<&'a Condition> {
    conditions.iter().find(|condition| condition.kind == kind)
}

/// Returns `true` if the condition of this type exists and has this status.
#[cfg(feature = "api")]
pub(crate) fn has_status(conditions: &[Condition], kind: &str, status: ConditionStatus) -> bool {
    find(conditions, kind).is_some_and(|condition| condition.status == status)
}
