//! [`HostedEtcd`]: the etcd of a hosted cluster in its control-plane namespace.

mod container;
pub(crate) mod images;
mod kubelet;
pub(crate) mod node;
pub(crate) mod objects;
mod pod;
mod server;
mod storage;

use std::fmt;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use etcd_client::{Client, ConnectOptions};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kube::{Client as KubeClient, ResourceExt};
use tempfile::TempDir;
use tokio::sync::{mpsc, oneshot};

use crate::attach::ClientTls;
use crate::ports::Ports;
use crate::{EtcdAssets, KubeEnv, Pki, TestkitError, eventually};
use images::{Images, PlayedImages};
use kubelet::{Kubelet, Order};
use node::Node;

pub use server::KubeletServer;

/// The label that all etcd pods have.
const SELECTOR: &str = "app=etcd";
/// The time in which three members start on a busy machine.
const START_PATIENCE: Duration = Duration::from_secs(120);
/// The longest time that a client waits for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The etcd of a hosted cluster, in a namespace with the objects that `HyperShift` creates for it.
///
/// The `StatefulSet` controller of the [`KubeEnv`] creates pods and claims. This value replaces the storage driver and
/// the kubelet: it runs the real etcd that each pod describes, restarts it with a backoff, reports the state of the pod
/// and finishes deletions. `HyperShift`'s init container `reset-member` runs as well. Dropping the value stops all
/// processes and removes their data, even after a panic.
///
/// # Connecting to a member
///
/// As on a real cluster, the API objects are enough:
///
/// - The address is `status.podIP` of the pod, with port 2379 for clients and 2380 for peers. A pod keeps its address here
///   when it is created again; on a real cluster it gets another one.
/// - The certificate holds the name `POD.etcd-discovery.NAMESPACE.svc`. Nothing resolves this name outside the pods, so
///   connect to the address and verify this name ([`tonic`'s `domain_name`](etcd_client::TlsOptions)).
/// - The client's certificate and key are in the Secret `etcd-client-tls` (`etcd-client.crt`, `etcd-client.key`). The
///   certificate of the authority is in the `ConfigMap` `etcd-ca` (`ca.crt`).
/// - The member list shows URLs with the names of the pods, such as
///   `https://etcd-0.etcd-discovery.clusters-prod.svc:2380`.
///
/// # Differences from a real cluster
///
/// Pods have no sidecars and no liveness probe. A pod is ready as soon as its member answers a serializable read, and not
/// ready as soon as it stops answering. Backoffs are ten times shorter: 1, 2, 4 … 30 seconds.
///
/// # Requirements
///
/// Containers are processes in a mount namespace, made by `unshare` from util-linux. On machines that forbid user namespaces
/// to ordinary users, such as Ubuntu 24.04, run `sysctl kernel.apparmor_restrict_unprivileged_userns=0` first.
///
/// ```no_run
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// use hcp_testkit::{HostedEtcd, KubeEnv};
///
/// let env = KubeEnv::builder().with_controller_manager().start().await?;
/// let etcd = HostedEtcd::start(&env, "prod", 3).await?;
/// etcd.client("etcd-0").await?.put("key", "value", None).await?;
///
/// etcd.destroy_volume("etcd-2").await?;
/// // … repair it through `env.client()` in the namespace `etcd.namespace()` …
/// etcd.wait_ready().await?;
/// # Ok(()) }
/// ```
pub struct HostedEtcd {
    namespace: String,
    members: usize,
    kube: KubeClient,
    tls: ClientTls,
    network: Network,
    orders: Option<mpsc::Sender<Order>>,
    kubelet: Option<JoinHandle<()>>,
    // Dropped after the kubelet has stopped.
    _ports: Ports,
    dir: TempDir,
}

/// The network of the pods: addresses on loopback that no other test uses.
#[derive(Debug, Clone, Copy)]
struct Network {
    /// A port that this process has claimed. It makes the addresses unique.
    claimed: u16,
}

