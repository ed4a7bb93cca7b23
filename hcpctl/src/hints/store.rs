//! The flags that answer a store's refusal to write.

use std::error::Error;
use std::sync::Arc;

use hcp::etcd::backup::{BackupError, MissingProtection};
use hcp::etcd::kube::SetRestoreError;
use hcp::runbooks::{RunbookError, Stopped};
use hcp::runtime::ConfigError;

const UNENCRYPTED: &str = "to store the data unencrypted, add --unencrypted";
pub(crate) const UNSIGNED: &str = "to store the data unsigned, add --unsigned";
const NEW_STORE: &str =
    "if the store was deleted on purpose, and is not only unmounted, add --new-store";
const OTHER_STORE: &str = "to give up the backups of the missing store, add --new-store";

/// Returns the hints that follow those for the keys, or `None` for any other error.
pub(crate) fn hints(error: &anyhow::Error) -> Option<Vec<String>> {
    let hints = match error.chain().find_map(backup_error)? {
        BackupError::StoreGone { has_other_store: true, .. } => vec![OTHER_STORE],
        BackupError::StoreGone { .. } => vec![NEW_STORE],
        BackupError::Unprotected(missing) => missing.iter().copied().filter_map(waiver).collect(),
        _ => return None,
    };
    Some(hints.into_iter().map(str::to_owned).collect())
}

/// Returns `true` if nothing was written, because the data would lack encryption or a signature.
pub(crate) fn is_refusal(error: &anyhow::Error) -> bool {
    matches!(error.chain().find_map(backup_error), Some(BackupError::Unprotected(_)))
}

fn waiver(missing: MissingProtection) -> Option<&'static str> {
    if missing == MissingProtection::Signature {
        return Some(UNSIGNED);
    }
    missing.allows_unencrypted().then_some(UNENCRYPTED)
}

/// Also looks into the transparent errors, which a chain of causes skips.
fn backup_error<'a>(cause: &'a (dyn Error + 'static)) -> Option<&'a BackupError> {
    let stopped = match cause.downcast_ref() {
        Some(hcp::Error::Backup(inner)) => return Some(inner),
        Some(hcp::Error::Runbook(stopped)) => Some::<&Stopped>(stopped),
        _ => cause.downcast_ref(),
    };
    if let Some(Stopped { error: RunbookError::Backup(inner), .. }) = stopped {
        return Some(inner);
    } else if let Some(SetRestoreError::Backup(inner)) = cause.downcast_ref() {
        return Some(inner);
    } else if let Some(ConfigError::Store(inner)) = cause.downcast_ref() {
        return Some(inner);
    }
    cause
        .downcast_ref::<Arc<BackupError>>()
        .map(|shared| &**shared)
        .or_else(|| cause.downcast_ref())
}
