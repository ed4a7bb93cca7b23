//! Reads objects from JSON and YAML. Unknown fields and wrong values are errors that name the place.

#[cfg(feature = "yaml")]
pub use super::read_input::{from_input, from_yaml};
pub use super::read_rule::ReadRule;
pub use super::read_value::{ApiObject, ReadError, from_json, from_value};
