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
