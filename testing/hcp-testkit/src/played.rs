//! A stand-in for HyperShift: it writes what the operators would write.
//!
//! | task | use |
//! | --- | --- |
//! | create objects with a fixed status | [`sample::create`] |
//! | answer a pause | [`PlayedOperator`] |
//! | run a control plane and its machines on two management clusters | `TwoSides` (feature `s3`) |
//! | roll out an upgrade | [`upgrade::Played`] |
//!
//! Errors are those of the API server. A function without a `Result` panics instead.
#![expect(clippy::unwrap_used, clippy::missing_panics_doc, reason = "a test fails by panicking")]
#![expect(clippy::missing_errors_doc, reason = "the module describes them once")]

mod operator;
pub mod sample;
#[cfg(feature = "s3")]
mod side;
#[cfg(feature = "s3")]
mod two_sides;
pub mod upgrade;

pub use operator::{KINDS, PlayedOperator, Specs, definitions, paused_until, resource};
#[cfg(feature = "s3")]
pub use side::{Cloud, NAMESPACE, Side};
#[cfg(feature = "s3")]
pub use two_sides::{PATIENCE, TwoSides};
