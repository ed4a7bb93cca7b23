//! [`RealNodesBuilder`]: the size of a cluster, and its start.

use std::net::Ipv4Addr;

use futures_util::future::BoxFuture;
use http::Uri;

use super::script::{self, Script};
use super::{RealNode, RealNodes};
use crate::kube_env::Access;
use crate::{Pki, TestkitError, pki};

/// The options of [`RealNodes`]. The default is one worker.
#[derive(Debug, Clone, Copy)]
pub struct RealNodesBuilder {
    control_plane: u8,
    workers: u8,
}

impl Default for RealNodesBuilder {
    fn default() -> Self {
        Self { control_plane: 0, workers: 1 }
    }
}

impl RealNodesBuilder {
    /// Adds three control-plane nodes. Their static pods are the etcd of the API server.
    #[must_use]
    pub const fn with_control_plane(mut self) -> Self {
        self.control_plane = 3;
        self
    }

    /// Sets the number of nodes without a taint.
    #[must_use]
    pub const fn workers(mut self, count: u8) -> Self {
        self.workers = count;
        self
    }

    /// Runs the calling test again, in a new process in the cluster's namespaces. Call this first,
    /// on the test's own thread.
    ///
    /// The new process gets `Some` when all nodes and static pods are ready, and does the work. The
    /// first process gets `None` when that has succeeded.
    ///
    /// # Errors
    /// [`TestkitError`] if this machine cannot run nodes, the cluster does not start, or the test has failed in the new process.
    #[must_use]
    pub fn enter(self) -> BoxFuture<'static, Result<Option<RealNodes>, TestkitError>> {
        Box::pin(async move {
            let count = self.control_plane.saturating_add(self.workers);
            if !(1..=9).contains(&count) {
                return Err(TestkitError::Unexpected(format!("{count} nodes; ask for 1 to 9")));
            }
            match Script::of_this_process() {
                Some(script) => self.start(script, count).await.map(Some),
                None => script::run_test_inside().await.map(|()| None),
            }
        })
    }

    async fn start(self, script: Script, count: u8) -> Result<RealNodes, TestkitError> {
        pki::install_crypto_provider();
        let pki = Pki::new(&script.dir().join("pki"), "ca")?;
        let names = [&RealNodes::TEST_ADDRESS.to_string(), "10.96.0.1", "kubernetes.default.svc"];
        pki.cert_with_names("api", &names.map(str::to_owned))?;
        let access = Access::new(&pki)?;
        let kubeconfig = access.kubeconfig(pki.ca(), &api_server());
        pki::write(&script.dir().join("kubeconfig"), kubeconfig.as_bytes(), 0o600)?;
        script.run(&["up", &count.to_string(), &self.control_plane.to_string()]).await?;
        let node = |number| RealNode {
            name: format!("node-{number}"),
            address: Ipv4Addr::new(10, 200, 0, 10 + number),
            is_control_plane: number <= self.control_plane,
        };
        let client = access.client(api_server())?;
        Ok(RealNodes { script, access, client, nodes: (1..=count).map(node).collect() })
    }
}

pub(super) fn api_server() -> Uri {
    Uri::from_static("https://10.200.0.1:6443")
}
