//! The tasks that read operators, nodes, pods, Events, volumes and the users' certificates for all clusters.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _};
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Pod;
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Api, Client};
use tokio::time::{Instant, sleep, timeout};

use super::board::Board;
use crate::readers::Error;
use crate::readers::live::{events, free_space, nodes, operators, own_certificates};
use crate::status::Seen;
use crate::status::cluster::id;
use crate::status::fleet::NotablePods;

/// The pause between two lists of all operators, and of all nodes.
const OPERATORS_EVERY: Duration = Duration::from_secs(60);
const NODES_EVERY: Duration = Duration::from_secs(60);
/// The same for the Events of namespaces with failing pods, and for the volumes of etcd.
const WARNINGS_EVERY: Duration = Duration::from_secs(60);
const VOLUMES_EVERY: Duration = Duration::from_secs(10 * 60);
/// The pause between two looks at the certificates of a user, and at which clusters have some.
const CERTIFICATES_EVERY: Duration = Duration::from_secs(30 * 60);
const CLUSTERS_EVERY: Duration = Duration::from_secs(5);
/// The pause after a list or a watch has failed, or was not allowed.
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// The time without a change of any pod after which the watch is not trusted.
const QUIET: Duration = Duration::from_secs(15 * 60);
/// The number of pods in one answer. A parsed pod needs some 50 KiB for a moment.
const PAGE_SIZE: u32 = 100;

/// Ends only with an error.
pub(crate) async fn follow_operators(client: Client, board: Arc<Board>) -> Result<(), Error> {
    loop {
        let found = operators::read(&client).await?;
        board.surroundings().operators = found;
        sleep(OPERATORS_EVERY).await;
    }
}

/// Never ends.
pub(crate) async fn follow_nodes(client: Client, board: Arc<Board>) -> Result<(), Error> {
    loop {
        let found = nodes::read(&client).await;
        let pause = if found.get().is_some() { NODES_EVERY } else { RETRY_DELAY };
        board.surroundings().nodes = found;
        sleep(pause).await;
    }
}

/// Never ends. It makes no request while all pods run.
pub(crate) async fn follow_warnings(client: Client, board: Arc<Board>) -> Result<(), Error> {
    loop {
        sleep(CLUSTERS_EVERY).await;
        let clusters = board.clusters();
        let troubled = board.surroundings().pods.get().map(|pods| pods.troubled(clusters.iter()));
        drop(clusters);
        let Some(troubled) = troubled else { continue };
        let found = Box::pin(events::warnings(&client, &troubled)).await;
        board.surroundings().warnings = found;
        sleep(WARNINGS_EVERY).await;
    }
}

/// Never ends.
pub(crate) async fn follow_free_space(client: Client, board: Arc<Board>) -> Result<(), Error> {
    loop {
        let nodes = board.nodes_of_etcd();
        let pause = if nodes.is_empty() { CLUSTERS_EVERY } else { VOLUMES_EVERY };
        let found = free_space::read(&client, nodes).boxed().await;
        board.surroundings().volumes = found;
        sleep(pause).await;
    }
}

/// Never ends. A new spec of a cluster makes its certificates due at once.
pub(crate) async fn follow_own_certificates(
    client: Client,
    board: Arc<Board>,
) -> Result<(), Error> {
    let mut due = BTreeMap::new();
    loop {
        let mut next = BTreeMap::new();
        for cluster in board.clusters_with_own_certificates() {
            let version = (cluster.metadata.uid.clone(), cluster.metadata.generation);
            let mut time = due.get(&version).copied().unwrap_or_else(Instant::now);
            if time <= Instant::now() {
                let found = Box::pin(own_certificates::read(&client, &cluster)).await;
                let pause =
                    if found.get().is_some() { CERTIFICATES_EVERY } else { OPERATORS_EVERY };
                time = Instant::now() + pause;
                board.note(&id(&*cluster), |notes| notes.own_certificates = found);
            }
            next.insert(version, time);
        }
        due = next;
        sleep(CLUSTERS_EVERY).await;
    }
}

/// Never ends. After each error, all pods are listed again, as the clusters are.
pub(crate) async fn follow_pods(client: Client, board: Arc<Board>) -> Result<(), Error> {
    loop {
        match Box::pin(watch_pods(&client, &board)).await {
            Ok(()) => continue,
            Err(watcher::Error::InitialListFailed(error)) => {
                board.surroundings().pods = Seen::of_error(&error);
            }
            // The last list still holds until the next one.
            Err(error) => tracing::debug!(%error, "all pods are listed again"),
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Ends without an error if no pod has changed for a long time.
async fn watch_pods(client: &Client, board: &Board) -> watcher::Result<()> {
    let config = watcher::Config::default().page_size(PAGE_SIZE);
    let mut events = watcher(Api::<Pod>::all(client.clone()), config).boxed();
    let mut listed = NotablePods::default();
    let change = |change: &dyn Fn(&mut NotablePods)| {
        if let Seen::Read(pods) = &mut board.surroundings().pods {
            change(pods);
        }
    };
    while let Ok(Some(event)) = timeout(QUIET, events.next()).await {
        match event? {
            Event::Init => listed = NotablePods::default(),
            Event::InitApply(pod) => listed.apply(&pod, SystemClock.now()),
            Event::InitDone => board.surroundings().pods = Seen::Read(std::mem::take(&mut listed)),
            Event::Apply(pod) => change(&|pods| pods.apply(&pod, SystemClock.now())),
            Event::Delete(pod) => change(&|pods| pods.remove(&pod)),
        }
    }
    Ok(())
}
