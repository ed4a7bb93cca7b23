//! Upgrades of hosted clusters.
//!
//! Read a [`Fleet`], and ask each of its clusters whether an upgrade is allowed:
//!
//! ```
//! use hcp_core::upgrade::{Fleet, Release, UpgradePolicy};
//!
//! # let now = "2026-03-01T12:00:00Z".parse()?;
//! # let text = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/preflight.yaml"));
//! let fleet = Fleet::from_yaml(text)?;
//! let target = Release::new("4.17.12", "quay.io/openshift-release-dev/ocp-release:4.17.12-x86_64")?;
//! let mut verdicts = Vec::new();
//! for cluster in fleet.clusters() {
//!     let check = cluster.check_upgrade(&target, &UpgradePolicy::default(), now);
//!     println!("{check}"); // the findings, then the steps in order
//!     verdicts.push(check.is_allowed());
//! }
//! assert!(verdicts.contains(&false), "a cluster of this fleet is not ready for 4.17");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! With an [`UpdateGraph`] in the policy, the check also finds the releases on the way, and their risks.
//! After each step, [`rollout`] tells how far it is and whether it is truly finished.

mod check;
mod fleet;
mod graph;
mod judge;
mod obstacle;
mod path_finder;
mod policy;
mod progress;
mod record;
mod release;
mod risk;
pub mod rollout;
mod rule;
mod steps;
mod target;
mod written;

#[cfg(feature = "kube")]
pub use crate::client::fleet::FleetError;
pub use check::UpgradeCheck;
pub use fleet::{Cluster, Fleet, NoHostedCluster};
#[cfg(feature = "yaml")]
pub use graph::GraphError;
pub use graph::UpdateGraph;
pub use obstacle::obstacle;
pub use path_finder::{PathFinder, UnknownTarget};
pub use policy::UpgradePolicy;
pub use progress::{PartProgress, UpgradeProgress};
pub use record::{UnreadableRecord, UpgradeRecord};
pub use release::{Release, ReleaseError};
pub use rule::{Source, UpgradeRule};
pub use steps::Step;
pub use target::Target;
