//! [`RealNodes`]: a Kubernetes cluster with real kubelets and containers, on one machine.

mod builder;
mod control_plane;
mod pause;
mod script;

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use kube::Client;

pub use builder::RealNodesBuilder;
pub use control_plane::RealControlPlane;

use crate::TestkitError;
use crate::kube_env::Access;
use script::Script;

/// A cluster whose nodes run the kubelet, containerd and runc. `NODES.md` lists what it lacks.
///
/// The test runs in the cluster's network. It reaches the API server, nodes, pods and Services, and
/// resolves their names. There is no route out. Everything is removed when the test ends.
///
/// ```no_run
/// # async fn example() -> Result<(), hcp_testkit::TestkitError> {
/// let bed = hcp_testkit::RealNodes::builder().with_control_plane().workers(3);
/// let Some(nodes) = bed.enter().await? else { return Ok(()) };
/// nodes.add_image("localhost/operator:1", &[("target/debug/operator", "/bin/operator")]).await?;
/// nodes.kubectl(&["run", "operator", "--image=localhost/operator:1", "--", "operator"]).await?;
/// nodes.power_off("node-4").await?;
/// nodes.power_on("node-4").await?;
/// # Ok(()) }
/// ```
pub struct RealNodes {
    script: Script,
    access: Access,
    client: Client,
    nodes: Vec<RealNode>,
}

/// A node of [`RealNodes`].
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RealNode {
    /// The name, from `node-1` to `node-9`. Each node has its own zone, such as `zone-1`.
    pub name: String,
    /// The address of the node, and of its pods with `hostNetwork`.
    pub address: Ipv4Addr,
    /// `true` if the node has kubeadm's label and taint, and the static pod `kube-system/etcd-NAME`.
    pub is_control_plane: bool,
}

