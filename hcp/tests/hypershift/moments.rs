//! `serve` records a cluster. It goes back to a time, and then survives the loss of its management cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::FutureExt as _;
use hcp::etcd::{Clock as _, SystemClock};
use hcp_testkit::hypershift::ManagementCluster;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, DeleteParams, PostParams};
use serde_json::{from_value, json};
use tokio::time::sleep;

use crate::age_keys::{IDENTITY, RECIPIENT};
use crate::bed::until;
use crate::ctl::Ctl;
use crate::writer::Writer;

const STORE: &str = "--config config.yaml --identity-file identity";

pub(crate) async fn go_back_and_recover(
    source: ManagementCluster,
    destination: &ManagementCluster,
) {
    let ctl = Ctl::new(source.env().kubeconfig());
    let config = json!({
        "listen": "127.0.0.1:0", "store": { "url": "store", "compression": true, "recipients": [RECIPIENT] },
        "backups": [{ "selector": {}, "schedule": "every 8000h", "whole": true, "continuous": "24h" }],
    });
    ctl.write("config.yaml", &config.to_string());
    ctl.write("identity", IDENTITY);
    let (old, new) = (
        source.hosted_client().await.unwrap(),
        source.hosted_client_at(destination).await.unwrap(),
    );
    let writer = Writer::start(&[&old, &new]).await;
    let story = async {
        let undone = go_back(&ctl, &Api::namespaced(old.clone(), "default"), &writer).await;
        has_spans(&ctl, 2).await;
        writer.wait_for_more().await;
        let older = &writer.acknowledged() - &undone;
        sleep(Duration::from_secs(10)).await;
        older
    };
    let older = tokio::select! {
        _ = ctl.ends("serve --config config.yaml", 0).boxed_local() => unreachable!("it serves for ever"),
        older = story.boxed_local() => older,
    };
    drop(source);

    let kubeconfig = destination.env().kubeconfig().display();
    ctl.ends(&format!("recover clusters/prod --at latest --source-is-off --yes {STORE} --kubeconfig {kubeconfig}"), 0).await;
    assert!(writer.lost_by(&new).await.is_disjoint(&older));
}

/// Returns the writes that the restore may have taken away.
async fn go_back(ctl: &Ctl, maps: &Api<ConfigMap>, writer: &Writer) -> BTreeSet<String> {
    has_spans(ctl, 1).await;
    let map = from_value(json!({ "metadata": { "name": "precious" }, "data": { "a": "b" } }));
    maps.create(&PostParams::default(), &map.unwrap()).await.unwrap();
    let before = writer.acknowledged();
    writer.wait_for_more().await;
    let time = SystemClock.now();
    maps.delete("precious", &DeleteParams::default()).await.unwrap();
    sleep(Duration::from_secs(10)).await;
    let get = format!("backup get clusters/prod configmap/precious -n default {STORE} --at");
    assert_eq!(ctl.json(&format!("{get} {time}")).await["data"]["a"], "b");
    ctl.ends(&format!("{get} latest"), 3).await;

    ctl.ends(&format!("restore clusters/prod --at {time} --yes {STORE}"), 0).await;
    maps.get("precious").await.unwrap();
    &writer.acknowledged() - &before
}

async fn has_spans(ctl: &Ctl, count: usize) {
    let spans = async || {
        ctl.ends("backup list clusters/prod", 0).await.err.matches("recorded from").count()
    };
    until("a span", async || spans().await >= count).await;
}
