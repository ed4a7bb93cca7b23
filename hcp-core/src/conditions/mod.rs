//! Conditions: what controllers report about an object.

mod condition;
pub(crate) mod names;
#[cfg(feature = "api")]
mod order;

#[cfg(feature = "api")]
pub(crate) use condition::has_status;
pub use condition::{Condition, ConditionStatus, find};
#[cfg(feature = "api")]
pub(crate) use order::{Round, is_only_reported};
