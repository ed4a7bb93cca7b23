//! Tells the store where the data of a restored, recovered or moved cluster come from.

use hcp_etcd::internal::data_path::FinishedRestore;

use super::connection::Connections;
use crate::causes::causes;
use crate::runbooks::data::location::Side;

/// Returns a note for the result if the store does not get the record. `side` has the restored etcd.
pub(crate) async fn write(
    connections: &Connections,
    side: Side,
    restore: FinishedRestore<'_>,
) -> Option<String> {
    #[cfg(feature = "fake")]
    if connections.process.world.is_some() {
        return None;
    }
    let etcd = Box::pin(connections.to(side, "").hosted_etcd()).await;
    let etcd = etcd.map_err(|fault| causes(&fault.describe(&connections.location)));
    restore
        .record(&connections.store, etcd.as_ref().map(hcp_etcd::kube::HostedEtcd::topology))
        .await
}
