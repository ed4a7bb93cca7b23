//! Reads the state of etcd's certificates.

use futures_util::future::try_join_all;
use hcp_etcd::kube::{HostedEtcd, KubeError};
use kube::ResourceExt as _;

use super::connection::Connection;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::etcd::{CERTIFICATES, Certificates};

pub(super) async fn view(connection: Connection<'_>) -> Result<Certificates, Fault> {
    let secrets = connection.in_plane("v1", "Secret");
    let found = try_join_all(CERTIFICATES.map(|name| secrets.get(name))).await?;
    let times: Option<Vec<_>> =
        found.into_iter().map(|secret| Some(secret?.creation_timestamp()?.0)).collect();
    let etcd = HostedEtcd::of_cluster(
        connection.client,
        connection.namespace,
        &connection.shared.location.target.name,
    )
    .await;
    Ok(Certificates {
        have_lost_signer: matches!(etcd, Err(KubeError::SignerReplaced { .. })),
        created: times.into_iter().flatten().max(),
    })
}
