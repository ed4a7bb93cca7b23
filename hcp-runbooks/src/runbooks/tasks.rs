//! The parts that run. Each connects its decisions to the engine and the adapters.
//! Imports `data`, `rules`, `procedures`, `adapter` and `engine`.

pub(super) mod backup_selector;
pub(super) mod clean_up;
pub(super) mod move_cluster;
pub(super) mod recover;
pub(super) mod restore;
pub(super) mod safe_remedy;
pub(super) mod salvage;
pub(super) mod whole_backup;
