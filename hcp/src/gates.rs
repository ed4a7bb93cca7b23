//! Ready conditions for a [`NodeRollout`](hcp_nodepool::kube::NodeRollout). While a gate cannot be
//! asked, no node is cordoned.
//!
//! ```no_run
//! # #[cfg(feature = "alerts")]
//! # fn example(client: hcp::kube::Client, etcd: hcp::etcd::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp::gates::{self, Alerts};
//!
//! let alerts = Alerts::of_prometheus(hcp::usage::PrometheusApi::new("http://127.0.0.1:9090")?);
//! let rollout = hcp::nodepool::kube::NodeRollout::new(client, "default", "kernel")
//!     .with_gate(gates::etcd(etcd))
//!     .with_gate(alerts.matching("severity", "critical").into());
//! # Ok(()) }
//! ```

#[cfg(feature = "alert-gate")]
mod alerts;
#[cfg(feature = "etcd")]
mod etcd_members;
mod programs;

#[cfg(feature = "alert-gate")]
pub use self::alerts::Alerts;
#[cfg(feature = "etcd")]
pub use self::etcd_members::etcd;
