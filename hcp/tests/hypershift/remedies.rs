//! A person follows the printed remedies literally, and only partly.

use std::time::Duration;

use hcp_testkit::hypershift::{CONTROL_PLANE, release_image};
use k8s_openapi::api::core::v1::Node;
use kube::api::{Api, DeleteParams};
use serde_json::json;
use tokio::time::sleep;

use crate::bed::{Bed, merge, until};
use crate::ctl::Ctl;
use crate::writer::Writer;

pub(crate) async fn half_of_the_kubelets(bed: &Bed, ctl: &Ctl) {
    ctl.ends("backup take clusters/prod", 0).await;
    let before = bed.cloud.log().len();
    merge(&bed.roots("NodePool"), "workers", json!({ "spec": { "replicas": 10 } })).await;
    until("eight new instances", async || bed.cloud.log().len() == before + 8).await;
    bed.management.wait_settled().await.unwrap();
    let instances = bed.cloud.log();
    let newer: Vec<_> =
        instances[before..].iter().map(|line| line.trim_start_matches("started ")).collect();
    for member in ["etcd-1", "etcd-2"] {
        bed.management.etcd().corrupt_database(member).await.unwrap();
    }

    let result = ctl.ends("restore clusters/prod --yes", 0).await.out;
    let _controllers = bed.management.start_hosted_controllers().await.unwrap();
    assert!(newer.iter().all(|node| result.contains(node)), "{result}");
    let release = printed_remedy(&result);
    assert!(ctl.ends("status --no-etcd", 1).await.out.contains("remedy release-machines"));
    assert!(ctl.ends("pool status clusters/workers", 1).await.out.contains("a restore keeps"));
    let upgrade =
        format!("upgrade check clusters/prod --to 4.22.1={}", release_image("4.22.1").unwrap());
    assert!(ctl.ends(&upgrade, 1).await.out.contains("release-machines"));

    restart_kubelets(bed, &newer[..4]).await;
    let left = ctl.ends(&release, 1).await.out;
    assert!(newer.iter().filter(|node| left.contains(**node)).eq(&newer[4..]), "{left}");
    // A health check acts only while at most two machines are unhealthy.
    restart_kubelets(bed, &newer[4..6]).await;
    sleep(Duration::from_secs(10 * 60)).await;
    assert_eq!(bed.cloud.log(), instances);

    restart_kubelets(bed, &newer[6..]).await;
    ctl.ends(&release, 0).await;
    bed.management.wait_settled().await.unwrap();
    assert_eq!(bed.cloud.log(), instances);
}

pub(crate) async fn lost_signer(bed: &Bed, ctl: &Ctl) {
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let maps = bed.management.objects(CONTROL_PLANE, "v1", "ConfigMap");
    let old = maps.get("etcd-ca").await.unwrap().data;
    bed.management
        .objects(CONTROL_PLANE, "v1", "Secret")
        .delete("etcd-signer", &DeleteParams::default())
        .await
        .unwrap();
    until("a new CA", async || maps.get("etcd-ca").await.unwrap().data != old).await;

    let refusal = ctl.ends("restore clusters/prod --yes", 1).await.err;
    assert!(
        ctl.ends("backup take clusters/prod", 3).await.err.contains("etcd-signer was replaced")
    );
    ctl.ends(&printed_remedy(&refusal), 0).await;
    ctl.ends(&printed_remedy(&refusal), 1).await;
    writer.wait_for_more().await;
    assert!(writer.lost_by(&hosted).await.is_empty());
}

fn printed_remedy(text: &str) -> String {
    format!("{} --yes", text.lines().find_map(|line| line.trim().strip_prefix("hcpctl ")).unwrap())
}

async fn restart_kubelets(bed: &Bed, names: &[&str]) {
    let nodes = Api::<Node>::all(bed.management.hosted_client().await.unwrap());
    for name in names {
        bed.cloud.restart_kubelet(name);
        until(name, async || nodes.get(name).await.is_ok()).await;
    }
}
