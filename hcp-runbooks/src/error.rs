//! [`Error`]: one error for a whole `reconcile`.

use hcp_core::kube_error;
use hcp_etcd::backup::BackupError;
use hcp_etcd::kube::KubeError;

use crate::runbooks::Stopped;

/// Any error that a controller meets while it drives this crate. `?` converts each of them.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A runbook has stopped.
    #[error(transparent)]
    Runbook(#[from] Stopped),
    /// A store cannot be opened, read or written.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The etcd of a hosted cluster is not found, or its certificates cannot be used.
    #[error(transparent)]
    Etcd(#[from] KubeError),
    /// An upgrade cannot go on.
    #[cfg(feature = "upgrade")]
    #[error(transparent)]
    Upgrade(#[from] crate::upgrade::UpgradeError),
    /// A request of your own has failed, such as the update of a status.
    #[error(transparent)]
    Kube(Box<kube::Error>),
}

impl Error {
    /// Returns `true` if another attempt can succeed later, without the help of a person.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Runbook(stopped) => stopped.is_retryable(),
            Self::Backup(error) => error.is_retryable(),
            Self::Etcd(error) => error.is_retryable(),
            #[cfg(feature = "upgrade")]
            Self::Upgrade(error) => error.is_retryable(),
            Self::Kube(error) => kube_error::is_retryable(error),
        }
    }
}

impl From<kube::Error> for Error {
    fn from(error: kube::Error) -> Self {
        Self::Kube(Box::new(kube_error::redacted(error)))
    }
}
