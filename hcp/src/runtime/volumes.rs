//! Runs the keeper of etcd's volumes.

use std::time::Duration;

use hcp_etcd::kube::{KubeError, VolumeKeeper};
use tokio::time::sleep;

use super::Runtime;

/// The longest time for which a new volume is not protected.
const INTERVAL: Duration = Duration::from_secs(60);
/// The pause after another replica has changed a volume first.
const CONFLICT_PAUSE: Duration = Duration::from_secs(5);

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
        let pause = match keeper.reconcile().await {
            Err(error) if is_conflict(&error) => CONFLICT_PAUSE,
            done => done.map(|()| INTERVAL)?,
        };
        sleep(pause).await;
    }
}

fn is_conflict(error: &KubeError) -> bool {
    let KubeError::Api { source, .. } = error else { return false };
    matches!(&**source, kube::Error::Api(status) if status.code == 409)
}
