//! The safe remedies, and their decisions.

pub(crate) mod decide;
pub(crate) mod kind;
