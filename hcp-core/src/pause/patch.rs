//! The merge patches that pause and unpause an object.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::effective::PausedKind;
use super::marker::{MARKER_ANNOTATION, Marker, MarkerError, PauseOwner};
use super::object::Pausable;
use super::paused_until::PausedUntil;
use super::upstream::{self, UpstreamMeaning};

/// The request to pause an object.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PauseRequest {
    /// The owner of the pause.
    pub owner: PauseOwner,
    /// The end of the pause.
    pub until: PausedUntil,
    /// `true` to leave out node pools that are being deleted, instead of refusing. Their machines cannot go while the API of the hosted
    /// cluster is down. The proof still names these pools. Default: `false`.
    pub skips_deleted_pools: bool,
}

/// The way to pause an object.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PausePlan {
    /// The owner has paused the object already.
    Held,
    /// A merge patch. It only adds the marker if somebody else has paused the object for longer.
    Patch(Value),
}

/// The way to unpause an object.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum UnpausePlan {
    /// The object has no marker. If it is paused, it stays paused.
    NotHeld {
        /// The value of `pausedUntil`.
        foreign: Option<String>,
    },
    /// A merge patch that restores the old value and removes the marker.
    Restore {
        /// The patch.
        patch: Value,
        /// The patch for an API server that refuses the old value: a valid value with the same meaning.
        fallback: Option<Value>,
    },
    /// A merge patch that only removes the marker, because somebody else has changed `pausedUntil`.
    Release {
        /// The patch.
        patch: Value,
        /// The value of `pausedUntil`.
        found: Option<String>,
    },
}

/// The reasons why an object cannot be paused or unpaused.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PauseRefusal {
    /// Another owner has paused the object.
    #[error(
        "{owner} has paused {object} since {since}; wait until that pause ends; if the owner is \
         gone, unpause the object, giving {owner} as the owner of the pause"
    )]
    HeldByOther {
        /// The object.
        object: String,
        /// The owner.
        owner: PauseOwner,
        /// The start of the pause.
        since: Timestamp,
    },
    /// A backup by OADP has paused the object. It ends every pause when it is finished.
    #[error(
        "a backup by OADP ({by}) has paused {object}, and would also end your pause when it \
         finishes; wait for the backup, or remove spec.pausedUntil if the backup has failed"
    )]
    Backup {
        /// The object.
        object: String,
        /// The value of the annotation `oadp.openshift.io/paused-by`.
        by: String,
    },
    /// The marker is not valid, so the old value is unknown.
    #[error("cannot change the pause of {object}")]
    Marker {
        /// The object.
        object: String,
        /// The cause.
        #[source]
        cause: MarkerError,
    },
    /// The end of the pause is in the past.
    #[error("cannot pause {object} until {until}: it is {now} already; choose a later time")]
    Over {
        /// The object.
        object: String,
        /// The end.
        until: Timestamp,
        /// The present time.
        now: Timestamp,
    },
    /// The object is a `HostedControlPlane`. The operator overwrites its `pausedUntil`.
    #[error("cannot pause {object}; pause its HostedCluster")]
    Copy {
        /// The object.
        object: String,
    },
    /// The object is being deleted.
    #[error(
        "cannot pause {object}: it is being deleted, and a pause does not prevent this; wait \
         until it is gone; if the deletion of a NodePool hangs, remove the annotation \
         cluster.x-k8s.io/paused from its MachineDeployment"
    )]
    Deleting {
        /// The object.
        object: String,
    },
}

impl PauseRequest {
    /// Creates a request.
    #[must_use]
    pub const fn new(owner: PauseOwner, until: PausedUntil) -> Self {
        Self { owner, until, skips_deleted_pools: false }
    }
}

/// Plans the pause of an object.
///
/// A pause by somebody else is never shortened, and one that has expired is no obstacle.
/// The API server refuses the patch (409) if the object has changed since it was read.
///
/// # Errors
///
/// Returns an error if the object cannot be paused.
pub fn plan_pause(
    object: &Pausable,
    request: &PauseRequest,
    now: Timestamp,
) -> Result<PausePlan, PauseRefusal> {
    let describe = || object.describe();
    if object.kind == PausedKind::HostedControlPlane {
        return Err(PauseRefusal::Copy { object: describe() });
    }
    if object.deleting {
        return Err(PauseRefusal::Deleting { object: describe() });
    }
    if let Some(until) = request.until.end().filter(|end| *end <= now) {
        return Err(PauseRefusal::Over { object: describe(), until, now });
    }
    let found = object.paused_until.as_deref();
    let meaning = found.map(|text| upstream::parse(text).meaning);
    let has_expired =
        matches!(meaning, Some(UpstreamMeaning::Until(end)) if end.compare(now).is_lt());
    let held = match marker_of(object, &request.owner) {
        Err(PauseRefusal::HeldByOther { .. }) if has_expired => None,
        held => held?,
    };
    let is_paused = meaning.is_some_and(|meaning| meaning.pauses_at(now));
    if let Some(by) = object.paused_by_oadp.clone().filter(|_| is_paused && held.is_none()) {
        return Err(PauseRefusal::Backup { object: describe(), by });
    }
    let original = match &held {
        Some(marker) if marker.expected() == found => marker.original.clone(),
        _ => found.map(str::to_owned),
    };
    let set = match original.as_deref() {
        Some(original) if outlasts(original, request.until) => None,
        _ => Some(request.until.to_string()),
    };
    let since = held.as_ref().map_or(now, |marker| marker.since);
    let marker = Marker { owner: request.owner.clone(), since, set, original };
    if held.as_ref() == Some(&marker) && marker.expected() == found {
        return Ok(PausePlan::Held);
    }
    Ok(PausePlan::Patch(patch(object, Some(&marker), marker.expected())))
}

