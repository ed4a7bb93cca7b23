//! [`StatusQuery`]: the data of the status page, without a running process.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::{OPERATOR_NAMESPACE, kube_error, list_in_pages, with_time_limit};
use hcp_etcd::backup::BackupStore;
use hcp_etcd::internal::api_remedy;
use hcp_etcd::kube::{Access, HostedEtcd};
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kube::core::DeserializeGuard;
use kube::{Client, Resource};

use super::Error;
use super::live::details::{self, Inspection};
use super::live::journal::Journals;
use super::live::objects::{Kind, scope_of, slim};
use super::live::{etcd, events, free_space, journal, nodes, operators, own_certificates, usage};
use crate::causes::causes;
use crate::incidents::Reason;
use crate::status::cluster::{Cluster, cluster_of, id};
use crate::status::command::KnownStore;
use crate::status::fleet::{NotablePods, Surroundings};
use crate::status::problem::{Problem, Scope};
use crate::status::row::EtcdWatch;
use crate::status::{ClusterObservation, FleetObservation, FleetStatus, Seen, backups};
use hcp_etcd::backup::StoreConfig;

/// The number of clusters that are looked at together.
const PARALLEL: usize = 16;
/// The time limit of a request. A person is waiting.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// The longest times for which the syncs and elections of an etcd are watched.
pub(super) const MEASUREMENT: Duration = Duration::from_secs(12);
const FLEET_MEASUREMENT: Duration = Duration::from_secs(3);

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
    /// The name of one cluster. Its status then also has all backups, the recent actions, and the
    /// checks that need its Secrets or its own API.
    pub name: Option<String>,
    /// A label selector, as for `kubectl -l`.
    pub selector: Option<String>,
    /// The way to the members of etcd, or `None` to leave etcd out. Their contents are not compared.
    pub etcd: Option<Access>,
    /// The store of the backups, or `None` to leave them out. The schedule is unknown, so an old backup is no problem.
    pub store: Option<BackupStore>,
    /// The settings with which `store` was opened. The advised commands get them as flags.
    pub store_config: Option<StoreConfig>,
    /// Also finds the kinds and namespaces that fill the etcd of the named cluster. This reads all
    /// its values from a follower.
    pub usage: bool,
    /// Also tries the published address of the named cluster, from this machine.
    pub address: bool,
}

/// The reason why there is no status at all. Any other failure is a problem in the status.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum StatusError {
    /// The clusters or their pools cannot be listed.
    #[error("cannot list {resource}; {}", listing_remedy(source))]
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

/// Only a management cluster knows the resources of HyperShift.
fn listing_remedy(error: &kube::Error) -> &'static str {
    match error {
        kube::Error::Api(status) if status.code == 404 => {
            "check that your kubeconfig and context point to a HyperShift management cluster"
        }
        _ => api_remedy(error),
    }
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
            usage: false,
            address: false,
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
        Box::pin(async { Ok(self.observe(client).await?.judge(SystemClock.now())) })
    }

    /// Reads everything for the status, and judges nothing. The number of lists does not grow with
    /// the number of clusters.
    ///
    /// # Errors
    /// [`StatusError`] if the objects cannot be listed, or the named cluster does not exist.
    #[must_use]
    pub fn observe<'a>(
        &'a self,
        client: &'a Client,
    ) -> BoxFuture<'a, Result<FleetObservation, StatusError>> {
        Box::pin(async { self.read_all(&with_time_limit(client, REQUEST_TIMEOUT)).await })
    }

    /// Returns `true` if the namespace or the selector has matched no cluster. A typing error is then more likely than a healthy fleet.
    #[must_use]
    pub fn has_missed(&self, fleet: &FleetStatus) -> bool {
        (self.namespace.is_some() || self.selector.is_some())
            && fleet.clusters.is_empty()
            && fleet.problems.iter().all(|problem| {
                !matches!(problem.reason, Reason::InvalidObject | Reason::SlowDeletion)
            })
    }

    async fn read_all(&self, client: &Client) -> Result<FleetObservation, StatusError> {
        let (clusters, pools) = self.objects(client).await?;
        let mut failures = Vec::new();
        let clusters = readable(clusters, &mut failures);
        let pools = readable(pools, &mut failures);
        let mut around = Surroundings::default();

        match operators::read(client).await {
            Ok(found) => around.operators = found,
            Err(error) => failures.push(Problem::failure(operators::scope(), causes(&error))),
        }
        around.nodes = nodes::read(client).await;
        let mut fleet = FleetObservation::new(clusters, pools, &around, failures, true);

        let store = self.store_config.clone().map_or(KnownStore::Unknown, KnownStore::OfReader);
        let store = Arc::new(store);
        let is_alone = self.name.is_some() && fleet.clusters.len() == 1;
        // A role that may not list Leases still gets each one.
        let is_fleet = fleet.clusters.len() > 1;
        let journals = if is_fleet { Journals::list(client).boxed().await.ok() } else { None };
        let looks = fleet.clusters.iter_mut().map(|seen| {
            seen.reports.backup_settings.store = Arc::clone(&store);
            if let Some(journals) = &journals {
                seen.reports.run = Seen::Read(journals.of(&Cluster::of(&seen.cluster)));
            }
            self.look(client, seen, is_alone).boxed()
        });
        stream::iter(looks.collect::<Vec<_>>()).for_each_concurrent(PARALLEL, |look| look).await;
        // After the probes, so that the pod of a member that was just ending is known.
        let pods = pods(client, &fleet.clusters, around.operators.hypershift.is_some()).await;
        fleet.set_pods(&pods);
        if let Some(pods) = pods.get() {
            let troubled = pods.troubled(fleet.clusters.iter().map(|seen| &seen.cluster));
            fleet.set_warnings(&events::warnings(client, &troubled).boxed().await);
        }
        let setups = fleet.clusters.iter().filter_map(|seen| seen.etcd_setup.get());
        let hosts = setups.flat_map(|setup| setup.nodes.values().flatten().cloned()).collect();
        let volumes = free_space::read(client, hosts).boxed().await;
        fleet.clusters.iter_mut().for_each(|seen| seen.reports.volumes = volumes.clone());
        if let (true, [seen]) = (is_alone, fleet.clusters.as_mut_slice()) {
            self.inspection(client).add_to(seen).await;
        }
        Ok(fleet)
    }

    fn inspection(&self, client: &Client) -> Inspection {
        Inspection {
            client: client.clone(),
            store: self.store.clone(),
            access: self.etcd.unwrap_or_default(),
            tries_address: self.address,
            reads_user_view: true,
            step: REQUEST_TIMEOUT,
        }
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
            source: Box::new(kube_error::redacted(error)),
        };
        list_in_pages(&api, chosen, Some).await.map_err(failed)
    }

    async fn look(&self, client: &Client, seen: &mut ClusterObservation, is_alone: bool) {
        let cluster = Cluster::of(&seen.cluster);
        seen.own_certificates = own_certificates::read(client, &seen.cluster).await;
        // The inspection reads the journal of a single cluster.
        if !is_alone && seen.reports.run.get().is_none() {
            seen.reports.run = Seen::of(journal::read(client, &cluster).await);
        }
        if let Some(access) = self.etcd.filter(|_| cluster.has_etcd) {
            // The only probe does not get stale while other clusters are looked at.
            seen.reports.etcd_watch = Some(EtcdWatch { interval: Duration::MAX, repairs: false });
            if let Err(error) = probe(client, &cluster, access, seen, is_alone, self.usage).await {
                seen.etcd_setup = Seen::of_error(&*error);
                seen.reports.failures.push(Problem::failure(Scope::Etcd, causes(&*error)));
            }
        }
        if let Some(store) = self.store.as_ref().filter(|_| cluster.has_etcd) {
            let problem = match details::backups(store, &cluster, REQUEST_TIMEOUT).await {
                Ok(listing) => {
                    let newest =
                        listing.backups.first().map(|newest| newest.with_keys_in(&listing.backups));
                    seen.reports.backups = Some(newest.into_iter().collect());
                    seen.reports.unread_backups = listing.unread;
                    backups::flaws(&listing)
                }
                Err(problem) => Some(problem),
            };
            seen.reports.failures.extend(problem.map(|text| Problem::failure(Scope::Backup, text)));
        }
    }
}

