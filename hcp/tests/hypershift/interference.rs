//! Journeys with `hcpctl` in which HyperShift has acted first: it repairs, blocks or deletes the cluster.

use hcp_testkit::hypershift::CONTROL_PLANE;
use kube::api::ListParams;
use tokio::time::timeout;

use crate::age_keys::{IDENTITY, RECIPIENT};
use crate::bed::{Bed, CHANGE_TIMEOUT, until};
use crate::ctl::Ctl;
use crate::disasters::{delete_cluster, replace_machines};
use crate::etcd::{assert_is_set_aside, has_recovery_job, volume_of, while_blocked};
use crate::writer::Writer;

/// `etcd repair` leaves the member to HyperShift's Job, and `serve` keeps the volume whose claim that Job deletes.
pub(crate) async fn hypershift_repairs(bed: &Bed, ctl: &Ctl) {
    let old = volume_of(bed, "etcd-2").await;
    let journey = async {
        until("a protected volume", async || has_event(bed, "EtcdVolumeRetained", &old).await)
            .await;
        let hosted = bed.management.hosted_client().await.unwrap();
        let writer = Writer::start(&[&hosted]).await;
        bed.management.etcd().corrupt_database("etcd-2").await.unwrap();
        until("HyperShift's Job", async || has_recovery_job(bed).await).await;

        let repair = ctl.ends("etcd repair clusters/prod --yes", 0);
        let progress = timeout(CHANGE_TIMEOUT, repair).await.unwrap().err;
        let is_waiting = |line: &&str| line.starts_with("trying again") && line.contains("own job");
        assert_eq!(progress.lines().filter(is_waiting).count(), 1);
        ctl.ends("etcd status clusters/prod", 0).await;
        assert_ne!(volume_of(bed, "etcd-2").await, old);
        assert_eq!(writer.lost_by(&hosted).await, [].into());
        until("a kept volume", async || has_event(bed, "EtcdVolumeSetAside", &old).await).await;
    };
    ctl.write("config.yaml", "listen: 127.0.0.1:0\netcd: {keep_volumes: true}");
    tokio::select! {
        _ = ctl.ends("serve --config config.yaml", 0) => panic!("serve has ended"),
        () = journey => {}
    }
    assert_is_set_aside(bed, &old).await;
    until("the end of HyperShift's Job", async || !has_recovery_job(bed).await).await;
}

pub(crate) async fn restore_blocked_cluster(bed: &Bed, ctl: &Ctl) {
    while_blocked(bed, async |cause| {
        ctl.ends("backup take clusters/prod", 0).await;
        assert!(ctl.ends("status clusters/prod", 1).await.out.contains(cause));
        assert!(ctl.ends("restore clusters/prod --dry-run", 0).await.out.contains(cause));
        assert_eq!(ctl.json("restore clusters/prod --yes").await["result"], "finished");
    })
    .await;
    bed.management.wait_settled().await.unwrap();
}

/// The first attempt is undone. The second waits for nodes that are gone, until the person follows its hint.
pub(crate) async fn recover_deleted(bed: &Bed, ctl: &Ctl) {
    ctl.write("recipients", RECIPIENT);
    ctl.write("identity", IDENTITY);
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let before_backup = writer.acknowledged();
    ctl.ends("backup take clusters/prod --whole --recipients-file recipients", 0).await;
    let recover = "recover clusters/prod --source-is-off --identity-file identity --yes";
    ctl.ends(recover, 1).await;
    delete_cluster(&bed.management, &bed.cloud).await;
    let instances = bed.cloud.log();

    ctl.interrupt_at(recover, "[4/").await;
    assert_eq!(ctl.json(&format!("{recover} --undo")).await["result"], "undone");
    let namespaces = bed.management.objects("", "v1", "Namespace");
    assert!(namespaces.get_opt(CONTROL_PLANE).await.unwrap().is_none());

    ctl.interrupt_at(recover, "--leave-silent-nodes").await;
    ctl.ends(&format!("{recover} --undo"), 1).await;
    let result = ctl.ends(&format!("{recover} --leave-silent-nodes"), 1).await.out;
    assert!(result.contains("No node has sent a heartbeat"));
    assert_eq!(bed.cloud.log(), instances);
    assert!(writer.lost_by(&hosted).await.is_disjoint(&before_backup));
    replace_machines(&bed.management, &bed.cloud, &result).await;
}

async fn has_event(bed: &Bed, reason: &str, volume: &str) -> bool {
    let chosen = ListParams::default().fields(&format!("reason={reason}"));
    let events = bed.management.objects("clusters", "v1", "Event").list(&chosen).await.unwrap();
    events.iter().any(|event| event.data["message"].to_string().contains(volume))
}
