//! Versions of OpenShift and Kubernetes, and how far nodes may be behind their control plane.

mod check;
#[cfg(feature = "api")]
mod cluster;
mod component;
mod error;
mod minor;
mod release_version;
mod skew;

pub use check::{SkewRule, check_skew};
#[cfg(feature = "api")]
pub use cluster::ClusterVersions;
pub use error::VersionError;
pub use minor::Minor;
pub use release_version::ReleaseVersion;
pub use skew::SkewPolicy;
