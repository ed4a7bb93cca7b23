//! Pauses that somebody forgot, or that end too early.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};

use super::marker::{MARKER_ANNOTATION, Marker, PauseOwner};
use super::object::{Pausable, quoted};
use super::upstream::{self, UpstreamMeaning};
use crate::finding::{Finding, Report};
use crate::path::JsonPath;

/// The settings of [`leaks`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeakPolicy {
    /// The longest allowed pause, by default 24 hours. The certificates of a paused control plane are not renewed.
    pub max_age: SignedDuration,
    /// A pause that ends within this time is reported, by default 15 minutes.
    pub margin: SignedDuration,
    /// The owners that still run, if you know them. Pauses of all other owners are reported.
    pub live_owners: Option<BTreeSet<PauseOwner>>,
}

crate::rules! {
    /// Problems of a pause.
    pub enum PauseLeak {
        /// The owner of the pause does not run any more.
        OwnerGone {
            /// The owner.
            owner: PauseOwner,
            /// The start of the pause.
            since: Timestamp,
        } = "pause-owner-gone",
            "{owner} paused the object at {since} and does not run any more",
            "unpause the object, with the option `owner` set to {owner}";
        /// The pause is too old.
        TooOld {
            /// The owner.
            owner: PauseOwner,
            /// The age of the pause.
            age: SignedDuration,
            /// The longest allowed pause.
            max_age: SignedDuration,
        } = "pause-too-old",
            "{owner} paused the object {age:#} ago, longer than {max_age:#}",
            "ask {owner} whether the pause is still needed; if the owner is gone, unpause the \
             object, with the option `owner` set to {owner}, which also removes this annotation";
        /// The pause ends soon.
        EndsSoon {
            /// The end of the pause.
            end: Timestamp,
            /// The remaining time.
            left: SignedDuration,
        } = "pause-ends-soon",
            "the pause ends at {end}, in {left:#}", "finish earlier, or pause for longer";
        /// The pause has ended, but its marker is still there.
        Ended {
            /// The owner.
            owner: PauseOwner,
        } = "pause-ended",
            "the pause of {owner} has ended, but the annotation {MARKER_ANNOTATION} that records \
             it is still there",
            "to remove the annotation, unpause the object, with the option `owner` set to {owner}";
        /// Somebody changed `pausedUntil` during the pause.
        Changed {
            /// The owner.
            owner: PauseOwner,
            /// The present value, in quotes, or `unset`.
            found: String,
        } = "pause-changed",
            "{owner} paused the object, but pausedUntil is {found} now",
            "find out who changed pausedUntil; then, to remove the stale annotation \
             {MARKER_ANNOTATION}, unpause the object as {owner}, which leaves pausedUntil as it is";
        /// `HyperShift` does not understand `pausedUntil`, and does not pause.
        Invalid {
            /// The value.
            text: String,
        } = "pause-invalid",
            "HyperShift does not understand pausedUntil {text:?}, and does not pause",
            "write true or a time with its zone, or remove the field";
        /// The pause has no marker.
        Unsigned {
            /// The value of the annotation `oadp.openshift.io/paused-by`, or `an unknown user`.
            by: String,
        } = "pause-unsigned",
            "the object was paused by {by}", "find out whether the pause is still needed";
        /// The marker is not valid.
        Unreadable {
            /// The reason.
            cause: String,
        } = "pause-marker-unreadable",
            "the annotation that records who paused the object is not valid: {cause}",
            "find out who wrote the annotation, then remove it and pausedUntil";
    }
}

impl Default for LeakPolicy {
    fn default() -> Self {
        Self {
            max_age: SignedDuration::from_hours(24),
            margin: SignedDuration::from_mins(15),
            live_owners: None,
        }
    }
}

/// Finds pauses that somebody forgot, that end soon, or that do not work.
pub fn leaks<'a>(
    objects: impl IntoIterator<Item = &'a Pausable>,
    policy: &LeakPolicy,
    now: Timestamp,
) -> Report<PauseLeak> {
    let mut findings = Vec::new();
    for object in objects {
        let found = check(object, policy, now).into_iter();
        findings.extend(found.map(|finding| finding.of(object.describe())));
    }
    findings.into()
}

