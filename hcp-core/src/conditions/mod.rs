//! Conditions: what controllers report about an object.

mod condition;
pub mod names;
mod order;

pub(crate) use condition::has_status;
pub use condition::{Condition, ConditionStatus, find};
pub(crate) use order::{Round, is_only_reported};
