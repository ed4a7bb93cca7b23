//! Versions of OpenShift and Kubernetes, and how far nodes may be behind their control plane.

mod check;
#[cfg(feature = "api")]
mod clients;
#[cfg(feature = "api")]
mod cluster;
#[cfg(feature = "api")]
mod cluster_check;
mod component;
mod error;
#[cfg(all(feature = "api", feature = "yaml"))]
mod kubectl_text;
mod minor;
mod release_version;
#[cfg(feature = "api")]
mod role;
#[cfg(all(feature = "api", feature = "yaml"))]
mod saved;
mod skew;
#[cfg(feature = "api")]
mod verdict;

pub use check::{SkewRule, check_skew};
#[cfg(feature = "api")]
pub use cluster::ClusterVersions;
pub use error::VersionError;
pub use minor::Minor;
pub use release_version::ReleaseVersion;
pub use skew::SkewPolicy;
#[cfg(feature = "api")]
pub use verdict::{SkewFinding, SkewStatus, SkewVerdict};
