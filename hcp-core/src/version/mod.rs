//! Versions of OpenShift and Kubernetes, and how far nodes may be behind their control plane.

mod check;
mod component;
mod error;
mod minor;
mod release_version;
mod skew;

pub use check::{SkewRule, check_skew};
pub use error::VersionError;
pub use minor::Minor;
pub use release_version::ReleaseVersion;
pub use skew::SkewPolicy;
