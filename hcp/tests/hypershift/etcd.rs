//! Repairs, backups and restores, and the dump of a healthy cluster.

use std::time::Duration;

use hcp::dump::Dump;
use hcp::etcd::backup::Backup;
use hcp::etcd::kube::{Access, HostedEtcd, Repairer, VolumeKeeper};
use hcp::etcd::recovery::{Depth, RecoveryPolicy};
use hcp::runbooks::RunOptions;
use hcp_testkit::hypershift::{CONTROL_PLANE, condition};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams};
use serde_json::json;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::bed::{Bed, CHANGE_TIMEOUT, HYPERSHIFT, PROD, merge, until};
use crate::requests::RequestExt as _;
use crate::writer::Writer;

pub(crate) async fn end_of_installation(bed: &Bed) {
    let clusters = bed.roots("HostedCluster");
    until("the end of the installation", async || {
        let cluster = clusters.get("prod").await.unwrap();
        ["Degraded", "Progressing"]
            .iter()
            .all(|kind| condition(&cluster, kind)["status"] == "False")
    })
    .await;
    // The warnings of the installation would expire after an hour.
    for namespace in ["clusters", CONTROL_PLANE, "hypershift"] {
        let events = bed.management.objects(namespace, "v1", "Event");
        events
            .delete_collection(
                &DeleteParams::default(),
                &ListParams::default().fields("type=Warning"),
            )
            .await
            .unwrap();
    }
}

pub(crate) async fn dump_has_no_problem(bed: &Bed) {
    end_of_installation(bed).await;
    let directory = bed.management.env().dir().join("dump");
    let report = Dump::new(bed.client(), PROD).write_to(&directory).await.unwrap();
    assert_eq!(report.problems, 0, "{report}");
}

pub(crate) async fn hypershift_repairs(bed: &Bed) {
    let etcd = found(bed).await;
    let direct =
        etcd.clone().with_access(Access::Direct).client().unwrap().observe(Depth::Status).await;
    assert!(direct.members.iter().all(|member| member.status.is_err()), "a pod can be reached");
    assert_eq!(etcd.repairer().await.unwrap(), Repairer::HyperShift);
    let keeper = VolumeKeeper::new(bed.client());
    keeper.reconcile().await.unwrap();
    // With this policy, hcp waits half an hour.
    let old = damage_and_wait(bed, "etcd-2", None).await;
    keeper.reconcile().await.unwrap();
    assert_is_set_aside(bed, &old).await;
    keeper.withdraw().await.unwrap();
    until("the end of HyperShift's Job", async || !has_recovery_job(bed).await).await;
}

pub(crate) async fn hcp_repairs(bed: &Bed) {
    bed.management.set_etcd_recovery(false).await.unwrap();
    assert_eq!(found(bed).await.repairer().await.unwrap(), Repairer::Hcp);
    let mut policy = RecoveryPolicy::default();
    policy.replace_after = Duration::from_secs(20);
    let old = damage_and_wait(bed, "etcd-1", Some(policy)).await;
    assert!(!has_recovery_job(bed).await);
    assert_is_set_aside(bed, &old).await;
}

/// HyperShift's Job exists during this restore, and the configuration of a pool is missing.
pub(crate) async fn restore_corrupt_members(bed: &Bed) {
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let before_backup = writer.acknowledged();
    let backup = back_up(bed).await;
    assert_eq!(bed.store.drill(&backup).await.unwrap().keys, backup.keys);
    writer.wait_for_more().await;

    let maps = bed.management.objects("clusters", "v1", "ConfigMap");
    let mut config = maps.get("kargs").await.unwrap();
    maps.delete("kargs", &DeleteParams::default()).await.unwrap();
    let pools = bed.roots("NodePool");
    until("a broken pool", async || {
        condition(&pools.get("workers").await.unwrap(), "ValidMachineConfig")["status"] == "False"
    })
    .await;
    let instances = bed.cloud.log();
    for member in ["etcd-0", "etcd-1", "etcd-2"] {
        bed.management.etcd().corrupt_database(member).await.unwrap();
    }
    until("HyperShift's Job", async || has_recovery_job(bed).await).await;
    let before_restore = writer.acknowledged();

    restore(bed, "ConfigMap \"kargs\" not found").await;
    let lost = writer.lost_by(&hosted).await;
    assert!(!lost.is_empty() && lost.is_subset(&(&before_restore - &before_backup)), "{lost:?}");
    config.metadata.resource_version = None;
    maps.create(&PostParams::default(), &config).await.unwrap();
    until("the end of HyperShift's Job", async || !has_recovery_job(bed).await).await;
    bed.management.wait_settled().await.unwrap();
    assert_eq!(bed.cloud.log(), instances);
}

pub(crate) async fn restore_blocked_cluster(bed: &Bed) {
    while_blocked(bed, async |cause| {
        back_up(bed).await;
        restore(bed, cause).await;
    })
    .await;
}