impl RealNodes {
    /// The address of the test. Pods reach a server that the test binds to it.
    pub const TEST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 200, 0, 1);
    /// An image with `sh` and the other commands of busybox, which is on all nodes. Without a
    /// `command`, its container waits for SIGTERM.
    pub const BUSYBOX: &str = "localhost/busybox:1";

    /// Returns the options of a new cluster.
    #[must_use]
    pub fn builder() -> RealNodesBuilder {
        RealNodesBuilder::default()
    }

    /// Returns all nodes, those of the control plane first.
    #[must_use]
    pub fn nodes(&self) -> &[RealNode] {
        &self.nodes
    }

    /// Returns the client URLs of the static etcd pods, in the order of the nodes. They use plain
    /// HTTP. The list is empty without [`RealNodesBuilder::with_control_plane`].
    #[must_use]
    pub fn etcd_urls(&self) -> Vec<String> {
        let members = self.nodes.iter().filter(|node| node.is_control_plane);
        members.map(|node| format!("http://{}:2379", node.address)).collect()
    }

    /// Returns a client of the administrator. `$KUBECONFIG` gives other programs the same access.
    #[must_use]
    pub fn client(&self) -> Client {
        self.client.clone()
    }

    /// Returns a client that acts as this user. RBAC applies.
    ///
    /// # Errors
    /// [`TestkitError`] if the name is not valid in an HTTP header.
    pub fn client_for(&self, user: &str) -> Result<Client, TestkitError> {
        self.access.client_as(builder::api_server(), user, &[])
    }

    /// Runs `kubectl` as the administrator, and returns its standard output.
    ///
    /// # Errors
    /// [`TestkitError::Ended`] with the message of `kubectl`.
    pub async fn kubectl(&self, arguments: &[&str]) -> Result<String, TestkitError> {
        let mut command = Command::new("kubectl");
        command.args(arguments).stdin(Stdio::null());
        script::output("kubectl", command).await
    }

    /// Applies YAML or JSON documents.
    ///
    /// # Errors
    /// [`TestkitError::Ended`] if the server refuses an object.
    pub async fn apply(&self, documents: &str) -> Result<(), TestkitError> {
        let dir = self.script.dir();
        let file = tempfile::NamedTempFile::new_in(dir).map_err(TestkitError::io("write", dir))?;
        fs::write(&file, documents).map_err(TestkitError::io("write", file.path()))?;
        let file = format!("--filename={}", file.path().display());
        self.kubectl(&["apply", "--server-side", "--force-conflicts", &file]).await.map(drop)
    }

    /// Builds an image from pairs of a local file and its path in the image, and loads it on all
    /// nodes. A dynamically linked program brings its libraries.
    ///
    /// The image has no shell. The file `/entrypoint`, if given, is its entry point.
    /// Its `PATH` is `/usr/local/bin:/usr/bin:/bin`.
    /// Give it a tag other than `latest`, or the kubelet tries to pull it.
    ///
    /// # Errors
    /// [`TestkitError::Ended`] if a file is missing, or containerd refuses the name.
    pub async fn add_image(
        &self,
        name: &str,
        files: &[(impl AsRef<Path>, &str)],
    ) -> Result<(), TestkitError> {
        let mut command = self.script.command(&["image", name]);
        for (from, to) in files {
            let from = from.as_ref();
            command.arg(from.canonicalize().map_err(TestkitError::io("find", from))?).arg(to);
        }
        script::output(script::NAME, command).await.map(drop)
    }

    /// Creates a local `PersistentVolume` of the default class on a node. Returns its directory, in
    /// which the test can read or damage the data.
    ///
    /// # Errors
    /// [`TestkitError`] if the node is unknown, or the volume exists.
    pub async fn add_volume(&self, node: &str, name: &str) -> Result<PathBuf, TestkitError> {
        self.script.run(&["volume", self.known(node)?, name]).await?;
        Ok(self.directory(node).join("lib/volumes").join(name))
    }

    /// Returns the files of a node: `manifests` has its static pods, and `lib` is its `/var/lib`.
    #[must_use]
    pub fn directory(&self, node: &str) -> PathBuf {
        self.script.dir().join(node)
    }

    /// Limits or enlarges a volume. The first call must come before a pod uses it. The data are in
    /// memory then: the test cannot see them, and a power cut loses them.
    ///
    /// # Errors
    /// [`TestkitError`] if the node is off, or the volume is unknown.
    pub async fn limit_volume(
        &self,
        node: &str,
        name: &str,
        megabytes: u32,
    ) -> Result<(), TestkitError> {
        self.script.run(&["limit", self.known(node)?, name, &megabytes.to_string()]).await
    }

    /// Cuts the power of a node. Its processes end at once, and no peer sees a connection close.
    /// Does nothing if the node is off. Calls for different nodes can run concurrently.
    ///
    /// # Errors
    /// [`TestkitError`] if the node is unknown.
    pub async fn power_off(&self, node: &str) -> Result<(), TestkitError> {
        self.script.run(&["off", self.known(node)?]).await
    }

    /// Switches a node on, and waits until it is `Ready` with a new `status.nodeInfo.bootID`. Its
    /// pods may still be starting. Calls for different nodes can run concurrently.
    ///
    /// # Errors
    /// [`TestkitError`] if the node is unknown or on, or is not `Ready` within five minutes.
    pub async fn power_on(&self, node: &str) -> Result<(), TestkitError> {
        self.script.run(&["on", self.known(node)?]).await
    }

    fn known<'a>(&self, name: &'a str) -> Result<&'a str, TestkitError> {
        if self.nodes.iter().any(|node| node.name == name) {
            return Ok(name);
        }
        let last = self.nodes.len();
        Err(TestkitError::Unexpected(format!("no node {name}; use node-1 to node-{last}")))
    }
}

impl std::fmt::Debug for RealNodes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RealNodes").field("nodes", &self.nodes).finish_non_exhaustive()
    }
}
