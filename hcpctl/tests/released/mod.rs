//! Checks the promises of releases to scripts. Never change a line in `tests/data/released/`.

mod command_line;
mod config;
#[path = "../../../hcp/tests/frozen/mod.rs"]
mod frozen;
pub(crate) mod ids;
