//! Releases in the specification and in the status.

use schemars::{JsonSchema, Schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::schema::{NULLABLE, cel};
use super::values::Nullable;
use crate::{Other, Time};

/// A release in a specification.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Release {
    /// The release image.
    #[schemars(
        length(min = 1, max = 253),
        extend("x-kubernetes-validations" = cel(&[(
            r"self.matches('^\\w\\S+$')",
            "a release image must start with a letter, a digit or '_', have at least 2 \
             characters, and contain no white space",
        )]))
    )]
    pub image: String,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

string_enum! {
    /// The progress of an update.
    pub enum UpdateState {
        /// The update is complete.
        Completed = "Completed",
        /// The update is not complete.
        Partial = "Partial",
    }
}

/// A release in a status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ReportedRelease {
    /// The version, or an empty string if it is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The release image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// An entry in the history of releases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("required" = ["completionTime", "image", "startedTime", "state", "verified"]))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct UpdateHistory {
    /// The progress.
    pub state: UpdateState,
    /// The start of the update.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started_time: Option<Time>,
    /// The end of the update, or `null` during the update.
    #[serde(default, skip_serializing_if = "Nullable::is_absent")]
    pub completion_time: Nullable<Time>,
    /// The version. Empty during the installation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The release image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// `true` if the signature of the release was verified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verified: Option<bool>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The status of the `ClusterVersion` in the hosted cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("required" = ["availableUpdates", "desired", "observedGeneration"]))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ClusterVersionStatus {
    /// The current target.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required)]
    pub desired: Option<ReportedRelease>,
    /// The history, newest entry first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history: Option<Vec<UpdateHistory>>,
    /// The observed generation of the `ClusterVersion`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required)]
    pub observed_generation: Option<i64>,
    /// The recommended updates, or `null`.
    #[serde(default, skip_serializing_if = "Nullable::is_absent")]
    #[schemars(length(max = 100))]
    pub available_updates: Nullable<Vec<ReportedRelease>>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The rollout of the components in the management cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ControlPlaneVersionStatus {
    /// The current target.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required)]
    pub desired: Option<ReportedRelease>,
    /// The history, newest entry first.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 100), transform = control_plane_history)]
    pub history: Option<Vec<UpdateHistory>>,
    /// The observed generation of the `HostedControlPlane`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required, range(min = 0))]
    pub observed_generation: Option<i64>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// Changes the schema of `UpdateHistory` for `controlPlaneVersion`, which has other required fields than `version`.
fn control_plane_history(schema: &mut Schema) {
    let Some(Value::Object(entry)) = schema.get_mut("items") else { return };
    entry.insert("required".to_owned(), json!(["image", "startedTime", "state", "version"]));
    let Some(Value::Object(fields)) = entry.get_mut("properties") else { return };
    if let Some(Value::Object(field)) = fields.get_mut("completionTime") {
        field.remove(NULLABLE);
    }
    for (name, length) in [("image", 255), ("version", 64)] {
        if let Some(Value::Object(field)) = fields.get_mut(name) {
            field.insert("minLength".to_owned(), 1.into());
            field.insert("maxLength".to_owned(), length.into());
        }
    }
}

impl ReportedRelease {
    /// Returns the release image, or an empty text.
    #[must_use]
    pub fn image(&self) -> &str {
        self.image.as_deref().unwrap_or_default()
    }
}

impl UpdateHistory {
    /// Returns the version, or an empty text.
    #[must_use]
    pub fn version(&self) -> &str {
        self.version.as_deref().unwrap_or_default()
    }

    /// Returns the release image, or an empty text.
    #[must_use]
    pub fn image(&self) -> &str {
        self.image.as_deref().unwrap_or_default()
    }

    /// Returns `true` if the update is complete.
    #[must_use]
    pub fn is_completed(&self) -> bool {
        self.state == UpdateState::Completed
    }
}

impl ClusterVersionStatus {
    /// The history, newest entry first.
    #[must_use]
    pub fn history(&self) -> &[UpdateHistory] {
        self.history.as_deref().unwrap_or_default()
    }
}

impl ControlPlaneVersionStatus {
    /// The history, newest entry first.
    #[must_use]
    pub fn history(&self) -> &[UpdateHistory] {
        self.history.as_deref().unwrap_or_default()
    }
}
