//! [`StoreProbe`]: tells `/readyz` whether the backup store is there.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_etcd::backup::BackupStore;
use tokio::sync::Mutex;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(2);

/// The check that has not ended yet. Requests share it, because each check of a hung mount holds a thread.
#[derive(Default)]
pub(crate) struct StoreProbe(Mutex<Option<BoxFuture<'static, bool>>>);

impl StoreProbe {
    /// Returns the reason why the store cannot be used.
    pub(super) async fn obstacle(&self, store: &BackupStore) -> Option<&'static str> {
        let store = store.clone();
        let check = async move { store.check_present().await.is_ok() }.boxed();
        let checking = async {
            let mut running = self.0.lock().await;
            let is_present = running.get_or_insert(check).await;
            *running = None;
            is_present
        };
        match timeout(PATIENCE, checking).await {
            Ok(true) => None,
            Ok(false) => Some("the backup store is gone; mount its volume\n"),
            Err(_) => Some("the backup store does not answer; check its volume\n"),
        }
    }
}
