//! The decisions of a restore in place. Begin with `table.rs`.

mod choice;
pub(crate) mod decide;
pub(crate) mod hindrance;
mod members;
pub(crate) mod plan;
pub(crate) mod resume;
pub(crate) mod state;
pub(crate) mod table;
mod workers;
