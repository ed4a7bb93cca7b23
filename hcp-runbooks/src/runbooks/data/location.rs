//! The place of a hosted cluster.

use std::fmt;

use hcp_core::pause::Target;
use hcp_core::{ClusterName, NameError};

pub(crate) use crate::internal::journal::JOURNAL_LEASE;

/// The role of a management cluster in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Source,
    Destination,
    /// The management cluster of a restore.
    Only,
}

impl Side {
    pub(crate) const fn other(self) -> Self {
        match self {
            Self::Source => Self::Destination,
            Self::Destination => Self::Source,
            Self::Only => Self::Only,
        }
    }

    /// Returns the position in a list with one entry for each side of the run.
    pub(crate) const fn index(self) -> usize {
        match self {
            Self::Source | Self::Only => 0,
            Self::Destination => 1,
        }
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Source => "source",
            Self::Destination => "destination",
            Self::Only => "management cluster",
        })
    }
}

/// The names of a hosted cluster, which are the same on each side.
#[derive(Clone, Debug)]
pub(crate) struct Location {
    pub(crate) target: Target,
    /// The namespace of the control plane.
    pub(crate) namespace: String,
}

impl Location {
    /// Reads a name such as `clusters/prod`.
    pub(crate) fn parse(cluster: &str) -> Result<Self, NameError> {
        let cluster: ClusterName = cluster.parse()?;
        Ok(Self {
            target: Target::new(cluster.namespace(), cluster.name()),
            namespace: cluster.control_plane_namespace(),
        })
    }
}
