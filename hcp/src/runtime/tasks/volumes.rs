//! Runs the keeper of etcd's volumes.

use std::time::Duration;

use hcp_core::api::HostedCluster;
use hcp_etcd::kube::{KubeError, VolumeAction, VolumeChange, VolumeKeeper};
use kube::Client;
use kube::runtime::reflector::Store;
use tokio::time::{sleep, timeout};

use super::actions::Recorder;
use super::supervisor::{Work, droppable};
use crate::runtime::Error;
use crate::runtime::Runtime;
use crate::runtime::cluster::Cluster;
use crate::runtime::status::problem::Scope;

/// The longest time for which a new volume is not protected.
const INTERVAL: Duration = Duration::from_secs(60);
/// The pause after another replica has changed a volume first.
const CONFLICT_PAUSE: Duration = Duration::from_secs(5);
/// The longest wait for the first list of clusters.
const CLUSTERS_TIMEOUT: Duration = Duration::from_secs(10);

impl Runtime {
    /// Keeps the old volume of a replaced member of etcd, even if HyperShift replaces it. The volumes are deleted with their
    /// cluster. [`VolumeKeeper`] has the details and the permissions.
    #[must_use]
    pub const fn with_kept_volumes(mut self) -> Self {
        self.config.etcd.keep_volumes = true;
        self
    }
}

pub(crate) fn task(
    client: Client,
    clusters: Store<HostedCluster>,
    recorder: Recorder,
) -> (Scope, Work) {
    let keeper = VolumeKeeper::new(client);
    let work = droppable(move || keep(keeper.clone(), clusters.clone(), recorder.clone()));
    (Scope::Task("etcd volumes".to_owned()), work)
}

async fn keep(
    keeper: VolumeKeeper,
    clusters: Store<HostedCluster>,
    recorder: Recorder,
) -> Result<(), Error> {
    // An Event needs its cluster, but the volumes must be protected in any case.
    let _ = timeout(CLUSTERS_TIMEOUT, clusters.wait_until_ready()).await;
    loop {
        let pause =
            match keeper.reconcile_with(|change| record(&change, &clusters, &recorder)).await {
                Err(error) if is_conflict(&error) => CONFLICT_PAUSE,
                done => done.map(|()| INTERVAL)?,
            };
        sleep(pause).await;
    }
}

fn record(change: &VolumeChange, clusters: &Store<HostedCluster>, recorder: &Recorder) {
    let VolumeChange { volume, namespace, claim, action, .. } = change;
    let (reason, result) = match action {
        VolumeAction::Retained => ("EtcdVolumeRetained", "will outlive its claim"),
        VolumeAction::SetAside => (
            "EtcdVolumeSetAside",
            "is kept with its old data after its claim was deleted, as happens when an etcd member \
             is replaced; the volume needs no action, and is deleted with its cluster",
        ),
        VolumeAction::Released => ("EtcdVolumeReleased", "is deleted, because its cluster is gone"),
        _ => ("EtcdVolumeChanged", "is changed"),
    };
    let message = format!("volume {volume} of {namespace}/{claim} {result}");
    match clusters.find(|object| Cluster::of(object).control_plane == *namespace) {
        Some(object) => recorder.record(&Cluster::of(&object), reason, &message),
        None => recorder.orphaned_volume(change, reason, &message),
    }
}

fn is_conflict(error: &KubeError) -> bool {
    let KubeError::Api { source, .. } = error else { return false };
    matches!(&**source, kube::Error::Api(status) if status.code == 409)
}
