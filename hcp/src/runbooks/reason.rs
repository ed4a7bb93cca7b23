//! Refusals and waits. Decisions return them as values, and only the edge turns them into text.

mod refusal;
mod remedy;
mod text;
mod wait;

pub(crate) use refusal::Refusal;
pub(crate) use remedy::{Change, Remedy};
pub use text::Reason;
pub(crate) use text::rust_names;
pub(crate) use wait::Wait;