impl HostedEtcd {
    /// Writes the objects of the hosted cluster `clusters/NAME` into the namespace `clusters-NAME`, and waits until all
    /// members are ready.
    ///
    /// # Errors
    /// [`TestkitError`] if the environment has no controller manager, or with the state of the pods that are not ready.
    pub async fn start(env: &KubeEnv, name: &str, members: usize) -> Result<Self, TestkitError> {
        let namespace = format!("clusters-{name}");
        let dir = temporary_directory()?;
        let pki = Pki::new(&dir.path().join("pki"), "etcd-signer")?;
        let tls = objects::write(env, &namespace, name, members, &pki).await?;
        let etcd = Self::play(env, namespace, members, tls, dir, Arc::new(PlayedImages))?;
        etcd.wait_ready().await?;
        Ok(etcd)
    }

    /// Runs the pods of the same hosted cluster on another management cluster, as soon as they exist.
    ///
    /// # Errors
    /// [`TestkitError`] if the environment has no controller manager.
    pub async fn on(&self, env: &KubeEnv) -> Result<Self, TestkitError> {
        objects::write_node(&env.client()).await?;
        let dir = temporary_directory()?;
        Self::play(
            env,
            self.namespace.clone(),
            self.members,
            self.tls.clone(),
            dir,
            Arc::new(PlayedImages),
        )
    }

    /// Runs the pods that are bound to the node in one namespace.
    pub(crate) fn play(
        env: &KubeEnv,
        namespace: String,
        members: usize,
        tls: ClientTls,
        dir: TempDir,
        images: Arc<dyn Images>,
    ) -> Result<Self, TestkitError> {
        env.controller_manager_log()?;
        let mut ports = Ports::default();
        let network = Network { claimed: ports.claim()? };
        let node = Node {
            namespace: namespace.clone(),
            assets: EtcdAssets::find()?,
            images,
            network,
            tls: tls.clone(),
            dir: dir.path().to_owned(),
        };
        let (orders, received) = mpsc::channel(1);
        let kubelet = start_kubelet(node, env.connector(), received)?;
        Ok(Self {
            namespace,
            members,
            kube: env.client(),
            tls,
            network,
            orders: Some(orders),
            kubelet: Some(kubelet),
            _ports: ports,
            dir,
        })
    }

    /// Returns the control-plane namespace.
    #[must_use]
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Returns the files that a client of the members needs.
    #[must_use]
    pub const fn client_tls(&self) -> &ClientTls {
        &self.tls
    }

    /// Returns a client that talks only to the member in this pod.
    ///
    /// # Errors
    /// [`TestkitError`] if the certificate files cannot be read.
    pub async fn client(&self, pod: &str) -> Result<Client, TestkitError> {
        connect(&self.tls, self.network, &self.namespace, pod).await
    }

    /// Waits until every member's pod is ready.
    ///
    /// # Errors
    /// [`TestkitError`] with the state of each pod and the kubelet's last problem.
    pub async fn wait_ready(&self) -> Result<(), TestkitError> {
        let pods = Api::<Pod>::namespaced(self.kube.clone(), &self.namespace);
        let mut state = String::new();
        let waited = eventually("etcd", START_PATIENCE, async || {
            match pods.list(&ListParams::default().labels(SELECTOR)).await {
                Ok(list) => {
                    let ready = list.iter().filter(|pod| is_ready(pod)).count();
                    state = list.iter().map(describe).collect::<Vec<_>>().join("; ");
                    (ready == self.members).then_some(())
                }
                Err(error) => {
                    state = error.to_string();
                    None
                }
            }
        });
        if waited.await.is_ok() {
            return Ok(());
        }
        if let Err(error) = self.order(Kubelet::last_problem).await {
            state = format!("{state}; kubelet: {error}");
        }
        Err(TestkitError::not_ready("etcd", START_PATIENCE, state))
    }

    /// Kills the etcd process of a pod with `SIGKILL`. The kubelet starts it again.
    ///
    /// # Errors
    /// [`TestkitError`] if the pod does not run.
    pub async fn kill(&self, pod: &str) -> Result<(), TestkitError> {
        let pod = pod.to_owned();
        self.order(move |kubelet| kubelet.kill(&pod)).await
    }

    /// Kills the etcd process of a pod and deletes everything on its volume. The claim and the pod stay.
    ///
    /// # Errors
    /// [`TestkitError`] if the pod does not run.
    pub async fn destroy_volume(&self, pod: &str) -> Result<(), TestkitError> {
        let pod = pod.to_owned();
        self.order(move |kubelet| kubelet.destroy_volume(&pod)).await
    }

