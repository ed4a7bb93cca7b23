//! The rule that forbids plain writes. It is a file in the store, so it applies to all writers.

use object_store::path::Path;
use tracing::warn;

use super::BackupStore;
use crate::backup::BackupError;

/// Only the existence of this file counts. No namespace of Kubernetes has its name.
const RULE: &str = "hcp.require-encryption";
const EXPLANATION: &str = "While this file exists, hcp writes only encrypted data to this store.\n";

impl BackupStore {
    /// Forbids unencrypted snapshots and recorded changes in this store, also for other programs
    /// that use this crate. The next write creates the marker file `hcp.require-encryption` in the
    /// store; delete the marker to allow unencrypted writes again. Default: encryption is required
    /// only if the marker exists.
    #[must_use]
    pub const fn with_required_encryption(mut self) -> Self {
        self.requires_encryption = true;
        self
    }

    /// Refuses to write what the store forbids, or would refuse to read.
    pub(in crate::backup) async fn check_writable(&self) -> Result<(), BackupError> {
        self.signatures.check_writable()?;
        let rule = Path::from(RULE);
        match (self.codec.for_snapshots().is_encrypted(), self.requires_encryption) {
            (true, false) => Ok(()),
            (false, true) => Err(BackupError::EncryptionRequired),
            (true, true) => match self.small(&rule).await? {
                Some(_) => Ok(()),
                None => self.create(&rule, EXPLANATION.into()).await.map(drop),
            },
            (false, false) => match self.small(&rule).await {
                Ok(None) => Ok(()),
                Ok(Some(_)) => Err(BackupError::EncryptionRequired),
                Err(error) if error.is_retryable() => Err(error),
                // The credentials may be limited to the folder of one cluster.
                Err(error) => {
                    warn!(target: "hcp_etcd::unchecked", %error, "cannot check whether the store \
                        requires encryption, because its marker file cannot be read; continuing \
                        without encryption");
                    Ok(())
                }
            },
        }
    }
}
