//! The journeys of the other modules, as a person does them with `hcpctl`. The store is a directory.

use std::process::Command;

use futures_util::FutureExt as _;
use hcp_testkit::EtcdAssets;
use hcp_testkit::hypershift::CONTROL_PLANE;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, PostParams};
use serde_json::{from_value, json};

use crate::age_keys::{IDENTITY, RECIPIENT};
use crate::bed::{Bed, HYPERSHIFT, merge, until};
use crate::ctl::Ctl;
use crate::etcd::{end_of_installation, has_recovery_job};
use crate::moves::assert_rolled_is_only_on;
use crate::pools::roll_with;
use crate::writer::Writer;

pub(crate) async fn look(bed: &Bed, ctl: &Ctl) {
    let labels = json!({ "metadata": { "labels": { "tier": "gold" } } });
    merge(&bed.roots("HostedCluster"), "prod", labels).await;
    end_of_installation(bed).await;
    assert_eq!(ctl.json("backup take -l tier=gold").await[0]["cluster"], "clusters/prod");
    assert!(ctl.ends("doctor", 0).await.out.contains("3 of 3 members answer"));
    assert_eq!(ctl.json("etcd status prod -n clusters").await["diagnosis"]["cluster"], "healthy");
    assert!(ctl.ends("status clusters/prod", 0).await.out.contains("healthy, 1 may fail"));
    assert_eq!(ctl.json("dump clusters/prod").await["problems"], 0);
    for (line, code) in
        [("status -A", 0), ("status -n typo", 3), ("status -l tier=typo", 3), ("doctor -n typo", 1)]
    {
        ctl.ends(line, code).await;
    }
    let error = ctl.ends("etcd status clusters/typo", 3).await.err;
    assert!(error.contains("check the name") && !error.contains("Status {"), "{error}");
}

pub(crate) async fn pause(bed: &Bed, ctl: &Ctl) {
    let planes = bed.management.objects(CONTROL_PLANE, HYPERSHIFT, "HostedControlPlane");
    let is_paused =
        async || planes.get("prod").await.unwrap().data["spec"]["pausedUntil"] == "true";
    for (line, code, expected) in [
        ("pause -l tier=gold", 2, false),
        ("pause -l tier=gold --dry-run", 0, false),
        ("pause -l tier=gold --yes", 0, true),
        ("unpause clusters/prod --owner other --dry-run", 1, true),
        ("unpause clusters/prod --owner other --yes", 1, true),
        ("unpause clusters/prod --yes", 0, false),
    ] {
        ctl.ends(line, code).await;
        assert_eq!(is_paused().await, expected, "{line}");
    }
}

pub(crate) async fn read_backups(bed: &Bed, ctl: &Ctl) {
    let older = ctl.ends("backup take clusters/prod", 0).await.out;
    let maps = Api::namespaced(bed.management.hosted_client().await.unwrap(), "default");
    let map: ConfigMap =
        from_value(json!({ "metadata": { "name": "new" }, "data": { "a": "b" } })).unwrap();
    maps.create(&PostParams::default(), &map).await.unwrap();
    let newer = ctl.json("backup take clusters/prod --compression").await;

    assert_eq!(
        ctl.json("backup get clusters/prod configmap/new -n default").await["data"]["a"],
        "b"
    );
    let diff = format!("backup diff clusters/prod configmap -n default --from {}", id_in(&older));
    assert_eq!(ctl.json(&diff).await.as_array().unwrap().len(), 1);
    let etcd = EtcdAssets::find().unwrap().etcd;
    let drill =
        format!("backup drill clusters/prod --programs {}", etcd.parent().unwrap().display());
    assert_eq!(ctl.json(&drill).await["keys"].as_u64().unwrap(), newer["keys"]);
}

/// HyperShift's Job exists during this restore, and the person presses Ctrl-C on the way.
pub(crate) async fn restore(bed: &Bed, ctl: &Ctl) {
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let before_backup = writer.acknowledged();
    assert!(ctl.ends("backup take clusters/prod", 0).await.out.contains("--saved-key"));
    writer.wait_for_more().await;
    for member in ["etcd-0", "etcd-1", "etcd-2"] {
        bed.management.etcd().corrupt_database(member).await.unwrap();
    }
    until("HyperShift's Job", async || has_recovery_job(bed).await).await;
    let before_restore = writer.acknowledged();
    assert!(ctl.ends("status", 1).await.out.contains("etcd-down"));

    let restore = "restore clusters/prod --yes";
    assert!(ctl.interrupt_at(restore, "[4/").await.err.contains("repeat the original command"));
    let status = ctl.ends("status clusters/prod", 1).await.out;
    assert!(
        status.contains("critical (unavailable)")
            && status.contains("--undo")
            && !status.contains("(node-pool)")
    );
    assert!(ctl.ends("unpause clusters/prod --dry-run", 1).await.err.contains("has not finished"));
    assert_eq!(ctl.json("restore clusters/prod --dry-run").await["is_continued"], true);
    // A Job starts again after its end. A second restore would lose the writes between the two.
    for _ in 0..2 {
        assert_eq!(ctl.json(&format!("{restore} --once job-1")).await["result"], "finished");
        writer.wait_for_more().await;
    }
    let lost = writer.lost_by(&hosted).await;
    assert!(!lost.is_empty() && lost.is_subset(&(&before_restore - &before_backup)), "{lost:?}");
    until("the end of HyperShift's Job", async || !has_recovery_job(bed).await).await;
    bed.management.wait_settled().await.unwrap();
}

