//! The conditions of the steps. `table.rs` says which step has which.

pub(super) mod criteria;
pub(super) mod expected;
pub(super) mod holds;
pub(super) mod nodes;
pub(super) mod ownership;
pub(super) mod signers;
pub(super) mod writes;
