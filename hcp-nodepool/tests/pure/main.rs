//! The tests that need no other program.

mod applied;
mod changes;
mod cluster_api;
mod control_plane;
mod diagnosis;
mod drain;
mod edits;
mod fields;
mod files;
mod manifests;
mod rollout;
mod simulation;

/// Chooses a number of cases: `full` if `HCP_TEST_ALL` is set, and `default` otherwise.
fn repeats<T>(default: T, full: T) -> T {
    if std::env::var_os("HCP_TEST_ALL").is_some() { full } else { default }
}
