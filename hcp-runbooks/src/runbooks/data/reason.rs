//! Refusals, waits and risks. Decisions return them as values, and only the edge turns them into text.

mod commands;
mod refusal;
mod remedy;
mod risk;
mod text;
mod wait;

pub(crate) use commands::remedy_command;
pub(crate) use hcp_etcd::internal::scheduling::Unplaced;
pub(crate) use refusal::Refusal;
pub(crate) use remedy::{Change, Remedy};
pub(crate) use risk::Risk;
pub use text::Reason;
pub(crate) use text::rust_names;
pub(crate) use wait::Wait;
