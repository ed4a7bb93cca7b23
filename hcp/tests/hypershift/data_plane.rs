//! `hcpctl` scales all pools, dumps the inside of a cluster, and leaves Events.

use hcp_testkit::hypershift::CONTROL_PLANE;
use k8s_openapi::api::core::v1::Event;
use kube::ResourceExt as _;
use kube::api::{Api, ListParams};

use crate::bed::Bed;
use crate::ctl::Ctl;

/// The real Cluster API deletes and creates the machines.
pub(crate) async fn to_zero_and_back(bed: &Bed, ctl: &Ctl) {
    let machines = bed.management.objects(CONTROL_PLANE, "cluster.x-k8s.io/v1beta1", "Machine");
    let count = async || machines.list(&ListParams::default()).await.unwrap().items.len();
    let specs = async || -> Vec<_> {
        let pools = bed.roots("NodePool").list(&ListParams::default()).await.unwrap();
        pools.iter().map(|pool| (pool.name_any(), pool.data["spec"].clone())).collect()
    };
    let before = (count().await, specs().await);
    let scale = "pool scale --cluster clusters/prod --wait 5m --yes";
    ctl.ends(&format!("{scale} --to zero --drain-timeout 10s"), 0).await;
    assert_eq!(count().await, 0);
    ctl.ends(&format!("{scale} --to previous"), 0).await;
    assert_eq!((count().await, specs().await), before);
    has_events(bed, &["NodePoolScaled", "ScalingFinished"]).await;
}

/// The kubeconfig and the certificate are those that HyperShift has written.
pub(crate) async fn dump_inside(ctl: &Ctl) {
    ctl.ends("dump clusters/prod --hosted --access port-forward --directory inside", 0).await;
    let nodes = "inside/hostedcluster-prod/cluster-scoped-resources/core/nodes";
    assert!(ctl.directory().join(nodes).is_dir());
}

/// Checks that earlier commands have left Events with these reasons.
pub(crate) async fn has_events(bed: &Bed, reasons: &[&str]) {
    let events = Api::<Event>::namespaced(bed.client(), "clusters");
    let ours = events.list(&ListParams::default().fields("source=hcp")).await.unwrap();
    let found: Vec<_> = ours.iter().filter_map(|event| event.reason.as_deref()).collect();
    assert!(reasons.iter().all(|reason| found.contains(reason)), "{found:?}");
}
