//! Runs the keeper of etcd's volumes.

use std::time::Duration;

use hcp_etcd::kube::{KubeError, VolumeKeeper};
use tokio::time::sleep;

use super::Runtime;

/// The longest time for which a new volume is not protected.
const INTERVAL: Duration = Duration::from_secs(60);

impl Runtime {
    /// Keeps the old volume of a replaced member of etcd, even if HyperShift replaces it. The volumes are deleted with their
    /// cluster. [`VolumeKeeper`] has the details and the permissions.
    #[must_use]
    pub fn with_kept_volumes(self) -> Self {
        let keeper = VolumeKeeper::new(self.client.clone());
        self.with_task("etcd volumes", move |stop| {
            let keeping = keep(keeper.clone());
            async move { stop.run_until_cancelled(keeping).await.unwrap_or(Ok(())) }
        })
    }
}

async fn keep(keeper: VolumeKeeper) -> Result<(), KubeError> {
    loop {
        keeper.reconcile().await?;
        sleep(INTERVAL).await;
    }
}