    /// Kills the etcd process of a pod, and overwrites the beginning of its database. etcd then fails at each start.
    ///
    /// # Errors
    /// [`TestkitError`] if the pod does not run.
    pub async fn corrupt_database(&self, pod: &str) -> Result<(), TestkitError> {
        let pod = pod.to_owned();
        self.order(move |kubelet| kubelet.corrupt_database(&pod)).await
    }

    /// Gives the pods addresses at which nothing listens, as a laptop or another cluster sees them. The members stay
    /// reachable through the API server's port-forward, as long as the returned server lives.
    ///
    /// # Errors
    /// [`TestkitError`] if the program `hcp-kubelet` is missing.
    pub async fn hide_pods(&self) -> Result<KubeletServer, TestkitError> {
        let server = KubeletServer::start(&self.kube, self.dir.path()).await?;
        self.order(|kubelet| {
            kubelet.hide_addresses();
            Ok(())
        })
        .await?;
        Ok(server)
    }

    /// Hides the pods behind the server of another namespace, because a Node has only one.
    #[cfg(feature = "hypershift")]
    pub(crate) async fn hide_pods_behind(&self, served: &Self) -> Result<(), TestkitError> {
        server::link_namespace(served.dir.path(), self.dir.path(), &self.namespace)?;
        self.order(|kubelet| {
            kubelet.hide_addresses();
            Ok(())
        })
        .await
    }

    /// Holds back the volume of a pod, or releases it. A new pod of this name waits until its volume is released.
    ///
    /// # Errors
    /// [`TestkitError`] if the kubelet has stopped.
    pub async fn hold_volume(&self, pod: &str, held: bool) -> Result<(), TestkitError> {
        let pod = pod.to_owned();
        self.order(move |kubelet| {
            kubelet.hold_volume(pod, held);
            Ok(())
        })
        .await
    }

    /// Makes every start of etcd in this pod fail because of a missing certificate file, or ends this fault. A running
    /// process is not affected.
    ///
    /// # Errors
    /// [`TestkitError`] if the kubelet has stopped.
    pub async fn fail_starts(&self, pod: &str, fail: bool) -> Result<(), TestkitError> {
        let pod = pod.to_owned();
        self.order(move |kubelet| {
            kubelet.fail_starts(pod, fail);
            Ok(())
        })
        .await
    }

    /// Lets the kubelet run `act`, and returns when the API shows the result.
    async fn order(
        &self,
        act: impl FnOnce(&mut Kubelet) -> Result<(), TestkitError> + Send + 'static,
    ) -> Result<(), TestkitError> {
        let stopped = || TestkitError::Unexpected("the kubelet has stopped".into());
        let orders = self.orders.as_ref().ok_or_else(stopped)?;
        let (done, result) = oneshot::channel();
        let sent = orders.send(Order { act: Box::new(act), done }).await;
        sent.map_err(|_| stopped())?;
        result.await.map_err(|_| stopped())?
    }
}

pub(crate) fn temporary_directory() -> Result<TempDir, TestkitError> {
    let dir = tempfile::Builder::new().prefix("hcp-hosted-etcd-").tempdir();
    dir.map_err(TestkitError::io("make a directory", Path::new("temporary")))
}

