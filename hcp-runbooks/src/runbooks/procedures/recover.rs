//! The decisions of a recovery. Begin with `table.rs`.

pub(crate) mod adoption;
pub(crate) mod context;
pub(crate) mod decide;
pub(crate) mod plan;
pub(crate) mod state;
pub(crate) mod table;
pub(crate) mod undo;
