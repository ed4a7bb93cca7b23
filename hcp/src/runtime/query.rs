//! [`StatusQuery`]: the data of the status page, without a running process.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{StreamExt as _, stream};
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::{kube_error, with_time_limit};
use hcp_etcd::backup::BackupStore;
use hcp_etcd::kube::{Access, HostedEtcd};
use hcp_etcd::{Clock as _, Report, SystemClock};
use k8s_openapi::NamespaceResourceScope;
use kube::api::{Api, ListParams};
use kube::core::DeserializeGuard;
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher::Event;
use kube::{Client, Resource};
use tokio::sync::watch::channel;

use super::board::Board;
use super::cluster::{Cluster, cluster_of, id};
use super::command::KnownStore;
use super::config::StoreConfig;
use super::problem::Scope;
use super::row::EtcdWatch;
use super::status::FleetStatus;
use super::task::Error;
use super::watch::{Kind, readable};
use super::{details, operators, read_only};
use crate::causes::causes;

/// The number of clusters that are looked at together.
const PARALLEL: usize = 16;
/// The time limit of a request. A person is waiting.
const PATIENCE: Duration = Duration::from_secs(20);

/// One look at hosted clusters, which changes nothing. The default looks at all clusters and their etcd.
///
/// ```no_run
/// # async fn example(client: hcp::kube::Client) -> Result<(), hcp::runtime::StatusError> {
/// let mut query = hcp::runtime::StatusQuery::default();
/// query.selector = Some("tier=gold".to_owned());
/// print!("{}", query.read(&client).await?);
/// # Ok(()) }
/// ```
#[non_exhaustive]
#[derive(Clone, Debug)]
pub struct StatusQuery {
    /// The namespace of the clusters, or `None` for all.
    pub namespace: Option<String>,
    /// The name of one cluster. Its status then also has all backups and the recent actions.
    pub name: Option<String>,
    /// A label selector, as for `kubectl -l`.
    pub selector: Option<String>,
    /// The way to the members of etcd, or `None` to leave etcd out. Their contents are not compared.
    pub etcd: Option<Access>,
    /// The store of the backups, or `None` to leave them out. The schedule is unknown, so an old backup is no problem.
    pub store: Option<BackupStore>,
    /// The settings with which `store` was opened. The advised commands get them as flags.
    pub store_config: Option<StoreConfig>,
}

/// The reason why there is no status at all. Any other failure is a problem in the status.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum StatusError {
    /// The clusters or their pools cannot be listed.
    #[error(
        "cannot list {resource}; check that this is a management cluster, and your permissions"
    )]
    Api {
        /// The resource, such as `nodepools`.
        resource: String,
        /// The answer of the API.
        source: Box<kube::Error>,
    },
    /// No cluster matches the name.
    #[error("there is no HostedCluster {name}; check its name and its namespace")]
    NotFound {
        /// The name, with the namespace of the query.
        name: String,
    },
}

impl StatusError {
    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Self::Api { source, .. } if kube_error::is_forbidden(source))
    }

    /// Returns `true` if another attempt can help.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Api { source, .. } if kube_error::is_retryable(source))
    }
}

impl Default for StatusQuery {
    fn default() -> Self {
        Self {
            namespace: None,
            name: None,
            selector: None,
            etcd: Some(Access::Auto),
            store: None,
            store_config: None,
        }
    }
}

