//! The pages of the manual, for the tests that run their commands, and the commands that `hcpctl` prints.

mod call;
mod page;
mod printed;

pub use call::{Call, masked};
pub use page::{Block, Page, Span};
pub use printed::{check_printed_commands, printed_commands};
