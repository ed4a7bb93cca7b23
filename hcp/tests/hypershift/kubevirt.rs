//! Journeys of clusters on KubeVirt.

use hcp_testkit::hypershift::{CONTROL_PLANE, ManagementCluster};
use kube::api::PostParams;
use serde_json::{from_value, json};

use crate::bed::Bed;
use crate::ctl::Ctl;
use crate::on_premises::{self, Apis, RECOVER, back_up, kubeconfig, move_to};

/// The cluster moves, its new management cluster is killed, and the first one takes it back.
pub(crate) async fn move_and_recover(bed: &Bed, ctl: &Ctl) {
    let destination = bed.add_side().await;
    let machines = bed.cloud.log();
    assert_eq!(machines.iter().filter(|line| line.starts_with("imported")).count(), 1);
    on_premises::move_cluster(bed, ctl, &destination, async |_| {}).await;

    let apis = Apis::of(&destination, &bed.management).await;
    let (writer, saved, warnings) = back_up(ctl, &destination, &apis).await;
    assert!(!warnings.contains("warning"));
    drop(destination);
    assert_eq!(ctl.json(RECOVER).await["adopted"].as_array().unwrap().len(), 2);
    bed.management.wait_settled().await.unwrap();
    assert!(writer.lost_by(&apis.new).await.is_disjoint(&saved));
    assert_eq!(bed.cloud.log(), machines);
}

/// A user of the cluster has a volume. The plan and the status say that no backup has it.
pub(crate) async fn restore(bed: &Bed, ctl: &Ctl) {
    let claim = json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": { "name": "pvc-of-a-user" },
        "spec": { "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } },
    });
    let claims = bed.management.objects(CONTROL_PLANE, "v1", "PersistentVolumeClaim");
    claims.create(&PostParams::default(), &from_value(claim).unwrap()).await.unwrap();
    assert!(on_premises::restore(bed, ctl).await.err.contains("OADP"));
    assert!(ctl.ends("status clusters/prod", 1).await.out.contains("OADP"));
}

pub(crate) async fn refuse_move(ctl: &Ctl, destination: &ManagementCluster) {
    let error = ctl.ends(&format!("{} --dry-run", move_to(destination)), 1).await.err;
    assert!(error.contains("virtual machines on the source") && error.contains("OADP"));
}

/// Only the control plane comes back. The old namespace stays, because it has the user's volume.
pub(crate) async fn recover(bed: &Bed, ctl: &Ctl, destination: &ManagementCluster) {
    let apis = Apis::of(&bed.management, destination).await;
    let (writer, saved, warnings) = back_up(ctl, &bed.management, &apis).await;
    assert!(warnings.contains("OADP"));
    let machines = bed.cloud.log();
    let new = kubeconfig(destination);
    let printed = ctl.ends(&format!("{RECOVER} --kubeconfig {new}"), 0).await;
    assert!(
        printed.err.contains("base domain apps.lab.test") && printed.out.contains("stays paused")
    );

    let clean_up = format!("clean-up clusters/prod --to-kubeconfig {new} --yes");
    let error = ctl.ends(&clean_up, 1).await.err;
    assert!(error.contains("pvc-of-a-user") && error.contains("deleted with their namespace"));
    assert!(writer.lost_by(&apis.new).await.is_disjoint(&saved));
    assert_eq!(bed.cloud.log(), machines);
}
