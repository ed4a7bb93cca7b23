//! Code that the `hcp` crates share. Any release may change these items.

#![allow(
    missing_docs,
    clippy::exhaustive_structs,
    clippy::exhaustive_enums,
    clippy::missing_errors_doc,
    clippy::must_use_candidate,
    reason = "only the crates of this workspace use these items"
)]

#[cfg(feature = "workloads")]
pub mod access;
#[cfg(feature = "workloads")]
pub mod admission;
#[cfg(feature = "workloads")]
pub mod commands;
#[cfg(feature = "workloads")]
pub mod denial;
#[cfg(feature = "tls")]
pub mod pem;
#[cfg(feature = "workloads")]
pub mod placement;
#[cfg(feature = "workloads")]
pub mod quantity;
#[cfg(feature = "workloads")]
pub mod quota;
#[cfg(feature = "workloads")]
pub mod references;
#[cfg(any(feature = "api", feature = "workloads"))]
pub mod scheduling;
pub mod size;