fn check(object: &Pausable, policy: &LeakPolicy, now: Timestamp) -> Vec<Finding<PauseLeak>> {
    let value = JsonPath::fields("spec.pausedUntil");
    let annotation = JsonPath::fields("metadata.annotations").key(MARKER_ANNOTATION);
    let mut found = Vec::new();
    let meaning = object.paused_until.as_deref().map(|text| upstream::parse(text).meaning);
    let paused = meaning.is_some_and(|meaning| meaning.pauses_at(now));
    match (meaning, &object.paused_until) {
        (Some(UpstreamMeaning::Invalid), Some(text)) => {
            let text = text.chars().take(64).collect();
            found.push(Finding::refusal(value.clone(), PauseLeak::Invalid { text }));
        }
        (Some(UpstreamMeaning::Until(end)), _) if paused => {
            let end = end.timestamp().unwrap_or(Timestamp::MAX);
            let left = end.duration_since(now);
            if left <= policy.margin {
                found.push(Finding::warning(value.clone(), PauseLeak::EndsSoon { end, left }));
            }
        }
        _ => {}
    }
    match object.marker.as_deref().map(Marker::parse) {
        Some(Ok(marker)) => {
            let rule = check_marker(object, marker, policy, paused, now);
            found.extend(rule.map(|rule| Finding::refusal(annotation, rule)));
        }
        Some(Err(error)) => {
            let cause = error.cause.to_string();
            found.push(Finding::refusal(annotation, PauseLeak::Unreadable { cause }));
        }
        None if paused => {
            let by = object.paused_by_oadp.clone();
            let by = by.unwrap_or_else(|| "an unknown user".to_owned());
            found.push(Finding::notice(value, PauseLeak::Unsigned { by }));
        }
        None => {}
    }
    found
}

/// Returns the most important problem of a marker.
fn check_marker(
    object: &Pausable,
    marker: Marker,
    policy: &LeakPolicy,
    paused: bool,
    now: Timestamp,
) -> Option<PauseLeak> {
    let changed = marker.expected() != object.paused_until.as_deref();
    let Marker { owner, since, .. } = marker;
    let age = now.duration_since(since);
    if policy.live_owners.as_ref().is_some_and(|live| !live.contains(&owner)) {
        Some(PauseLeak::OwnerGone { owner, since })
    } else if changed {
        Some(PauseLeak::Changed { owner, found: quoted(object.paused_until.as_deref()) })
    } else if !paused {
        Some(PauseLeak::Ended { owner })
    } else if age > policy.max_age {
        Some(PauseLeak::TooOld { owner, age, max_age: policy.max_age })
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::effective::PausedKind;
    use super::*;
    use crate::Rule as _;

    const NOW: &str = "2026-01-02T00:00:00Z";

    fn ids(paused_until: &str, marker: Option<&str>, policy: &LeakPolicy) -> Vec<&'static str> {
        let object = json!({
            "metadata": { "namespace": "clusters", "name": "one", "annotations": { MARKER_ANNOTATION: marker } },
            "spec": { "pausedUntil": (!paused_until.is_empty()).then_some(paused_until) },
        });
        let object = Pausable::from_json(PausedKind::NodePool, &object).unwrap();
        let leaks = leaks([&object], policy, NOW.parse().unwrap());
        leaks.findings.iter().map(|leak| leak.rule.id()).collect()
    }

    #[test]
    fn each_leak_has_its_name() {
        let policy = LeakPolicy::default();
        let fresh = r#"{"owner":"a","since":"2026-01-01T12:00:00Z","set":"true"}"#;
        let old = r#"{"owner":"a","since":"2025-12-31T00:00:00Z","set":"true"}"#;
        let timed = r#"{"owner":"a","since":"2026-01-01T12:00:00Z","set":"2026-01-02T00:10:00Z"}"#;
        let none: [&str; 0] = [];
        assert_eq!(ids("true", Some(fresh), &policy), none);
        assert_eq!(ids("", None, &policy), none);
        assert_eq!(ids("true", Some(old), &policy), ["pause-too-old"]);
        assert_eq!(ids("2026-01-02T00:10:00Z", Some(timed), &policy), ["pause-ends-soon"]);
        assert_eq!(ids("", Some(fresh), &policy), ["pause-changed"]);
        assert_eq!(ids("true", None, &policy), ["pause-unsigned"]);
        assert_eq!(ids("2026-02-02T00:10:00", None, &policy), ["pause-invalid"]);
        assert_eq!(ids("true", Some("x"), &policy), ["pause-marker-unreadable"]);
        let ended = timed.replace("02T00:10", "01T23:59");
        assert_eq!(ids("2026-01-01T23:59:00Z", Some(&ended), &policy), ["pause-ended"]);
        let live_owners = Some(["b".parse().unwrap()].into());
        let dead = LeakPolicy { live_owners, ..policy };
        assert_eq!(ids("true", Some(fresh), &dead), ["pause-owner-gone"]);
    }
}
