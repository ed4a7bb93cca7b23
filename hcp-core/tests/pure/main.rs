//! The tests that need no other program.

mod api_objects;
#[cfg(all(feature = "api", feature = "yaml"))]
mod changes;
mod documentation;
#[cfg(all(feature = "api", feature = "yaml"))]
mod files;
#[cfg(feature = "yaml")]
mod input;
mod oauth;
mod pause_patches;
mod rollout;
mod skew;
mod sriov;
mod update_graph;
mod upgrade;
mod upgrade_oracle;