/// First the release cannot be read, then an upgrade is blocked. Each time, the closure gets a word of HyperShift's message.
pub(crate) async fn while_blocked(bed: &Bed, back_up_and_restore: impl AsyncFn(&str)) {
    let hosted = bed.management.hosted_client().await.unwrap();
    let clusters = bed.roots("HostedCluster");
    let planes = bed.management.objects(CONTROL_PLANE, HYPERSHIFT, "HostedControlPlane");
    let mut conditions = planes.get("prod").await.unwrap().data["status"]["conditions"].take();
    let upgradeable = conditions
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .find(|found| found["type"] == "ClusterVersionUpgradeable");
    upgradeable.unwrap()["status"] = "False".into();
    let status = Patch::Merge(json!({ "status": { "conditions": conditions } }));
    planes.patch_status("prod", &PatchParams::default(), &status).await.unwrap();
    let release = |version| json!({ "spec": { "release": { "image": format!("registry.lab.test/ocp/release:{version}-x86_64") } } });

    for (version, cause) in [("4.21.99", "manifest"), ("4.22.1", "Upgradeable")] {
        merge(&clusters, "prod", release(version)).await;
        until("a blocked cluster", async || {
            condition(&clusters.get("prod").await.unwrap(), "Progressing")["message"]
                .to_string()
                .contains(cause)
        })
        .await;
        let writer = Writer::start(&[&hosted]).await;
        let before_backup = writer.acknowledged();
        back_up_and_restore(cause).await;
        assert!(writer.lost_by(&hosted).await.is_disjoint(&before_backup));
        assert!(planes.get("prod").await.unwrap().data["spec"]["pausedUntil"].is_null());
    }
    merge(&clusters, "prod", release("4.21.5")).await;
}

/// Restores the newest backup. The plan must name the hindrance, and no pod of HyperShift's Job may run while the data change.
async fn restore(bed: &Bed, hindrance: &str) {
    let options = RunOptions::default().with_store_ca(bed.ca());
    let plan =
        hcp::restore(&bed.client(), PROD, &bed.store).options(options).ready().await.unwrap();
    eprintln!("{plan}");
    assert!(plan.to_string().contains(hindrance));
    let mut list = bed.management.env().kubectl();
    list.args(["get", "pods", "-A", "-oname", "-ljob-name=etcd-recovery"]);
    list.arg("--field-selector=status.phase!=Failed,status.phase!=Succeeded");
    let run = plan.run(move |progress| {
        eprintln!("{progress}");
        if (2..=7).contains(&progress.number) && progress.missing.is_none() {
            let pods = list.output().unwrap();
            assert!(pods.status.success() && pods.stdout.is_empty(), "{pods:?}");
        }
    });
    run.await.unwrap();
}

/// Corrupts a member, and runs an executor until etcd is healthy again. Returns the name of the member's old volume.
async fn damage_and_wait(bed: &Bed, member: &str, policy: Option<RecoveryPolicy>) -> String {
    let old = volume_of(bed, member).await;
    let mut executor = found(bed).await.executor(bed.management.env().dir()).unwrap();
    if let Some(policy) = policy {
        executor = executor.with_policy(policy);
    }
    let never = CancellationToken::new();
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    assert!(executor.run(&never, |_| {}).await.unwrap().is_healthy());
    bed.management.etcd().corrupt_database(member).await.unwrap();
    let outcome = timeout(CHANGE_TIMEOUT, executor.run(&never, |_| {})).await.unwrap().unwrap();
    assert!(outcome.is_healthy(), "{outcome}");
    assert_eq!(writer.lost_by(&hosted).await, [].into());
    assert_ne!(volume_of(bed, member).await, old);
    old
}

pub(crate) async fn volume_of(bed: &Bed, member: &str) -> String {
    let claims = bed.management.objects(CONTROL_PLANE, "v1", "PersistentVolumeClaim");
    let claim = claims.get(&format!("data-{member}")).await.unwrap();
    claim.data["spec"]["volumeName"].as_str().unwrap().to_owned()
}

pub(crate) async fn assert_is_set_aside(bed: &Bed, volume: &str) {
    let executor = found(bed).await.executor(bed.management.env().dir()).unwrap();
    assert!(executor.set_aside().await.unwrap().iter().any(|data| data.data_id == volume));
    let volume = bed.management.objects("", "v1", "PersistentVolume").get(volume).await.unwrap();
    let directory = std::path::Path::new(volume.data["spec"]["hostPath"]["path"].as_str().unwrap());
    assert!(directory.join("data/member/wal").is_dir());
}

async fn found(bed: &Bed) -> HostedEtcd {
    HostedEtcd::of_namespace(&bed.client(), CONTROL_PLANE).await.unwrap()
}

async fn back_up(bed: &Bed) -> Backup {
    bed.store.take(PROD, &found(bed).await.client().unwrap()).await.unwrap()
}

pub(crate) async fn has_recovery_job(bed: &Bed) -> bool {
    let jobs = bed.management.objects(CONTROL_PLANE, "batch/v1", "Job");
    jobs.get_opt("etcd-recovery").await.unwrap().is_some()
}
