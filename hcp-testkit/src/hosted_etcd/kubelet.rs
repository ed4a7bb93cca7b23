//! The kubelet: a loop that starts and stops processes as the pods demand.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::images::Images;
use super::objects::NODE;
use super::pod::PodRun;
use super::{Network, storage};
use crate::attach::ClientTls;
use crate::{EtcdAssets, TestkitError};

/// The machine on which the pods of one namespace run.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) namespace: String,
    pub(super) assets: EtcdAssets,
    pub(super) images: Arc<dyn Images>,
    pub(super) network: Network,
    pub(super) tls: ClientTls,
    pub(super) dir: PathBuf,
}

type Act = Box<dyn FnOnce(&mut Kubelet) -> Result<(), TestkitError> + Send>;

/// A fault that a test asks for.
pub(super) struct Order {
    pub(super) act: Act,
    pub(super) done: oneshot::Sender<Result<(), TestkitError>>,
}

/// The faults that stay until a test ends them, by the names of pods.
#[derive(Debug, Default)]
pub(super) struct Faults {
    pub(super) held_volumes: BTreeSet<String>,
    pub(super) failing_starts: BTreeSet<String>,
    /// `true` if all pods report an address at which nothing listens.
    pub(super) hides_addresses: bool,
}

/// Runs the pods of one namespace.
pub(super) struct Kubelet {
    client: Client,
    node: Node,
    faults: Faults,
    /// The pods by UID.
    runs: BTreeMap<String, PodRun>,
    /// The directories of bound claims.
    claims: BTreeMap<String, PathBuf>,
    problem: Option<TestkitError>,
}

impl Node {
    /// The search path of containers: the programs of etcd, and a shell with its tools.
    pub(super) fn path(&self) -> String {
        let dir = |program: &Path| program.parent().unwrap_or(program).display().to_string();
        let dirs = [dir(&self.assets.etcd), dir(&self.assets.etcdctl)];
        format!("{}:/usr/sbin:/usr/bin:/sbin:/bin", dirs.join(":"))
    }
}

impl Kubelet {
    pub(super) fn new(client: Client, node: Node) -> Self {
        let (runs, claims) = (BTreeMap::new(), BTreeMap::new());
        Self { client, node, faults: Faults::default(), runs, claims, problem: None }
    }

    /// Works until the channel of orders is closed.
    pub(super) async fn run(mut self, mut orders: mpsc::Receiver<Order>) {
        loop {
            self.problem = self.sync().await.err();
            match timeout(self.node.images.round(), orders.recv()).await {
                Ok(Some(Order { act, done })) => {
                    let mut result = act(&mut self);
                    if result.is_ok() {
                        result = self.sync().await;
                    }
                    // A test that was cancelled does not wait for the result.
                    let _ = done.send(result);
                }
                Ok(None) => return,
                Err(_) => {}
            }
        }
    }

    async fn sync(&mut self) -> Result<(), TestkitError> {
        let Self { client, node, faults, runs, claims, .. } = self;
        *claims = storage::sync(client, &node.namespace, &node.dir).await?;
        let api = Api::<Pod>::namespaced(client.clone(), &node.namespace);
        let pods = api.list(&ListParams::default().fields(&format!("spec.nodeName={NODE}"))).await;
        let pods = pods.map_err(TestkitError::kube("list pods"))?;
        let pods: BTreeMap<_, _> = pods
            .into_iter()
            .map(|pod| (pod.uid().unwrap_or_default(), node.images.adapt(pod)))
            .collect();
        // A pod that was deleted without grace leaves its processes behind. Dropping a run kills them.
        runs.retain(|uid, _| pods.contains_key(uid));
        for (uid, pod) in &pods {
            if !runs.contains_key(uid) {
                runs.insert(uid.clone(), PodRun::new(node, pod));
            }
        }
        let ready: Vec<_> =
            runs.values().filter(|run| run.is_ready_member()).map(PodRun::address).collect();
        let round = Round { client, api: &api, node, faults, claims, ready: &ready };
        let synced =
            runs.iter_mut().zip(pods.values()).map(|((_, run), pod)| run.sync(&round, pod));
        join_all(synced).await.into_iter().collect()
    }

    pub(super) fn last_problem(&mut self) -> Result<(), TestkitError> {
        self.problem.take().map_or(Ok(()), Err)
    }

    pub(super) fn kill(&mut self, pod: &str) -> Result<(), TestkitError> {
        let run = self.runs.values_mut().find(|run| run.name() == pod);
        let no_pod = || TestkitError::Unexpected(format!("{pod} does not run"));
        run.ok_or_else(no_pod)?.kill()
    }

    pub(super) fn destroy_volume(&mut self, pod: &str) -> Result<(), TestkitError> {
        self.kill(pod)?;
        let directory = self.volume(pod)?;
        std::fs::remove_dir_all(directory)
            .and_then(|()| std::fs::create_dir(directory))
            .map_err(TestkitError::io("empty the volume", directory))
    }

    pub(super) fn corrupt_database(&mut self, pod: &str) -> Result<(), TestkitError> {
        self.kill(pod)?;
        let database = self.volume(pod)?.join("data/member/snap/db");
        let file = std::fs::OpenOptions::new().write(true).open(&database);
        // These are the two meta pages.
        file.and_then(|file| file.write_all_at(&[0xa5; 8192], 0))
            .map_err(TestkitError::io("overwrite", &database))
    }

    fn volume(&self, pod: &str) -> Result<&PathBuf, TestkitError> {
        let no_volume = || TestkitError::Unexpected(format!("{pod} has no volume"));
        self.claims.get(&format!("data-{pod}")).ok_or_else(no_volume)
    }

    pub(super) const fn hide_addresses(&mut self) {
        self.faults.hides_addresses = true;
    }

    pub(super) fn hold_volume(&mut self, pod: String, held: bool) {
        change(&mut self.faults.held_volumes, pod, held);
    }

    pub(super) fn fail_starts(&mut self, pod: String, fail: bool) {
        change(&mut self.faults.failing_starts, pod, fail);
    }
}

/// The state of the namespace in one round.
pub(super) struct Round<'a> {
    pub(super) client: &'a Client,
    pub(super) api: &'a Api<Pod>,
    pub(super) node: &'a Node,
    pub(super) faults: &'a Faults,
    pub(super) claims: &'a BTreeMap<String, PathBuf>,
    /// The addresses of the pods that are ready.
    pub(super) ready: &'a [Ipv4Addr],
}

fn change(pods: &mut BTreeSet<String>, pod: String, is_in: bool) {
    if is_in {
        pods.insert(pod);
    } else {
        pods.remove(&pod);
    }
}
