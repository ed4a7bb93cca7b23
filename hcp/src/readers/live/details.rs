//! [`Inspection`]: reads what is too expensive, or needs too many rights, to read for all clusters.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, OptionFuture};
use hcp_core::with_time_limit;
use hcp_etcd::backup::{BackupStore, Listing};
use hcp_etcd::kube::Access;
use hcp_etcd::{Clock as _, SystemClock};
use hcp_nodepool::diagnosis::Diagnosis;
use kube::{Client, ResourceExt as _};
use serde_json::json;
use tokio::time::timeout;

use super::{
    address, events, hosted, inside, journal, operators, pools, related, remnants, secrets,
    user_view,
};
use crate::causes::causes;
use crate::incidents::Reason;
use crate::readers::Error;
use crate::status::cluster::Cluster;
use crate::status::observation::Details;
use crate::status::retries::{OF_POOLS, hosted_reasons};
use crate::status::user_view::expected_nodes;
use crate::status::{ClusterObservation, Part, ProblemStatus, Seen, operands};

/// The way to the details of one cluster.
pub(crate) struct Inspection {
    pub(crate) client: Client,
    pub(crate) store: Option<BackupStore>,
    pub(crate) access: Access,
    pub(crate) tries_address: bool,
    /// `false` for the page, which shows the result of the last scheduled check.
    pub(crate) reads_user_view: bool,
    /// The time limit of one request. Each part has a small multiple of it.
    pub(crate) step: Duration,
}

