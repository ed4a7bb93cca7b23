//! The tests that need no other program.

mod changes;
mod cluster_api;
mod diagnosis;
mod drain;
mod edits;
mod files;
mod manifests;
mod rollout;
mod simulation;