pub(crate) async fn repair(bed: &Bed, ctl: &Ctl) {
    bed.management.set_etcd_recovery(false).await.unwrap();
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    bed.management.etcd().corrupt_database("etcd-1").await.unwrap();
    ctl.ends("etcd status clusters/prod", 1).await;
    ctl.json("etcd repair clusters/prod --replace-after 20s --yes").await;
    ctl.ends("etcd status clusters/prod", 0).await;
    assert_eq!(writer.lost_by(&hosted).await, [].into());
}

pub(crate) async fn salvage(bed: &Bed, ctl: &Ctl) {
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let after_backup = writer.acknowledged();
    writer.wait_for_more().await;
    for member in ["etcd-1", "etcd-2"] {
        bed.management.etcd().corrupt_database(member).await.unwrap();
    }
    assert!(ctl.ends("status", 1).await.out.contains("hcpctl backup salvage clusters/prod"));
    let saved = ctl.ends("backup salvage clusters/prod --member etcd-0 --yes", 0).await.out;
    ctl.ends(&format!("restore clusters/prod --backup {} --yes", id_in(&saved)), 0).await;
    assert!(writer.lost_by(&hosted).await.is_disjoint(&after_backup));
    bed.management.wait_settled().await.unwrap();
}

/// As with a private cluster, only the name of the internal Service leads to the hosted API.
pub(crate) async fn serve_rolls(bed: &Bed, ctl: &Ctl) {
    let labels = json!({ "metadata": { "labels": { "tier": "gold" } } });
    merge(&bed.roots("HostedCluster"), "prod", labels).await;
    let address = bed.management.api_address();
    ctl.write(
        "hosts",
        &format!("127.0.0.1 localhost\n{address} kube-apiserver.{CONTROL_PLANE}.svc\n"),
    );
    // A bed has a mount namespace of its own.
    let mut mount = Command::new("mount");
    assert!(
        mount
            .arg("--bind")
            .arg(ctl.directory().join("hosts"))
            .arg("/etc/hosts")
            .status()
            .unwrap()
            .success()
    );

    ctl.write(
        "config.yaml",
        "listen: 127.0.0.1:0\nnode_pools: [{selector: {matchLabels: {tier: gold}}}]",
    );
    roll_with(bed, ctl.ends("serve --config config.yaml", 0).map(drop).boxed_local()).await;
    assert_eq!(ctl.json("pool status clusters/workers").await["unchecked"], json!([]));
}

pub(crate) async fn roll(bed: &Bed, ctl: &Ctl) {
    serve_rolls(bed, ctl).await;
    // The snapshots lack the key of the Secrets, and a MachineSet has created the machines.
    let status = ctl.ends("status clusters/prod", 1).await.out;
    let counts = ["backup-incomplete", "MachineDeleted", "MachinesCreated"]
        .map(|word| status.matches(word).count());
    assert_eq!(counts, [1, 2, 0]);
}

/// A move is undone late, and then made. The destination is lost, and the cluster comes back from a whole backup.
pub(crate) async fn move_and_recover(bed: &Bed, ctl: &Ctl) {
    let destination = bed.add_side().await;
    let kubeconfig = destination.env().kubeconfig().display().to_string();
    let old = bed.management.hosted_client().await.unwrap();
    let new = bed.management.hosted_client_at(&destination).await.unwrap();
    let writer = Writer::start(&[&old, &new]).await;
    let instances = bed.cloud.log();

    let moving =
        format!("move clusters/prod --to-kubeconfig {kubeconfig} --without-whole-backup --yes");
    ctl.interrupt_at(&moving, "[12/").await;
    writer.wait_for_more().await;
    assert_eq!(ctl.json(&format!("{moving} --undo")).await["result"], "undone");
    assert_rolled_is_only_on(&bed.management, &destination).await;
    ctl.ends(&moving, 0).await;
    assert_rolled_is_only_on(&destination, &bed.management).await;

    ctl.write("recipients", RECIPIENT);
    ctl.write("identity", IDENTITY);
    let before_backup = writer.acknowledged();
    ctl.ends(&format!("backup take clusters/prod --whole --recipients-file recipients --kubeconfig {kubeconfig}"), 0).await;
    drop(destination);
    let recovered =
        ctl.json("recover clusters/prod --source-is-off --identity-file identity --yes").await;
    assert_eq!(recovered["adopted"].as_array().unwrap().len(), 3);
    bed.management.wait_settled().await.unwrap();
    assert!(writer.lost_by(&old).await.is_disjoint(&before_backup));
    assert_eq!(bed.cloud.log(), instances);
}

/// Returns the id in the printed row of a backup.
fn id_in(row: &str) -> &str {
    row.split(' ').next().unwrap()
}