impl Inspection {
    /// Adds the details that can be read in time. All parts are read side by side.
    pub(crate) fn add_to<'a>(&'a self, seen: &'a mut ClusterObservation) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let client = with_time_limit(&self.client, self.step);
            let cluster = Cluster::of(&seen.cluster);
            let store = self.store.as_ref().filter(|_| seen.reports.backups.is_some());
            let listing =
                OptionFuture::from(store.map(|store| backups(store, &cluster, self.step)));
            let actions = async { Ok(events::read(&client, &cluster).await?) };
            let mut outside =
                ClusterObservation::new(Arc::clone(&seen.cluster), seen.pools.clone());
            let (run, shortages, listing, actions, diagnoses, ()) = tokio::join!(
                self.within(1, journal::read(&client, &cluster)).boxed(),
                self.within(1, operators::shortages(&client, &cluster.control_plane)).boxed(),
                listing.boxed(),
                self.within(2, actions),
                self.add_inside(&client, &cluster, seen).boxed(),
                self.add_outside(&client, &cluster, &mut outside).boxed(),
            );
            seen.reports.run = run;
            seen.reports.gaps.extend(shortages.gap(Part::Workloads));
            if let Seen::Read(shortages) = shortages {
                seen.reports.shortages = shortages;
            }
            seen.secrets = outside.secrets;
            seen.served = outside.served;
            seen.remnants = outside.remnants;
            seen.address = outside.address;
            seen.reports.details = Some(Arc::new(Details { listing, diagnoses, actions }));
        })
    }

    /// Reads the parts that need the hosted API. Returns the diagnoses of the pools that wait.
    async fn add_inside(
        &self,
        client: &Client,
        cluster: &Cluster,
        seen: &mut ClusterObservation,
    ) -> BTreeMap<String, Diagnosis> {
        let known = seen.judge(SystemClock.now());
        let is_down = |problem: &ProblemStatus| {
            // If only the backups show a loss of data, the API may serve.
            matches!(problem.reason, Reason::EtcdDown | Reason::Unavailable)
                && problem.next_action != Some(crate::NextAction::ListBackups)
        };
        // Nobody should wait for time limits during an outage.
        let hosted = if seen.cluster.metadata.deletion_timestamp.is_some() {
            Seen::Failed("the cluster is being deleted".to_owned())
        } else if seen.is_starting(SystemClock.now()) {
            Seen::Failed(
                "this cluster is still being created, so its API was not tried; check again later"
                    .to_owned(),
            )
        } else if known.problems.iter().any(is_down) {
            Seen::Failed("not tried, because the API is already known to be down".to_owned())
        } else {
            hosted::connect(client, &cluster.id, self.access, self.step).await
        };
        if self.reads_user_view || matches!(hosted, Seen::Forbidden(_)) {
            seen.user_view = hosted.map(|_| Arc::default());
            if let Some(api) = hosted.get() {
                let view = user_view::read(api, expected_nodes(&seen.pools), self.step).boxed();
                seen.user_view = Seen::Read(Arc::new(view.await));
            }
        }
        let statuses = known.node_pools.into_iter();
        let waiting: Vec<_> =
            statuses.filter(|pool| !pool.is_settled()).map(|pool| pool.name).collect();
        if !waiting.is_empty() {
            seen.reports.pool_retries = self
                .within(1, events::retries(client, Some(&cluster.namespace), &[OF_POOLS]))
                .await;
        }
        let all = seen.pools.iter().map(|pool| &**pool);
        let waiting: Vec<_> = all.filter(|pool| waiting.contains(&pool.name_any())).collect();
        let diagnoses = pools::diagnoses(client, &hosted, &waiting, self.step * 2).boxed();
        let related =
            self.within(1, related::read(client, hosted.get(), &cluster.control_plane)).boxed();
        let found;
        let Some(api) = hosted.get() else {
            seen.operators = hosted.map(|_| Vec::new());
            seen.requests = hosted.map(|_| Vec::new());
            seen.webhooks = hosted.map(|_| Vec::new());
            (found, seen.reports.related) = tokio::join!(diagnoses, related);
            return found;
        };
        let reasons = hosted_reasons();
        (
            found,
            seen.reports.related,
            seen.operators,
            seen.requests,
            seen.webhooks,
            seen.reports.hosted_retries,
        ) = tokio::join!(
            diagnoses,
            related,
            self.within(2, inside::operators(api)),
            self.within(2, inside::requests(api)),
            self.within(2, inside::webhooks(api)),
            self.within(2, events::retries(api, None, &reasons)),
        );
        let failing = operands::namespaces(&seen.operators);
        seen.reports.operands = self.within(1, inside::operands(api, failing)).await;
        found
    }

    /// Reads the parts that need only the management cluster, or the published address.
    async fn add_outside(&self, client: &Client, cluster: &Cluster, seen: &mut ClusterObservation) {
        let namespace = &cluster.control_plane;
        if seen.cluster.metadata.deletion_timestamp.is_some() {
            let pools = seen
                .pools
                .iter()
                .map(|pool| json!({ "kind": "NodePool", "metadata": pool.metadata }));
            let pools: Vec<_> = pools.collect();
            let reading = remnants::read(client, &seen.cluster, namespace);
            seen.remnants = self.within(3, async { Ok([reading.await?, pools].concat()) }).await;
            return;
        }
        let certificates = async {
            let stored = self.within(1, secrets::stored(client, namespace)).await;
            let served = match stored.get() {
                Some(stored) => self.within(2, secrets::served(client, namespace, stored)).await,
                None => stored.map(|_| Vec::new()),
            };
            (stored.map(|stored| stored.certificates.clone()), served)
        };
        let address = async {
            if !self.tries_address {
                return Seen::NotAsked;
            }
            self.within(3, address::read(client, &seen.cluster, namespace, self.step / 2)).await
        };
        ((seen.secrets, seen.served), seen.address) = tokio::join!(certificates, address);
    }

    async fn within<T>(
        &self,
        steps: u32,
        reading: impl Future<Output = Result<T, Error>>,
    ) -> Seen<T> {
        let limit = self.step * steps;
        let late = |_| Err(format!("no answer within {limit:?}").into());
        Seen::of(timeout(limit, Box::pin(reading)).await.unwrap_or_else(late))
    }
}

/// Returns the recent listing of a cluster, without the backups of another cluster with the same name.
pub(crate) async fn backups(
    store: &BackupStore,
    cluster: &Cluster,
    limit: Duration,
) -> Result<Listing, String> {
    let listing =
        timeout(limit, store.recent_listing(&cluster.id, cluster.openshift_id.as_deref()))
            .await
            .map_err(|_| "the store does not answer")?;
    let mut listing = listing.map_err(|error| causes(&error))?;
    listing.backups.retain(|backup| backup.may_be_of(cluster.openshift_id.as_deref()));
    Ok(listing)
}
