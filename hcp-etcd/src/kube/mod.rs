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
//! For a `StatefulSet` of your own, call [`HostedEtcd::of_stateful_set`].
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
//! HyperShift's network policies hide the members from most namespaces, and a laptop has no route to pods. A client then uses the
//! port-forward of the API server, which needs `get` and `create` for `pods/portforward`. See [`Access`].
//!
//! To reach the pods directly, create a `NetworkPolicy` in each control-plane namespace, for port 2379 of the pods `app=etcd`. Or
//! give the namespace of your program the label `network.openshift.io/policy-group=monitoring`.

mod access;
mod certificates;
mod controller_pod;
pub(crate) mod discovery;
mod environment;
mod join;
mod layout;
mod lease;
mod members;
mod obstacle;
mod permissions;
mod pod;
mod repairer;
#[cfg(feature = "backup")]
mod restore;
pub(crate) mod scheduling;
mod settings;
pub(crate) mod shell;
mod spec;
#[cfg(feature = "backup")]
pub(crate) mod transfer;
mod tunnel;
mod volumes;

pub use ::kube;

pub use access::Access;
pub use certificates::{Certificates, SecretKeys};
pub use discovery::{HostedEtcd, KubeError, StatefulSetConfig};
pub use lease::LeaseLogbook;
pub use members::PodMembers;
pub use obstacle::RepairObstacle;
pub use repairer::Repairer;
#[cfg(feature = "backup")]
pub use restore::{
    Cancellation, Rejoin, RestorePhase, RestoreProgress, SetRestore, SetRestoreError, SetRestored,
    StartObstacle, UnfinishedRestore,
};
pub use tunnel::Tunnel;
pub use volumes::{VolumeAction, VolumeChange, VolumeKeeper};