/// Plans the end of a pause: the object gets the value back that it had before.
///
/// # Errors
///
/// Returns an error if another owner has paused the object, or if its marker is not valid.
pub fn plan_unpause(object: &Pausable, owner: &PauseOwner) -> Result<UnpausePlan, PauseRefusal> {
    let Some(marker) = marker_of(object, owner)? else {
        return Ok(UnpausePlan::NotHeld { foreign: object.paused_until.clone() });
    };
    let found = object.paused_until.as_deref();
    if marker.expected() != found {
        let found = object.paused_until.clone();
        return Ok(UnpausePlan::Release { patch: patch(object, None, found.as_deref()), found });
    }
    let original = marker.original.as_deref();
    let refused = original.filter(|text| !upstream::parse(text).admitted);
    Ok(UnpausePlan::Restore {
        patch: patch(object, None, original),
        fallback: refused.map(|text| patch(object, None, admissible(text).as_deref())),
    })
}

/// Returns the marker of this owner, if the object has one.
fn marker_of(object: &Pausable, owner: &PauseOwner) -> Result<Option<Marker>, PauseRefusal> {
    let Some(annotation) = &object.marker else { return Ok(None) };
    let marker = Marker::parse(annotation)
        .map_err(|cause| PauseRefusal::Marker { object: object.describe(), cause })?;
    if marker.owner == *owner {
        return Ok(Some(marker));
    }
    let Marker { owner, since, .. } = marker;
    Err(PauseRefusal::HeldByOther { object: object.describe(), owner, since })
}

/// Returns `true` if this text pauses for at least as long as `until`.
fn outlasts(text: &str, until: PausedUntil) -> bool {
    match (upstream::parse(text).meaning, until) {
        (UpstreamMeaning::Paused, _) => true,
        (UpstreamMeaning::Until(end), PausedUntil::Until(until)) => end.compare(until).is_ge(),
        _ => false,
    }
}

/// Returns a text with the same meaning that every API server accepts, or `None` if the text does not pause.
fn admissible(text: &str) -> Option<String> {
    match upstream::parse(text).meaning {
        UpstreamMeaning::Paused => Some(PausedUntil::Indefinite.to_string()),
        UpstreamMeaning::Until(end) => {
            Some(end.timestamp().map_or(PausedUntil::Indefinite, PausedUntil::Until).to_string())
        }
        UpstreamMeaning::Active | UpstreamMeaning::Invalid => None,
    }
}

