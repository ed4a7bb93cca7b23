//! [`KubeletServer`]: the end of a kubelet that the API server calls for port-forward, exec and logs.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Node, Pod};
use kube::api::{Api, Patch, PatchParams};
use kube::{Client, ResourceExt as _};
use rustix::process::Signal;
use serde_json::json;
use tokio::net::TcpStream;

use super::objects::NODE;
use crate::ports::Ports;
use crate::server_process::ServerProcess;
use crate::{Pki, TestkitError, eventually, find_asset};

const PROGRAM: &str = "hcp-kubelet";
/// The directory in which the server finds the addresses and logs of pods.
const PUBLISHED: &str = "published";
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// A server with Kubernetes' own streaming code (`k8s.io/kubelet`). Dropping it breaks all tunnels.
#[derive(Debug)]
pub struct KubeletServer {
    process: ServerProcess,
    _ports: Ports,
}

/// The logs of one container, where the server finds them.
#[derive(Debug)]
pub(super) struct Logs {
    previous: PathBuf,
}

impl KubeletServer {
    /// Serves the pods of the kubelet with this directory, and writes the server's port into the Node.
    pub(super) async fn start(client: &Client, dir: &Path) -> Result<Self, TestkitError> {
        let mut ports = Ports::default();
        let port = ports.claim()?;
        let pki = Pki::new(&dir.join(format!("kubelet-{port}")), "kubelet-ca")?;
        let serving = pki.server_cert("serving", NODE)?;
        let mut command = Command::new(find_asset(PROGRAM, |_| Ok(()))?);
        command.arg(format!("--port={port}")).arg("--pods").arg(dir.join(PUBLISHED));
        command.arg("--cert").arg(serving.cert).arg("--key").arg(serving.key);
        let process = ServerProcess::start(PROGRAM, command, dir)?;
        let listens = async || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.ok();
        eventually(PROGRAM, START_TIMEOUT, listens).await?;

        let status = Patch::Merge(json!({ "status": {
            "addresses": [{ "type": "InternalIP", "address": Ipv4Addr::LOCALHOST }],
            "daemonEndpoints": { "kubeletEndpoint": { "Port": port } },
        } }));
        let nodes = Api::<Node>::all(client.clone());
        let patched = nodes.patch_status(NODE, &PatchParams::default(), &status).await;
        patched.map_err(TestkitError::kube("write the address of a node"))?;
        Ok(Self { process, _ports: ports })
    }

    /// Stops the process. Open tunnels fall silent, and new ones get no answer.
    ///
    /// # Errors
    /// [`TestkitError`] if the signal cannot be sent.
    pub fn freeze(&self) -> Result<(), TestkitError> {
        self.process.signal(Signal::STOP)
    }
}

/// Lets the server of the kubelet in `dir` also find a namespace of the kubelet in `other`.
#[cfg(feature = "hypershift")]
pub(super) fn link_namespace(
    dir: &Path,
    other: &Path,
    namespace: &str,
) -> Result<(), TestkitError> {
    let (published, target) = (dir.join(PUBLISHED), other.join(PUBLISHED).join(namespace));
    fs::create_dir_all(&published)
        .and_then(|()| std::os::unix::fs::symlink(target, published.join(namespace)))
        .map_err(TestkitError::io("write to", &published))
}

impl Logs {
    /// Tells the server the address of a pod, and the process and the log of one of its containers.
    pub(super) fn publish(
        dir: &Path,
        pod: &Pod,
        address: Ipv4Addr,
        container: &str,
        process: u32,
        log: &Path,
    ) -> Result<Self, TestkitError> {
        let dir =
            dir.join(PUBLISHED).join(pod.namespace().unwrap_or_default()).join(pod.name_any());
        // A rename is one step, so the server never sees half a file.
        let new = dir.join("new");
        fs::create_dir_all(&dir)
            .and_then(|()| fs::write(&new, address.to_string()))
            .and_then(|()| fs::rename(&new, dir.join("address")))
            .and_then(|()| fs::write(dir.join(format!("{container}.pid")), process.to_string()))
            .and_then(|()| std::os::unix::fs::symlink(log, &new))
            .and_then(|()| fs::rename(&new, dir.join(format!("{container}.log"))))
            .map_err(TestkitError::io("write to", &dir))?;
        Ok(Self { previous: dir.join(format!("{container}.previous.log")) })
    }

    /// Keeps the log of a run that has ended.
    pub(super) fn keep_previous(&self, log: &str) -> Result<(), TestkitError> {
        fs::write(&self.previous, log).map_err(TestkitError::io("write", &self.previous))
    }
}