/// Runs the kubelet on a thread of its own, so that it works while a test blocks its runtime.
fn start_kubelet(
    node: Node,
    connect: impl FnOnce() -> Result<KubeClient, TestkitError> + Send + 'static,
    orders: mpsc::Receiver<Order>,
) -> Result<JoinHandle<()>, TestkitError> {
    let failed = || TestkitError::io("start a thread", Path::new("etcd-kubelet"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(failed())?;
    let thread = thread::Builder::new().name("etcd-kubelet".to_owned());
    let run = async move {
        match connect() {
            Ok(client) => Kubelet::new(client, node).run(orders).await,
            Err(error) => eprintln!("the kubelet has no client: {error}"),
        }
    };
    thread.spawn(move || runtime.block_on(run)).map_err(failed())
}

async fn connect(
    tls: &ClientTls,
    network: Network,
    namespace: &str,
    pod: &str,
) -> Result<Client, TestkitError> {
    let name = format!("{pod}.etcd-discovery.{namespace}.svc");
    let options = ConnectOptions::new()
        .with_connect_timeout(CONNECT_TIMEOUT)
        .with_tls(tls.options()?.domain_name(name));
    let url = format!("https://{}:2379", network.address(pod)?);
    let client = Client::connect([url], Some(options)).await;
    client.map_err(|error| TestkitError::Unexpected(format!("cannot connect to {pod}: {error}")))
}

impl Network {
    /// The address of a pod, such as `etcd-0`.
    fn address(self, pod: &str) -> Result<Ipv4Addr, TestkitError> {
        let ordinal = pod.rsplit_once('-').and_then(|(_, ordinal)| ordinal.parse::<u8>().ok());
        let ordinal = ordinal.filter(|ordinal| *ordinal < Self::PODS);
        let no_pod = || TestkitError::Unexpected(format!("{pod} is not a pod of etcd"));
        Ok(self.host(10 + ordinal.ok_or_else(no_pod)?))
    }

    /// Returns an address at which nothing listens, for the status of a hidden pod.
    fn decoy(self, pod: Ipv4Addr) -> Ipv4Addr {
        self.host(pod.octets()[3] + 50)
    }

    /// The largest number of pods in a network.
    const PODS: u8 = 10;

    fn host(self, host: u8) -> Ipv4Addr {
        let [high, low] = self.claimed.to_be_bytes();
        Ipv4Addr::new(127, high, low, host)
    }

    /// Returns the file `/etc/hosts` of a pod. Each pod has its own address for `localhost`. The Service `etcd-client`
    /// resolves to the pods that are ready.
    fn hosts(self, namespace: &str, pod: Ipv4Addr, ready: &[Ipv4Addr]) -> String {
        let localhost = self.host(pod.octets()[3] + 100);
        let pods = (0..Self::PODS).map(|ordinal| {
            let address = self.host(10 + ordinal);
            format!("{address} etcd-{ordinal}.etcd-discovery.{namespace}.svc\n")
        });
        let service = ready.iter().map(|address| {
            format!("{address} etcd-client.{namespace}.svc\n{address} etcd-client\n")
        });
        format!("{localhost} localhost\n") + &pods.chain(service).collect::<String>()
    }
}

fn is_ready(pod: &Pod) -> bool {
    let conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    pod.metadata.deletion_timestamp.is_none()
        && conditions.into_iter().any(|c| c.type_ == "Ready" && c.status == "True")
}

/// Describes the state of each container of a pod.
fn describe(pod: &Pod) -> String {
    let status = pod.status.clone().unwrap_or_default();
    let containers = [status.init_container_statuses, status.container_statuses];
    let described = containers.into_iter().flatten().flatten().map(|container| {
        let state = container.state.unwrap_or_default();
        let waiting = state.waiting.and_then(|waiting| waiting.reason);
        let last = container.last_state.and_then(|last| last.terminated);
        let last = last.and_then(|last| last.message).unwrap_or_default();
        format!("{} {} {last}", container.name, waiting.unwrap_or_default())
    });
    format!("{}: {}", pod.name_any(), described.collect::<Vec<_>>().join(", "))
}

impl Drop for HostedEtcd {
    fn drop(&mut self) {
        // The kubelet stops when the channel of orders is closed.
        self.orders.take();
        if let Some(kubelet) = self.kubelet.take() {
            let _ = kubelet.join();
        }
    }
}

impl fmt::Debug for HostedEtcd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HostedEtcd")
            .field("namespace", &self.namespace)
            .field("dir", &self.dir.path())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_have_addresses_and_names_of_their_own() {
        let network = Network { claimed: 0x5001 };
        let first = network.address("etcd-0").unwrap();
        assert_eq!(first, Ipv4Addr::new(127, 0x50, 1, 10));
        assert!(network.address("etcd").is_err() && network.address("etcd-10").is_err());
        let hosts = network.hosts("clusters-prod", first, &[network.host(12)]);
        assert!(hosts.starts_with("127.80.1.110 localhost\n"), "{hosts}");
        assert!(hosts.contains("\n127.80.1.11 etcd-1.etcd-discovery.clusters-prod.svc\n"));
        assert!(hosts.ends_with("\n127.80.1.12 etcd-client\n"), "{hosts}");
    }
}
