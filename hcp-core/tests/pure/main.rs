//! The tests that need no other program.

mod api_objects;
#[cfg(all(feature = "api", feature = "yaml"))]
mod changes;
#[cfg(all(feature = "api", feature = "yaml"))]
mod cluster_skew;
mod documentation;
#[cfg(all(feature = "api", feature = "yaml"))]
mod files;
#[cfg(feature = "yaml")]
mod input;
#[cfg(feature = "api")]
mod oauth;
#[cfg(feature = "api")]
mod pause_patches;
mod rollout;
mod skew;
mod sriov;
mod update_graph;
mod upgrade;
mod upgrade_oracle;

/// Chooses a number of cases: `full` if `HCP_TEST_ALL` is set, and `default` otherwise.
#[cfg(feature = "api")]
fn repeats<T>(default: T, full: T) -> T {
    if std::env::var_os("HCP_TEST_ALL").is_some() { full } else { default }
}
