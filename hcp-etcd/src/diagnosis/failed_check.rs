//! [`FailedCheck`]: a question that a running member has left open.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::health::ProbeError;

/// A check that was tried, and has no result. A check that a light probe leaves out is not one.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "check", content = "error")]
pub enum FailedCheck {
    /// The member gave no hash, so its data were not compared.
    Hash(ProbeError),
    /// The member's hash covers other revisions than those of the others, so its data were not
    /// compared.
    Comparison,
    /// The member serves reads, but gave no status.
    Status(ProbeError),
    /// The member serves reads, but gave no member list.
    MemberList(ProbeError),
    /// Neither this member nor another one has listed the alarms.
    Alarms(ProbeError),
}

impl FailedCheck {
    /// Returns `true` if a permission is missing, so that another attempt does not help.
    pub(crate) const fn is_denied(&self) -> bool {
        match self {
            Self::Comparison => false,
            Self::Hash(error)
            | Self::Status(error)
            | Self::MemberList(error)
            | Self::Alarms(error) => error.kind.denies_access(),
        }
    }

    /// Returns the missing result, without cause and remedy.
    const fn words(&self) -> &'static str {
        match self {
            Self::Hash(_) | Self::Comparison => "its data were not compared",
            Self::Status(_) => "its status was not read",
            Self::MemberList(_) => "its member list was not read",
            Self::Alarms(_) => "its alarms were not read",
        }
    }
}

impl fmt::Display for FailedCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.words())?;
        match self {
            Self::Comparison => f.write_str(
                "its hash covers other revisions than the hashes of the other members, which \
                    happens during a compaction; try again",
            ),
            Self::Hash(error)
            | Self::Status(error)
            | Self::MemberList(error)
            | Self::Alarms(error) => error.fmt(f),
        }
    }
}