impl StatusQuery {
    /// Returns the status. A cluster whose object cannot be read appears only in [`FleetStatus::problems`].
    ///
    /// # Errors
    /// [`StatusError`] if the objects cannot be listed, or the named cluster does not exist.
    #[must_use]
    pub fn read<'a>(
        &'a self,
        client: &'a Client,
    ) -> BoxFuture<'a, Result<FleetStatus, StatusError>> {
        Box::pin(async { self.status(&with_time_limit(client, PATIENCE)).await })
    }

    /// Returns `true` if the namespace or the selector has matched no cluster. A typing error is then more likely than a healthy fleet.
    #[must_use]
    pub fn has_missed(&self, fleet: &FleetStatus) -> bool {
        (self.namespace.is_some() || self.selector.is_some())
            && fleet.clusters.is_empty()
            && fleet.problems.iter().all(|problem| problem.reason != super::Reason::InvalidObject)
    }

    async fn status(&self, client: &Client) -> Result<FleetStatus, StatusError> {
        let (objects, pools) = self.objects(client).await?;
        let clusters: Vec<_> =
            objects.iter().flat_map(|object| &object.0).map(Cluster::of).collect();
        let (mut cluster_store, mut pool_store) = (Writer::default(), Writer::default());
        let store = self.store_config.clone().map_or(KnownStore::Unknown, KnownStore::OfReader);
        let board = Board::new(cluster_store.as_reader(), pool_store.as_reader()).with_store(store);
        fill(&mut cluster_store, objects, &board);
        fill(&mut pool_store, pools, &board);
        let problem = operators::look(client, &board).await.err().map(|error| causes(&*error));
        board.report("", &operators::scope(), problem);
        let looks = stream::iter(&clusters)
            .for_each_concurrent(PARALLEL, |cluster| self.look(client, cluster, &board));
        looks.await;
        let mut fleet = board.fleet(SystemClock.now());
        if let (Some(_), [cluster], [status]) =
            (&self.name, clusters.as_slice(), fleet.clusters.as_mut_slice())
        {
            details::add(status, cluster, client, self.store.as_ref()).await;
        }
        Ok(fleet)
    }

    async fn objects(
        &self,
        client: &Client,
    ) -> Result<(Listed<HostedCluster>, Listed<NodePool>), StatusError> {
        let chosen = ListParams {
            label_selector: self.selector.clone(),
            field_selector: self.name.as_ref().map(|name| format!("metadata.name={name}")),
            ..ListParams::default()
        };
        let clusters = self.list(client, &chosen).await?;
        if let (Some(name), []) = (&self.name, clusters.as_slice()) {
            let name = self
                .namespace
                .as_ref()
                .map_or_else(|| name.clone(), |namespace| format!("{namespace}/{name}"));
            return Err(StatusError::NotFound { name });
        }
        let mut pools = self.list(client, &ListParams::default()).await?;
        if self.name.is_some() || self.selector.is_some() {
            let ids: BTreeSet<_> = clusters.iter().map(id).collect();
            pools.retain(|pool| pool.0.iter().all(|pool| ids.contains(&cluster_of(pool))));
        }
        Ok((clusters, pools))
    }

    async fn list<K>(&self, client: &Client, chosen: &ListParams) -> Result<Listed<K>, StatusError>
    where
        K: Kind + Resource<Scope = NamespaceResourceScope>,
    {
        let api = match &self.namespace {
            Some(namespace) => Api::namespaced(client.clone(), namespace),
            None => Api::all(client.clone()),
        };
        let failed = |error| StatusError::Api {
            resource: K::plural(&()).into_owned(),
            source: Box::new(error),
        };
        hcp_core::list_in_pages(&api, chosen, Some).await.map_err(failed)
    }

    async fn look(&self, client: &Client, cluster: &Cluster, board: &Board) {
        if let Some(access) = self.etcd.filter(|_| cluster.has_etcd) {
            // The only probe does not get stale while other clusters are looked at.
            let watch = EtcdWatch { interval: Duration::MAX, repairs: false };
            board.note(&cluster.id, |notes| notes.etcd_watch = Some(watch));
            match probe(client, cluster, access).await {
                Ok(report) => board.note(&cluster.id, |notes| {
                    notes.etcd = Some(channel(Some(Arc::new(report))).1);
                }),
                Err(error) => board.report(&cluster.id, &Scope::Etcd, Some(causes(&*error))),
            }
        }
        if let Some(store) = self.store.as_ref().filter(|_| cluster.has_etcd) {
            match details::backups(store, cluster, PATIENCE).await {
                Ok(listing) => {
                    board.report(&cluster.id, &Scope::Backup, details::flaws(&listing));
                    board.note(&cluster.id, |notes| {
                        notes.backup = Some(channel(listing.backups.into_iter().next()).1);
                    });
                }
                Err(problem) => board.report(&cluster.id, &Scope::Backup, Some(problem)),
            }
        }
    }
}

type Listed<K> = Vec<DeserializeGuard<K>>;

fn fill<K: Kind>(store: &mut Writer<K>, objects: Listed<K>, board: &Board) {
    let events =
        objects.into_iter().filter_map(|object| readable(object, board)).map(Event::InitApply);
    events.chain([Event::InitDone]).for_each(|event| store.apply_watcher_event(&event));
}

async fn probe(client: &Client, cluster: &Cluster, access: Access) -> Result<Report, Error> {
    let etcd = HostedEtcd::of_cluster(client, &cluster.control_plane, &cluster.name)
        .await?
        .with_access(access);
    let members = etcd.client()?;
    let monitor = read_only::monitor(client, &etcd, |_| members);
    Ok(monitor.report().await)
}
