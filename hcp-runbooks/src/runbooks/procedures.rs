//! For each runbook: the table of steps, the state, and the decision of each step. Pure.
//! Imports `data` and `rules`.

pub(super) mod clean_up;
pub(super) mod move_cluster;
pub(super) mod recover;
pub(super) mod restore;
pub(super) mod safe_remedy;
