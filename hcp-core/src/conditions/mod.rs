//! Conditions: what controllers report about an object.

mod condition;
pub(crate) mod names;
mod order;

pub(crate) use condition::has_status;
pub use condition::{Condition, ConditionStatus, find};
pub(crate) use order::Round;
#[cfg(feature = "api")]
pub(crate) use order::is_only_reported;
