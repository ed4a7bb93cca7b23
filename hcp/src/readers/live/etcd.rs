//! One look at the etcd of a cluster, for a status or a dump.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use hcp_etcd::Report;
use hcp_etcd::kube::HostedEtcd;

use super::{etcd_setup, monitor};
use crate::status::{EtcdSetup, Seen};

/// Probes the members, and then watches their syncs and elections for at most `limit`.
pub(crate) async fn probe(
    kube: &kube::Client,
    etcd: &HostedEtcd,
    members: &hcp_etcd::Client,
    limit: Duration,
) -> (Report, Seen<Arc<EtcdSetup>>) {
    let monitor = monitor::monitor(kube, etcd, |_| members.clone());
    let (mut report, setup) =
        tokio::join!(monitor.report().boxed(), etcd_setup::read(kube, etcd, members).boxed());
    members.measure_performance(&mut report.diagnosis, limit).boxed().await;
    (report, setup)
}
