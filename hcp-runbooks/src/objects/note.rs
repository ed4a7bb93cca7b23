//! [`Note`]: a difference between a printed object and the stored one.

use std::fmt;

use hcp_core::JsonPath;
use serde::Serialize;

use crate::NextAction;

/// A difference between an [`Object`](super::Object) and the stored one. YAML has each note as a comment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "note", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Note {
    /// A stored field is missing, because this version does not know it.
    UnknownField(UnknownField),
    /// Secret values were replaced by `{hidden: true}`.
    SecretsHidden,
    /// A field was removed for `kubectl apply`.
    Removed {
        /// The field.
        path: JsonPath,
        /// The reason.
        reason: Removal,
    },
    /// A claim names its old volume, and stays `Pending` if that is gone or released.
    NeedsVolume {
        /// The name of the volume.
        volume: String,
    },
}

/// A protobuf field that is not in the schema. Its value may be secret, so it is never printed or serialized.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub struct UnknownField {
    /// The part of the object that has the field.
    pub parent: JsonPath,
    /// The number of the field in Kubernetes' `generated.proto`.
    pub number: u32,
    #[serde(skip)]
    pub(super) bytes: Vec<u8>,
}

/// The reason why a field is not applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Removal {
    /// Kubernetes deletes an object whose owners are gone.
    OwnerMayBeGone,
    /// The cluster chooses the value, and the old one may be taken or invalid.
    AssignedByCluster,
    /// The API server refuses the field in a new object.
    NotInNewObject,
    /// The status of an `ImageStream` has tags that were pushed. Nothing imports them again.
    PushedTags,
}

impl Note {
    /// Returns the action that brings the left-out values back, if there is one.
    #[must_use]
    pub const fn next_action(&self) -> Option<NextAction> {
        match self {
            Self::SecretsHidden => Some(NextAction::ShowSecrets),
            Self::UnknownField(_) | Self::Removed { .. } | Self::NeedsVolume { .. } => None,
        }
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownField(field) => {
                write!(
                    f,
                    "INCOMPLETE: {field} is unknown to this version of hcp, and is missing \
                    from the output; use a newer hcp"
                )
            }
            Self::SecretsHidden => f.write_str(
                "secret values are hidden, so the printed object cannot be applied to a cluster",
            ),
            Self::Removed { path, reason } => write!(f, "removed {path}: {reason}"),
            Self::NeedsVolume { volume } => write!(
                f,
                "spec.volumeName keeps this claim Pending until the volume {volume:?} is Available; \
                 if it is Released, remove its spec.claimRef.uid; \
                 if it is gone, remove spec.volumeName here to get an EMPTY volume"
            ),
        }
    }
}

impl fmt::Display for UnknownField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "protobuf field {}", self.number)?;
        if !self.parent.steps().is_empty() {
            write!(f, " of {}", self.parent)?;
        }
        Ok(())
    }
}

impl fmt::Debug for UnknownField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Removal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OwnerMayBeGone => {
                "with this field, Kubernetes would garbage-collect the applied object if its \
                 owner no longer exists"
            }
            Self::AssignedByCluster => "the cluster assigns a new value",
            Self::NotInNewObject => "Kubernetes rejects this field when an object is created",
            Self::PushedTags => {
                "PUSHED TAGS do not come back when you apply this ImageStream; push the images again, \
                 or run `oc tag` with the images that status.tags lists in the backup"
            }
        })
    }
}

/// Returns the path of a field or of a key in a map. JSON does not tell them apart, so the name decides.
pub(super) fn child_path(parent: &JsonPath, name: &str) -> JsonPath {
    if name.chars().all(char::is_alphanumeric) { parent.field(name) } else { parent.key(name) }
}
