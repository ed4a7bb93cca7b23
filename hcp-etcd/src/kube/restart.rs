//! The proof that a workload can start again after a stop. The restore of a `StatefulSet` and the
//! runbooks of hosted clusters share these rules.

#![expect(
    missing_docs,
    clippy::exhaustive_structs,
    clippy::exhaustive_enums,
    clippy::missing_errors_doc,
    clippy::must_use_candidate,
    reason = "only the crates of this workspace use these items"
)]

pub mod admission;
pub mod commands;
pub mod denial;
pub mod quantity;
pub mod quota;
pub mod references;
pub mod scheduling;
