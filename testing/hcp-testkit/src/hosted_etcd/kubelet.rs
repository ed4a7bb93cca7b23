//! The kubelet: a loop that starts and stops processes as the pods demand.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use futures_util::future::join_all;
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, Pod};
use kube::api::{Api, ApiResource, ListParams};
use kube::{Client, ResourceExt};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};

use super::node::{Faults, Node, Round};
use super::objects::NODE;
use super::pod::PodRun;
use super::storage;
use crate::TestkitError;
use crate::changes::Changes;

type Act = Box<dyn FnOnce(&mut Kubelet) -> Result<(), TestkitError> + Send>;

/// A fault that a test asks for.
pub(super) struct Order {
    pub(super) act: Act,
    pub(super) done: oneshot::Sender<Result<(), TestkitError>>,
}

/// Runs the pods of one namespace.
pub(super) struct Kubelet {
    client: Client,
    node: Node,
    faults: Faults,
    /// The pods as they were last listed, or `None` if pods or volumes have changed since.
    listed: Option<Vec<Pod>>,
    /// The pods by UID.
    runs: BTreeMap<String, PodRun>,
    /// The directories of bound claims.
    claims: BTreeMap<String, PathBuf>,
    problem: Option<TestkitError>,
}

impl Kubelet {
    pub(super) fn new(client: Client, node: Node) -> Self {
        let (runs, claims) = (BTreeMap::new(), BTreeMap::new());
        Self { client, node, faults: Faults::default(), listed: None, runs, claims, problem: None }
    }

    /// Works until the channel of orders is closed. Each round looks at the processes, but asks the API server only after
    /// a change.
    pub(super) async fn run(mut self, mut orders: mpsc::Receiver<Order>) {
        let namespace = Some(self.node.namespace.as_str());
        let mut changes = Changes::default()
            .of_kind(&self.client, &ApiResource::erase::<Pod>(&()), namespace)
            .of_kind(&self.client, &ApiResource::erase::<PersistentVolumeClaim>(&()), namespace)
            .of_kind(&self.client, &ApiResource::erase::<PersistentVolume>(&()), None);
        let mut next_round = Instant::now();
        loop {
            tokio::select! {
                () = changes.next() => self.listed = None,
                () = sleep_until(next_round) => {
                    self.problem = self.sync().await.err();
                    next_round = Instant::now() + self.node.images.round();
                }
                order = orders.recv() => {
                    let Some(Order { act, done }) = order else { return };
                    // A test that was cancelled does not wait for the result.
                    let _ = done.send(self.carry_out(act).await);
                    next_round = Instant::now();
                }
            }
        }
    }

    async fn carry_out(&mut self, act: Act) -> Result<(), TestkitError> {
        act(self)?;
        // The watches may not have delivered the test's last change yet.
        self.listed = None;
        self.sync().await
    }

    async fn sync(&mut self) -> Result<(), TestkitError> {
        let Self { client, node, faults, listed, runs, claims, .. } = self;
        let api = Api::<Pod>::namespaced(client.clone(), &node.namespace);
        if listed.is_none() {
            *claims = storage::sync(client, &node.namespace, &node.dir).await?;
            let on_node = ListParams::default().fields(&format!("spec.nodeName={NODE}"));
            *listed =
                Some(api.list(&on_node).await.map_err(TestkitError::kube("list pods"))?.items);
        }
        let pods: BTreeMap<_, _> = listed
            .iter()
            .flatten()
            .map(|pod| (pod.uid().unwrap_or_default(), node.images.adapt(pod.clone())))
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

fn change(pods: &mut BTreeSet<String>, pod: String, is_in: bool) {
    if is_in {
        pods.insert(pod);
    } else {
        pods.remove(&pod);
    }
}
