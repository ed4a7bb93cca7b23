//! A hosted cluster with real etcd that can move between two management clusters.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::{Txn, TxnOp};
use futures_util::{FutureExt as _, select_biased};
use hcp_etcd::backup::BackupStore;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use kube::api::{Api, PostParams};
use serde_json::json;

use super::operator::Specs;
use super::side::{Cloud, HAS_BEEN_AVAILABLE, OTHERS, Side};
use crate::{HostedEtcd, S3Server, eventually};

/// The time in which the played operators react, even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The hosted cluster `clusters/prod`, two management clusters, and a store for backups.
#[derive(Debug)]
#[non_exhaustive]
pub struct TwoSides {
    /// The side that has the cluster at first.
    pub source: Side,
    /// The other side.
    pub destination: Side,
    /// The etcd on the source.
    pub old: HostedEtcd,
    /// The etcd on the destination.
    pub new: HostedEtcd,
    /// The server of the store.
    pub s3: S3Server,
    /// The store, at an address that the pods of etcd reach.
    pub store: BackupStore,
    /// The computers of the nodes.
    pub cloud: Arc<Mutex<Cloud>>,
}

impl TwoSides {
    /// A cluster with two nodes on the source, and neighbours on both sides.
    pub async fn create() -> Self {
        let cloud = Arc::default();
        let source = Side::create(&cloud).await;
        let destination = Side::create(&cloud).await;
        let old = HostedEtcd::start(&source.env, "prod", 3).await.unwrap();
        let new = old.on(&destination.env).await.unwrap();
        let (operator, mut specs) = (&source.operator, Specs::full());
        specs.hosted_cluster["secretEncryption"] =
            json!({ "type": "aescbc", "aescbc": { "activeKey": { "name": "key" } } });
        operator.create_cluster(&specs, &["workers"]).await.unwrap();
        source.report_version().await;
        let deployment = operator.api("MachineDeployment").get("workers").await.unwrap();
        let owner = json!({
            "apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "MachineDeployment", "name": "workers", "uid": deployment.uid(),
        });
        let set =
            json!({ "metadata": { "name": "workers-1", "ownerReferences": [owner] }, "spec": {} });
        operator.create("MachineSet", set).await.unwrap();
        let token =
            serde_json::from_value(json!({ "metadata": { "name": "token-workers" } })).unwrap();
        source.objects("v1", "Secret").create(&PostParams::default(), &token).await.unwrap();
        for (group, kind, finalizer) in OTHERS {
            let metadata = json!({ "name": "prod", "finalizers": finalizer.as_slice() });
            let api_version = format!("{group}/v1beta1");
            let object = json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata });
            let object = serde_json::from_value(object).unwrap();
            source
                .objects(&api_version, kind)
                .create(&PostParams::default(), &object)
                .await
                .unwrap();
        }
        for side in [&source, &destination] {
            let secrets = Api::<Secret>::namespaced(side.env.client(), "clusters");
            for name in ["pull-secret", "ssh-key", "key", "secret-of-a-neighbour"] {
                if name == "pull-secret" || side.env.dir() == source.env.dir() {
                    let secret =
                        json!({ "metadata": { "name": name }, "stringData": { "key": name } });
                    secrets
                        .create(&PostParams::default(), &serde_json::from_value(secret).unwrap())
                        .await
                        .unwrap();
                }
            }
            side.create_neighbour().await;
        }
        let s3 = S3Server::start().await.unwrap();
        let mut config = s3.config().clone();
        // The pods of etcd have a `localhost` of their own.
        config.endpoint = config.endpoint.map(|url| url.replace("localhost", "127.0.0.1"));
        let store = BackupStore::s3(&config).unwrap().allowing_unencrypted();
        Self { source, destination, old, new, s3, store, cloud }
    }

    /// Writes through the API of the cluster, wherever it serves, and plays the kubelets. Notes the
    /// keys that were acknowledged.
    async fn write(&self, written: &Mutex<Vec<String>>) {
        let mut clients = [None, None];
        for number in 0.. {
            tokio::time::sleep(Duration::from_millis(200)).await;
            let (old, new) = (self.source.serves().await, self.destination.serves().await);
            assert!(!(old && new), "the API serves on both sides");
            let (side, etcd) =
                if old { (&self.source, &self.old) } else { (&self.destination, &self.new) };
            if !old && !new {
                continue;
            }
            let key = format!("key-{number:05}");
            let known = &mut clients[usize::from(old)];
            if known.is_none() {
                *known = etcd.client("etcd-0").await.ok();
            }
            let Some(client) = known else { continue };
            let nodes = self.cloud.lock().unwrap().running.clone();
            let nodes = nodes.iter().filter(|_| side.has_dns.load(Ordering::SeqCst));
            let leases = nodes.map(|node| format!("/kubernetes.io/leases/kube-node-lease/{node}"));
            let puts: Vec<_> =
                leases.chain([key.clone()]).map(|key| TxnOp::put(key, "value", None)).collect();
            let put = client.txn(Txn::new().and_then(puts)).await;
            // A client gets the answer from the API server. If that is gone by now, nobody has seen
            // the acknowledgement.
            if put.is_ok() && side.serves().await {
                written.lock().unwrap().push(key);
            }
        }
    }

    /// Runs `test` while the operators of both sides work and a client writes. Returns the keys
    /// that were acknowledged.
    pub async fn with_operators<T>(&self, test: impl Future<Output = T>) -> (T, Vec<String>) {
        let written = Mutex::new(Vec::new());
        let result = select_biased! {
            result = Box::pin(test).fuse() => result,
            () = Box::pin(self.source.work()).fuse() => unreachable!("operators never end"),
            () = Box::pin(self.destination.work()).fuse() => unreachable!("operators never end"),
            () = Box::pin(self.write(&written)).fuse() => unreachable!("the client never ends"),
        };
        (result, written.into_inner().unwrap())
    }

    /// Waits until the cluster serves with two nodes. Call it within [`Self::with_operators`].
    pub async fn is_ready(&self) {
        let ready = eventually("the cluster", PATIENCE, async || {
            let pools = self.source.operator.api("NodePool");
            let pool = pools.get("workers").await.ok()?;
            let cluster = self.source.operator.api("HostedCluster").get("prod").await.ok()?;
            let is_installed = cluster.data.pointer("/status/version/history/0").is_some();
            let has_served = cluster.annotations().contains_key(HAS_BEEN_AVAILABLE);
            (pool.data["status"]["replicas"] == 2 && is_installed && has_served).then_some(())
        });
        ready.await.unwrap();
        assert_eq!(self.cloud.lock().unwrap().running.len(), 2);
    }
}
