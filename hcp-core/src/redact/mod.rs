//! Removes secrets from texts, logs and objects.
//!
//! All crates of `hcp` call [`text`] where the message of a condition, a container or a server
//! enters a finding, an error or a plan. So you can print these values. Objects stay as they were
//! read; call [`text`] yourself before you print one of their messages.
//!
//! ```
//! use hcp_core::redact;
//!
//! let message = redact::text("cannot reach https://admin:hunter2@db:5432/prod");
//! assert_eq!(message, "cannot reach https://<redacted>@db:5432/prod");
//! ```
//!
//! A secret is recognized by its name (`password=…`) or its form (private keys, tokens, URLs with
//! a login). A secret of an unknown form in a plain sentence stays.

mod log;
#[cfg(feature = "yaml")]
mod object;
#[cfg(test)]
mod tests;
mod text;

pub use log::LogRedactor;
#[cfg(feature = "yaml")]
pub use object::object;
pub use text::{REDACTED, is_random, is_secret_name, settings, text, urls};
