//! [`Maintenance`]: the calls that free space.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::health::Alarm;
#[cfg(feature = "grpc")]
use crate::health::AlarmKind;

/// A call that frees space, or disarms an alarm.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Maintenance {
    /// Remove the values that keys had before this revision.
    Compact {
        /// The revision.
        revision: u64,
    },
    /// Give the free pages of the member's database file back to the file system.
    Defragment,
    /// Disarm the alarm, so that writes are accepted again.
    Disarm(Alarm),
}

impl Maintenance {
    /// Returns `true` if the members' stores must be compared before this call.
    #[cfg(feature = "grpc")]
    pub(super) const fn needs_equal_stores(&self) -> bool {
        matches!(self, Self::Disarm(Alarm { kind: AlarmKind::Corrupt, .. }))
    }

    /// Returns the name of the call, as in JSON, logs and metrics labels.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Compact { .. } => "compact",
            Self::Defragment => "defragment",
            Self::Disarm(_) => "disarm",
        }
    }
}

impl fmt::Display for Maintenance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Compact { revision } => write!(f, "drop the history before revision {revision}"),
            Self::Defragment => f.pad("defragment"),
            Self::Disarm(alarm) => write!(f, "disarm the {} alarm", alarm.kind),
        }
    }
}