/// Creates the merge patch for this version of the object.
fn patch(object: &Pausable, marker: Option<&Marker>, paused_until: Option<&str>) -> Value {
    let mut patch = json!({
        "metadata": {
            "annotations": { MARKER_ANNOTATION: marker.map(ToString::to_string) },
        },
    });
    for (key, value) in [("uid", &object.uid), ("resourceVersion", &object.resource_version)] {
        if !value.is_empty() {
            patch["metadata"][key] = value.as_str().into();
        }
    }
    if object.paused_until.as_deref() != paused_until {
        patch["spec"] = json!({ "pausedUntil": paused_until });
    }
    patch
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: &str = "2026-01-01T00:00:00Z";

    fn object(paused_until: Option<&str>, marker: Option<&str>) -> Pausable {
        let object = json!({
            "metadata": {
                "namespace": "clusters", "name": "one", "uid": "u", "resourceVersion": "7",
                "annotations": marker.map(|text| json!({ MARKER_ANNOTATION: text })),
            },
            "spec": { "pausedUntil": paused_until },
        });
        Pausable::from_json(PausedKind::HostedCluster, &object).unwrap()
    }

    fn request(until: &str) -> PauseRequest {
        PauseRequest::new("run-1".parse().unwrap(), until.parse().unwrap())
    }

    fn plan(object: &Pausable, until: &str) -> Result<PausePlan, PauseRefusal> {
        plan_pause(object, &request(until), NOW.parse().unwrap())
    }

    #[test]
    fn a_pause_writes_value_and_marker_for_one_version_of_one_object() {
        let PausePlan::Patch(patch) = plan(&object(None, None), "True").unwrap() else { panic!() };
        assert_eq!(
            patch,
            json!({
                "metadata": {
                    "uid": "u", "resourceVersion": "7",
                    "annotations": { "hcp-core/pause":
                        r#"{"owner":"run-1","since":"2026-01-01T00:00:00Z","set":"true"}"# },
                },
                "spec": { "pausedUntil": "true" },
            })
        );
    }

    #[test]
    fn a_foreign_pause_is_never_weakened() {
        for (foreign, until, written) in [
            ("true", "2026-01-02T00:00:00Z", None),
            ("1", "true", None),
            ("2026-01-03T00:00:00Z", "2026-01-02T00:00:00Z", None),
            ("2026-01-01T12:00:00Z", "2026-01-02T00:00:00Z", Some("2026-01-02T00:00:00Z")),
            ("2025-01-01T00:00:00Z", "true", Some("true")),
            ("nonsense", "true", Some("true")),
            ("false", "true", Some("true")),
        ] {
            let object = object(Some(foreign), None);
            let PausePlan::Patch(patch) = plan(&object, until).unwrap() else { panic!() };
            assert_eq!(patch.pointer("/spec/pausedUntil").and_then(Value::as_str), written);
            let marker = patch["metadata"]["annotations"][MARKER_ANNOTATION].as_str().unwrap();
            assert_eq!(Marker::parse(marker).unwrap().original.as_deref(), Some(foreign));
        }
    }

    #[test]
    fn what_somebody_wrote_meanwhile_stays() {
        let marker = r#"{"owner":"run-1","since":"2026-01-01T00:00:00Z","set":"true"}"#;
        let owner = "run-1".parse().unwrap();
        for found in [None, Some("2027-01-01T00:00:00Z")] {
            let plan = plan_unpause(&object(found, Some(marker)), &owner).unwrap();
            let UnpausePlan::Release { patch, found: named } = plan else { panic!("{plan:?}") };
            assert_eq!(named.as_deref(), found);
            assert!(patch.get("spec").is_none());
            assert!(patch["metadata"]["annotations"][MARKER_ANNOTATION].is_null());
        }
        let plan = plan_unpause(&object(Some("true"), None), &owner).unwrap();
        assert_eq!(plan, UnpausePlan::NotHeld { foreign: Some("true".to_owned()) });
    }

    #[test]
    fn what_newer_crds_refuse_comes_back_with_the_same_meaning() {
        for (original, instead) in [
            ("1", json!("true")),
            ("TRUE", json!("true")),
            ("2026-01-01T1:00:00Z", json!("2026-01-01T01:00:00Z")),
            ("f", Value::Null),
            ("", Value::Null),
        ] {
            let marker = json!({ "owner": "run-1", "since": NOW, "set": "2027-01-01T00:00:00Z", "original": original });
            let object = object(Some("2027-01-01T00:00:00Z"), Some(&marker.to_string()));
            let plan = plan_unpause(&object, &"run-1".parse().unwrap()).unwrap();
            let UnpausePlan::Restore { patch, fallback } = plan else { panic!("{plan:?}") };
            assert_eq!(patch["spec"]["pausedUntil"], original);
            assert_eq!(fallback.unwrap()["spec"]["pausedUntil"], instead, "{original}");
        }
    }

    #[test]
    fn what_cannot_be_paused_safely_is_refused() {
        let other = r#"{"owner":"run-2","since":"2026-01-01T00:00:00Z","set":"true"}"#;
        let held = object(Some("true"), Some(other));
        assert!(matches!(plan(&held, "true"), Err(PauseRefusal::HeldByOther { .. })));
        assert!(plan_unpause(&held, &"run-1".parse().unwrap()).is_err());
        let backed_up =
            |until| Pausable { paused_by_oadp: Some("b".to_owned()), ..object(until, None) };
        assert!(matches!(plan(&backed_up(Some("true")), "true"), Err(PauseRefusal::Backup { .. })));
        assert!(plan(&backed_up(None), "true").is_ok());
        let garbled = object(Some("true"), Some("{"));
        assert!(matches!(plan(&garbled, "true"), Err(PauseRefusal::Marker { .. })));
        assert!(matches!(plan(&object(None, None), NOW), Err(PauseRefusal::Over { .. })));
        let dying = Pausable { deleting: true, ..object(None, None) };
        assert!(matches!(plan(&dying, "true"), Err(PauseRefusal::Deleting { .. })));
        let copy = Pausable { kind: PausedKind::HostedControlPlane, ..object(None, None) };
        assert!(matches!(plan(&copy, "true"), Err(PauseRefusal::Copy { .. })));
    }
}
