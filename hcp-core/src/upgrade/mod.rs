//! Upgrades of hosted clusters.
//!
//! Read a [`Fleet`], and ask each of its clusters whether an upgrade is allowed:
//!
//! ```
//! use hcp_core::upgrade::{Fleet, Release, UpgradePolicy};
//!
//! # let now = "2026-03-01T12:00:00Z".parse()?;
//! # let text = include_str!("../../../examples/data/preflight.yaml");
//! let fleet = Fleet::from_yaml(text)?;
//! let target = Release::new("4.17.12", "quay.io/openshift-release-dev/ocp-release:4.17.12-x86_64")?;
//! for cluster in fleet.clusters() {
//!     let check = cluster.check_upgrade(&target, &UpgradePolicy::default(), now);
//!     println!("{check}"); // the findings, then the steps in order
//!     if check.is_allowed() {
//!         println!("{} steps", check.steps().len());
//!     }
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! After each step, [`rollout`] tells how far it is and whether it is truly finished.

mod check;
pub mod compat;
mod fleet;
mod judge;
mod obstacle;
mod release;
pub mod rollout;
mod rule;

#[cfg(feature = "kube")]
pub use crate::client::fleet::FleetError;
pub use check::{Step, UpgradeCheck, UpgradePolicy};
pub use fleet::{Cluster, Fleet, NoHostedCluster};
pub use obstacle::obstacle;
pub use release::{Release, ReleaseError};
pub use rule::{Source, UpgradeRule};
