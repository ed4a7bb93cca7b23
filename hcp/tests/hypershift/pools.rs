//! A rollout by the controller of node pools, with machines of the real Cluster API.

use futures_util::future::LocalBoxFuture;
use hcp::nodepool::Handover;
use hcp::nodepool::kube::{ClusterApi, Controller, PROGRESSING};
use hcp_testkit::hypershift::{CONTROL_PLANE, condition};
use k8s_openapi::api::core::v1::Node;
use kube::api::{Api, ListParams};
use serde_json::json;

use crate::bed::{Bed, merge, until};
use crate::writer::Writer;

pub(crate) async fn roll(bed: &Bed) {
    let hosted = bed.management.hosted_client().await.unwrap();
    let machines = ClusterApi::new(bed.client(), hosted.clone(), CONTROL_PLANE);
    let controller = Controller::new(bed.client(), hosted, "clusters", "prod", machines);
    roll_with(bed, Box::pin(controller.run())).await;
}

/// Rolls `workers` to the configuration of a pool from an older operator, whose nodes use the mirror. The moves need such a pool.
pub(crate) async fn roll_with(bed: &Bed, controller: LocalBoxFuture<'_, ()>) {
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let pools = bed.roots("NodePool");
    let before = bed.cloud.log().len();
    let in_service = async || {
        let schedulable = ListParams::default().fields("spec.unschedulable=false");
        Api::<Node>::all(hosted.clone()).list(&schedulable).await.unwrap().items.len()
    };
    let nodes = in_service().await;
    let pool = Api::namespaced(bed.client(), "clusters").get("workers").await.unwrap();
    let Handover { to_controller: mut change, to_hypershift, .. } = Handover::of(&pool).unwrap();
    change["metadata"]["annotations"]["hypershift.openshift.io/canonical-data-plane-images"] =
        json!(null);
    merge(&pools, "workers", change).await;

    let rolled = until("the rollout", async || {
        assert!(in_service().await + 1 >= nodes, "two nodes are out of service");
        let pool = pools.get("workers").await.unwrap();
        bed.cloud.log().len() >= before + 4
            && condition(&pool, PROGRESSING)["message"].to_string().contains("finished")
    });
    tokio::select! {
        () = controller => unreachable!("a controller never ends"),
        () = rolled => {}
    }
    bed.management.wait_settled().await.unwrap();
    let log = bed.cloud.log().split_off(before);
    assert_eq!(
        (log.len(), log.iter().filter(|line| line.starts_with("started")).count()),
        (4, 2),
        "{log:?}"
    );
    assert_eq!(writer.lost_by(&hosted).await, [].into());

    // From now on, a changed hash would start an instance at once.
    merge(&pools, "workers", to_hypershift).await;
}