type Listed<K> = Vec<DeserializeGuard<K>>;

/// Returns the objects that can be read, and adds a failure for each of the others.
fn readable<K: Kind>(objects: Listed<K>, failures: &mut Vec<Problem>) -> Vec<Arc<K>> {
    let read = objects.into_iter().filter_map(|object| {
        let scope = scope_of(&object);
        slim(object).map_err(|problem| failures.push(Problem::failure(scope, problem))).ok()
    });
    read.map(Arc::new).collect()
}

async fn probe(
    client: &Client,
    cluster: &Cluster,
    access: Access,
    seen: &mut ClusterObservation,
    is_alone: bool,
    measures_usage: bool,
) -> Result<(), Error> {
    let etcd = HostedEtcd::of_cluster(client, &cluster.control_plane, &cluster.name)
        .await?
        .with_access(access);
    let members = etcd.client()?;
    let limit = if is_alone { MEASUREMENT } else { FLEET_MEASUREMENT };
    let (report, setup) = etcd::probe(client, &etcd, &members, limit).await;
    if measures_usage && is_alone {
        seen.etcd_usage = Seen::of(usage::read(&members, &report).boxed().await);
    }
    seen.etcd = Some(Arc::new(report));
    seen.etcd_setup = setup;
    Ok(())
}

/// Lists the pods of the only control plane, or else of all namespaces.
async fn pods(
    client: &Client,
    clusters: &[ClusterObservation],
    of_operator: bool,
) -> Seen<NotablePods> {
    let api = match clusters {
        [] => return Seen::NotAsked,
        [only] => Api::<Pod>::namespaced(client.clone(), &Cluster::of(&only.cluster).control_plane),
        _ => Api::all(client.clone()),
    };
    let mut pods = NotablePods::default();
    let mut note = |pod| {
        pods.apply(&pod, SystemClock.now());
        None::<()>
    };
    if of_operator && clusters.len() == 1 {
        // These only add details to a problem that is shown in any case.
        let own = Api::<Pod>::namespaced(client.clone(), OPERATOR_NAMESPACE);
        let _ = list_in_pages(&own, &ListParams::default(), &mut note).await;
    }
    match list_in_pages(&api, &ListParams::default(), &mut note).await {
        Ok(_) => Seen::Read(pods),
        Err(error) => Seen::of_error(&error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remedy_of_a_failed_listing_fits_the_answer() {
        for (code, words) in
            [(401, "log in"), (403, "RBAC"), (404, "management cluster"), (503, "try again")]
        {
            let status = serde_json::from_value(serde_json::json!({ "code": code })).unwrap();
            let source = Box::new(kube::Error::Api(status));
            let error = StatusError::Api { resource: "nodepools".to_owned(), source }.to_string();
            assert!(error.contains(words), "{error}");
        }
    }
}
