//! Management clusters with the real HyperShift operator, control-plane-operator and Cluster API.
//!
//! The hosted cluster `clusters/prod` has real etcd members and real kube-apiservers. Stand-ins replace the kubelet, the
//! cloud, the registry, and the statuses that other pods would write. The pods report addresses at which nothing listens.
//!
//! `HYPERSHIFT_ASSETS` names a folder with `hypershift-operator`, `control-plane-operator` and `crds/`.
//!
//! ```no_run
//! # async fn example() -> Result<(), hcp_testkit::TestkitError> {
//! use hcp_testkit::hypershift::{Cloud, ManagementCluster, isolate};
//!
//! let Some(network) = isolate()? else { return Ok(()) };
//! let cloud = Cloud::start(network).await?;
//! let management = ManagementCluster::start(&cloud).await?;
//! management.create_cluster().await?;
//! # Ok(()) }
//! ```

mod assets;
mod cloud;
mod images;
mod install;
mod isolation;
mod machines;
mod management;
mod objects;
mod registry;
mod statuses;

pub use cloud::Cloud;
pub use isolation::{Isolated, isolate};
pub use management::ManagementCluster;
pub use objects::{CONTROL_PLANE, condition};
pub use registry::release_image;
