//! [`DataOrigin`]: the way from the caller's request to the backup of a run.

use hcp_etcd::internal::FoldRecipe;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default)]
pub(crate) enum DataOrigin {
    /// The caller has named the backup, or has taken the default.
    #[default]
    Backup,
    /// The caller has named this moment, and a stored backup had its data.
    BackupAt(String),
    Fold(Fold),
}

impl DataOrigin {
    pub(crate) fn moment(&self) -> Option<&str> {
        match self {
            Self::Backup => None,
            Self::BackupAt(at) | Self::Fold(Fold { at, .. }) => Some(at),
        }
    }

    pub(crate) const fn fold(&self) -> Option<&Fold> {
        if let Self::Fold(fold) = self { Some(fold) } else { None }
    }
}

/// The origin of a backup that exists only as a local file. The journal stores this.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Fold {
    /// The moment that the caller has named. `latest` means other data by now.
    pub(crate) at: String,
    pub(crate) recipe: FoldRecipe,
}
