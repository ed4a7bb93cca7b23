//! The corpus of OAuth configurations, and properties of the validator.
#![cfg(feature = "yaml")]

mod corpus;
mod properties;
