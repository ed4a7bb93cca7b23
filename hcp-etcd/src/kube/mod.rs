//! The etcd of hosted clusters on Kubernetes, as `HyperShift` runs it: a `StatefulSet` in each control-plane namespace.
//!
//! ```no_run
//! use hcp_etcd::Monitor;
//! use hcp_etcd::kube::HostedEtcd;
//! use tokio_util::sync::CancellationToken;
//!
//! # async fn example(client: kube::Client, stop: CancellationToken) -> Result<(), Box<dyn std::error::Error>> {
//! let etcd = HostedEtcd::of_namespace(&client, "clusters-prod").await?;
//! Monitor::recovering(etcd.executor("/var/lib/guard")?).run(stop).await;
//! # Ok(())
//! # }
//! ```
//!
//! # Permissions
//!
//! In the control-plane namespaces: `get`, `list` for `statefulsets`, `pods`, `persistentvolumeclaims`, `secrets`,
//! `configmaps` and `jobs`; `delete` for `pods` and `persistentvolumeclaims`; `get`, `create`, `update` for `leases`. In the
//! cluster: `get`, `list`, `patch` for `persistentvolumes`. Also `get` for `pods/log`: without it, a damaged database is
//! left to a person.
//!
//! # Network
//!
//! `HyperShift` has network policies that hide the members from most namespaces. So your program needs its own
//! `NetworkPolicy` in each control-plane namespace, for port 2379 of the pods `app=etcd`. Or give the namespace of your
//! program the label `network.openshift.io/policy-group=monitoring`.

mod discovery;
mod lease;
mod members;

pub use discovery::{HostedEtcd, KubeError};
pub use lease::LeaseLogbook;
pub use members::PodMembers;
