//! [`history`]: the recorded writes of objects.

use std::sync::atomic::{AtomicBool, Ordering};

use hcp_etcd::backup::{BackupStore, Changes};

use super::error::ObjectsError;
use super::id::ObjectId;
use super::selector::Selector;

/// Returns the recorded writes of the matching objects. This reads no values, and needs no keys of Kubernetes.
///
/// # Errors
/// [`ObjectsError::UnknownResource`] if the resource is not built in, and has no writes. Others as for [`BackupStore::changes`].
pub async fn history(
    store: &BackupStore,
    cluster: &str,
    selector: &Selector,
) -> Result<Changes<ObjectId>, ObjectsError> {
    let (matcher, is_seen) = (selector.matcher(), AtomicBool::new(false));
    let name = |key: &[u8]| {
        let id = ObjectId::of_key(key)?;
        is_seen.fetch_or(matcher.has_resource(&id), Ordering::Relaxed);
        matcher.matches(&id).then_some(id)
    };
    let changes = store.changes(cluster, name).await?;
    match matcher.unknown_resource(std::iter::empty()).filter(|_| !is_seen.into_inner()) {
        Some(resource) => Err(ObjectsError::UnknownResource(resource)),
        None => Ok(changes),
    }
}
