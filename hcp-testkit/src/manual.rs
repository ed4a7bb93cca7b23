//! The pages of the manual, for the tests that run their commands.

mod call;
mod page;

pub use call::{Call, masked};
pub use page::{Block, Page, Span};
