//! Runs the keeper of etcd's volumes.

use std::time::Duration;

use hcp_core::api::HostedCluster;
use hcp_etcd::kube::{KubeError, VolumeAction, VolumeChange, VolumeKeeper};
use kube::core::SelectorExt as _;
use kube::runtime::reflector::Store;
use kube::{Client, ResourceExt as _};
use tokio::time::{sleep, timeout};

use super::actions::Recorder;
use super::supervisor::{Work, droppable};
use crate::readers::Error;
use crate::runtime::{Config, RepairRule, Runtime};
use crate::status::cluster::Cluster;
use crate::status::problem::Scope;

/// The longest time for which a new volume is not protected.
const INTERVAL: Duration = Duration::from_secs(60);
/// The pause after another replica has changed a volume first.
const CONFLICT_PAUSE: Duration = Duration::from_secs(5);
/// The longest wait for the first list of clusters.
const CLUSTERS_TIMEOUT: Duration = Duration::from_secs(10);

impl Runtime {
    /// Keeps the old volume of a replaced member of etcd in all clusters, even if HyperShift replaces it. By default, only
    /// clusters with repairs get this. The volumes are deleted with their cluster. [`VolumeKeeper`] has the details and the permissions.
    #[must_use]
    pub const fn with_kept_volumes(mut self) -> Self {
        self.config.etcd.keep_volumes = Some(true);
        self
    }
}

/// Returns the task, unless no cluster can need it.
pub(crate) fn task(
    client: &Client,
    config: &Config,
    clusters: &Store<HostedCluster>,
    recorder: &Recorder,
) -> Option<(Scope, Work)> {
    let rules = match config.etcd.keep_volumes {
        Some(true) => None,
        None if !config.repairs.is_empty() => Some(config.repairs.clone()),
        Some(false) | None => return None,
    };
    let (client, clusters, recorder) = (client.clone(), clusters.clone(), recorder.clone());
    let work =
        droppable(move || keep(client.clone(), rules.clone(), clusters.clone(), recorder.clone()));
    Some((Scope::Task("etcd volumes".to_owned()), work))
}

/// Keeps the volumes of the clusters that `rules` select, or without rules, of all clusters.
async fn keep(
    client: Client,
    rules: Option<Vec<RepairRule>>,
    clusters: Store<HostedCluster>,
    recorder: Recorder,
) -> Result<(), Error> {
    // An Event needs its cluster, but the volumes must be protected in any case.
    let _ = timeout(CLUSTERS_TIMEOUT, clusters.wait_until_ready()).await;
    loop {
        let mut keeper = VolumeKeeper::new(client.clone());
        if let Some(rules) = &rules {
            let repaired = clusters.state_filter(|cluster| {
                rules.iter().any(|rule| rule.selector.matches(cluster.labels()))
            });
            keeper = keeper.only_in(repaired.iter().map(|found| Cluster::of(found).control_plane));
        }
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
