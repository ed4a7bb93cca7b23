//! Refusals, waits and risks. Decisions return them as values, and only the edge turns them into text.

mod placement;
mod refusal;
mod remedy;
mod risk;
mod text;
mod wait;

pub(crate) use placement::Unplaced;
pub(crate) use refusal::Refusal;
pub(crate) use remedy::{Change, Remedy};
pub(crate) use risk::Risk;
pub use text::Reason;
pub(crate) use text::rust_names;
pub(crate) use wait::Wait;
