//! Reads the journal of a cluster's restore, move or recovery.

use std::collections::BTreeMap;

use hcp_runbooks::internal::journal::JOURNAL_LEASE;
use k8s_openapi::api::coordination::v1::Lease;
use kube::api::ListParams;
use kube::{Api, Client};

use crate::readers::Error;
use crate::status::cluster::Cluster;
use crate::status::unfinished_run::UnfinishedRun;

pub(crate) async fn read(
    client: &Client,
    cluster: &Cluster,
) -> Result<Option<Box<UnfinishedRun>>, Error> {
    let leases = Api::namespaced(client.clone(), &cluster.control_plane);
    let lease = Box::pin(leases.get_opt(JOURNAL_LEASE)).await?;
    Ok(lease.and_then(|lease| UnfinishedRun::of(&lease, &cluster.id)).map(Box::new))
}

/// The Leases with the journals of all clusters, by their namespace.
pub(crate) struct Journals(BTreeMap<String, Lease>);

impl Journals {
    pub(crate) async fn list(client: &Client) -> kube::Result<Self> {
        let named = ListParams::default().fields(&format!("metadata.name={JOURNAL_LEASE}"));
        let leases = Api::<Lease>::all(client.clone()).list(&named).await?.into_iter();
        Ok(Self(leases.filter_map(|it| Some((it.metadata.namespace.clone()?, it))).collect()))
    }

    pub(crate) fn of(&self, cluster: &Cluster) -> Option<Box<UnfinishedRun>> {
        UnfinishedRun::of(self.0.get(&cluster.control_plane)?, &cluster.id).map(Box::new)
    }
}
