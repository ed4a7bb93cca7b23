//! Versions of OpenShift, and how far a node pool may be behind its control plane.

mod error;
mod minor;
mod release_version;
mod skew;

pub use error::VersionError;
pub use minor::Minor;
pub use release_version::ReleaseVersion;
pub use skew::SkewPolicy;
