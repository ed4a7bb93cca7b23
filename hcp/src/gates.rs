//! Ready conditions for a [`NodeRollout`](hcp_nodepool::kube::NodeRollout). A gate that cannot be
//! asked stays closed, and says why.
//!
//! ```no_run
//! # fn example(client: hcp::kube::Client, etcd: hcp::etcd::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp::gates::{self, Alerts};
//!
//! let alerts = Alerts::of_prometheus(hcp::usage::PrometheusApi::new("http://127.0.0.1:9090")?);
//! let rollout = hcp::nodepool::kube::NodeRollout::new(client, "default", "kernel")
//!     .with_gate(gates::etcd(etcd))
//!     .with_gate(alerts.matching("severity", "critical").into());
//! # Ok(()) }
//! ```

#[cfg(feature = "usage")]
mod alerts;

use hcp_etcd::Client;
use hcp_nodepool::kube::Gate;

#[cfg(feature = "usage")]
pub use self::alerts::Alerts;

/// Returns a gate that is open while etcd [can lose](hcp_etcd::Diagnosis::can_lose) the next node.
///
/// The gate does not know of a node that is about to reboot. So the nodes of etcd need the label of
/// a control-plane node, or a rollout that takes one node at a time.
#[must_use]
pub fn etcd(client: Client) -> Gate {
    Gate::new("etcd", move |node| {
        let client = client.clone();
        async move {
            let addresses = node.status.iter().flat_map(|status| &status.addresses).flatten();
            let names: Vec<_> =
                addresses.map(|it| &*it.address).chain(node.metadata.name.as_deref()).collect();
            Box::pin(client.diagnose()).await.can_lose(&names).map_err(|why| why.to_string())
        }
    })
}
