//! The decisions of a move. Begin with `table.rs`.

pub(crate) mod context;
pub(crate) mod decide;
pub(crate) mod forward;
mod guards;
mod machines;
pub(crate) mod network;
mod obstacles;
pub(crate) mod outage;
pub(crate) mod phase;
pub(crate) mod plan;
pub(crate) mod state;
pub(crate) mod table;
mod tail;
pub(crate) mod turn;
mod undo;
