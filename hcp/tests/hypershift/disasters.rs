//! The worst days of a site without S3: two members are lost, then the management cluster, then the cluster is deleted.

use hcp::etcd::backup::BackupStore;
use hcp::runbooks::{
    RecoverChoices, Recovered, RestoreChoices, Salvage, SourceIsOff, back_up_cluster,
};
use hcp_testkit::hypershift::{CONTROL_PLANE, Cloud, ManagementCluster};
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, DeleteParams, PostParams};
use serde_json::{from_value, json};

use crate::bed::{HYPERSHIFT, PROD, until};
use crate::requests::RequestExt as _;
use crate::writer::Writer;

pub(crate) async fn restore_from_survivor(management: &ManagementCluster, store: &BackupStore) {
    let client = management.env().client();
    back_up_cluster(&client, PROD, store).await.unwrap();
    let hosted = management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let after_backup = writer.acknowledged();
    writer.wait_for_more().await;
    for member in ["etcd-1", "etcd-2"] {
        management.etcd().corrupt_database(member).await.unwrap();
    }
    management.etcd().fail_starts("etcd-0", true).await.unwrap();
    management.etcd().kill("etcd-0").await.unwrap();
    let salvage = Salvage::plan(&client, PROD, store).await.unwrap();
    eprintln!("{salvage}");
    let backup = salvage.save(&salvage.survivors().newest_member().unwrap().name).await.unwrap();
    let choices = RestoreChoices::default().with_backup(backup.id());
    let plan = hcp::restore(&client, PROD, store).choices(choices).ready().await.unwrap();
    eprintln!("{plan}");
    management.etcd().fail_starts("etcd-0", false).await.unwrap();
    plan.run(|progress| eprintln!("{progress}")).await.unwrap();
    assert!(!after_backup.is_empty() && writer.lost_by(&hosted).await.is_disjoint(&after_backup));
    management.wait_settled().await.unwrap();
}

/// Writes a Secret, and takes a whole backup. Returns the Secrets as the old kubeconfig will find them on the destination.
pub(crate) async fn back_up(
    source: &ManagementCluster,
    destination: &ManagementCluster,
    keyless: &BackupStore,
) -> Api<Secret> {
    let secret: Secret = from_value(
        json!({ "metadata": { "name": "old" }, "stringData": { "word": "open sesame" } }),
    )
    .unwrap();
    Api::namespaced(source.hosted_client().await.unwrap(), "default")
        .create(&PostParams::default(), &secret)
        .await
        .unwrap();
    let backup = back_up_cluster(&source.env().client(), PROD, keyless).await.unwrap();
    assert_eq!((backup.encryption_keys.len(), backup.unsaved_keys.len()), (1, 0), "{backup}");
    Api::namespaced(source.hosted_client_at(destination).await.unwrap(), "default")
}

pub(crate) async fn recover(
    destination: &ManagementCluster,
    cloud: &Cloud,
    store: &BackupStore,
    secrets: &Api<Secret>,
) {
    let instances = cloud.log();
    let recovered = run_recovery(destination, store, RecoverChoices::default()).await;
    eprintln!("{recovered}");
    assert_eq!((recovered.adopted.len(), recovered.silent.len()), (3, 0));
    destination.wait_settled().await.unwrap();
    assert_eq!(secrets.get("old").await.unwrap().data.unwrap()["word"].0, b"open sesame");
    assert_eq!(cloud.log(), instances);
}

/// The deletion ends all instances. The commands in the result must give the pools new ones.
pub(crate) async fn recover_deleted(
    management: &ManagementCluster,
    cloud: &Cloud,
    store: &BackupStore,
    secrets: &Api<Secret>,
) {
    delete_cluster(management, cloud).await;
    let choices = RecoverChoices::default().with_leave_silent_nodes(true);
    let recovered = run_recovery(management, store, choices).await;
    eprintln!("{recovered}");
    assert_eq!((recovered.silent.len(), cloud.log().len()), (3, 6));
    assert_eq!(secrets.get("old").await.unwrap().data.unwrap()["word"].0, b"open sesame");
    replace_machines(management, cloud, &recovered.to_string()).await;
}

/// Deletes the `HostedCluster`, and waits until it and its three instances are gone.
pub(crate) async fn delete_cluster(management: &ManagementCluster, cloud: &Cloud) {
    let clusters = management.objects("clusters", HYPERSHIFT, "HostedCluster");
    clusters.delete("prod", &DeleteParams::default()).await.unwrap();
    let planes = management.objects(CONTROL_PLANE, HYPERSHIFT, "HostedControlPlane");
    until("the end of the instances", async || cloud.log().len() == 6).await;
    until("the end of the cluster", async || {
        // The played AWS cannot delete the security group, for which this finalizer waits.
        if planes.get("prod").await.is_ok_and(|plane| plane.metadata.deletion_timestamp.is_some()) {
            let patch = kube::api::Patch::Merge(json!({ "metadata": { "finalizers": null } }));
            match planes.patch("prod", &kube::api::PatchParams::default(), &patch).await {
                // The deletion has finished since the read.
                Err(kube::Error::Api(status)) if status.code == 404 => {}
                patched => drop(patched.unwrap()),
            }
        }
        clusters.get_opt("prod").await.unwrap().is_none()
    })
    .await;
}

/// Types the commands in the result of a recovery, and waits for three new instances.
pub(crate) async fn replace_machines(management: &ManagementCluster, cloud: &Cloud, result: &str) {
    let ctl = crate::ctl::Ctl::new(management.env().kubeconfig());
    for (_, command) in result.lines().filter_map(|line| line.split_once("hcpctl ")) {
        ctl.ends(&format!("{command} --yes"), command.contains("adopt-machine").into()).await;
    }
    until("new instances", async || cloud.log().len() >= 9).await;
    management.wait_settled().await.unwrap();
}

async fn run_recovery(
    destination: &ManagementCluster,
    store: &BackupStore,
    choices: RecoverChoices,
) -> Recovered {
    let request = hcp::recover(&destination.env().client(), PROD, store, SourceIsOff);
    let plan = request.choices(choices).ready().await.unwrap();
    eprintln!("{plan}");
    plan.run(|progress| eprintln!("{progress}")).await.unwrap().recovered.unwrap()
}
