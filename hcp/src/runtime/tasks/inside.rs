//! Checks all hosted clusters from their users' side, a few at a time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _, stream};
use hcp_core::api::HostedCluster;
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::internal::hosted_cluster_conditions::AVAILABLE;
use hcp_core::kube_error::is_forbidden;
use hcp_etcd::kube::Access;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, ResourceExt as _};
use tokio::time::{Instant, sleep};

use super::board::Board;
use super::supervisor::{Work, droppable};
use crate::config::Config;
use crate::kubeconfig::INTERNAL;
use crate::readers::Error;
use crate::readers::live::{hosted, user_view};
use crate::status::cluster::{Cluster, id};
use crate::status::problem::Scope;
use crate::status::{Omission, Seen, UserView};

/// A check takes about four seconds, so this is enough for 1,000 clusters in ten minutes.
const PARALLEL: usize = 8;
const STEP: Duration = Duration::from_secs(20);
/// The longest pause between two searches for clusters that are due.
const TICK: Duration = Duration::from_secs(10);

#[derive(Clone)]
struct Checker {
    client: Client,
    board: Arc<Board>,
    access: Access,
    interval: Duration,
}

pub(crate) fn task(client: &Client, config: &Config, board: &Arc<Board>) -> Option<(Scope, Work)> {
    let checker = Checker {
        client: client.clone(),
        board: Arc::clone(board),
        access: config.etcd.access,
        interval: config.inside.interval,
    };
    let work = droppable(move || checker.clone().run());
    config.inside.check.then(|| (Scope::Task("inside checks".to_owned()), work))
}

impl Checker {
    /// Never ends.
    async fn run(self) -> Result<(), Error> {
        let mut waiting = BTreeMap::new();
        loop {
            sleep(TICK.min(self.interval)).await;
            waiting.retain(|_, due| *due > Instant::now());
            let mut due = self.board.clusters();
            due.retain(|cluster| !waiting.contains_key(&cluster.metadata.uid));
            let checks = stream::iter(due).map(|cluster| self.check(cluster).boxed());
            waiting.extend(checks.buffer_unordered(PARALLEL).collect::<Vec<_>>().boxed().await);
        }
    }

    /// Returns the UID of the cluster, and the time of its next check.
    async fn check(&self, cluster: Arc<HostedCluster>) -> (Option<String>, Instant) {
        let seen = self.read(&cluster).await;
        let pause = match &seen {
            // Each refusal is a line in the audit log.
            Seen::Forbidden(_) => self.interval * 6,
            Seen::Absent(_) => self.interval,
            Seen::Read(view)
                if view.incidents(&cluster, true, SystemClock.now()).is_empty()
                    && view.gaps().all(|gap| gap.cause != Omission::Failed) =>
            {
                self.interval
            }
            _ => self.interval / 5,
        };
        self.board.note(&id(&*cluster), |notes| notes.user_view = seen);
        (cluster.uid(), Instant::now() + pause)
    }

    async fn read(&self, cluster: &HostedCluster) -> Seen<Arc<UserView>> {
        let available = find(cluster.conditions(), AVAILABLE).map(|found| found.status);
        if available != Some(ConditionStatus::True) || cluster.metadata.deletion_timestamp.is_some()
        {
            return Seen::Absent("the cluster does not serve".to_owned());
        }
        let Cluster { id, control_plane, .. } = Cluster::of(cluster);
        match Api::<Secret>::namespaced(self.client.clone(), &control_plane).get_opt(INTERNAL).await
        {
            Ok(Some(_)) => {}
            Ok(None) => return Seen::Absent(format!("there is no Secret {INTERNAL}")),
            Err(error) if is_forbidden(&error) => {
                return Seen::Forbidden(format!("get the Secret {INTERNAL}"));
            }
            Err(error) => return Seen::of_error(&error),
        }
        let hosted = match hosted::connect(&self.client, &id, self.access, STEP).await {
            Seen::Read(hosted) => hosted,
            // The Service needs no other permission, so it has failed, too.
            Seen::Forbidden(_) if self.access != Access::PortForward => {
                return Seen::Failed("the Service kube-apiserver does not answer".to_owned());
            }
            other => return other.map(|_| Arc::default()),
        };
        let view = user_view::read(&hosted, self.board.expected_nodes(cluster), STEP).await;
        Seen::Read(Arc::new(UserView { read_at: Some(SystemClock.now()), ..view }))
    }
}
