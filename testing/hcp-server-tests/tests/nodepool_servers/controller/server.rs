//! One API server for many tests. Each of them has pools and nodes with names of its own.

use hcp_core::api::crds;
use hcp_testkit::{PlayedNodes, SharedKubeEnv};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::PostParams;
use kube::{Api, Client};

use super::pool::machines_of;

const POOLS: [&str; 28] = [
    "large", "killed", "bad", "paused", "drained", "kept", "empty", "sized", "vanished", "shared",
    "opened", "lost", "silent", "foreign", "mixed", "pruned", "late", "behind", "moved", "left",
    "own", "timed", "beating", "garbled", "held", "visited", "older", "newer",
];

pub(super) static SERVER: SharedKubeEnv = new_server();

pub(super) const fn new_server() -> SharedKubeEnv {
    SharedKubeEnv::new(|env| {
        Box::pin(async {
            env.install_crds(&[crds(), PlayedNodes::definitions()?].concat()).await?;
            env.create_namespace("clusters").await?;
            for pool in POOLS {
                env.create_namespace(&machines_of(pool)).await?;
            }
            Ok(())
        })
    })
}

pub(super) async fn create_namespace(client: &Client, name: &str) -> kube::Result<Namespace> {
    let mut namespace = Namespace::default();
    namespace.metadata.name = Some(name.to_owned());
    Api::all(client.clone()).create(&PostParams::default(), &namespace).await
}
