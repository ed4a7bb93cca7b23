//! Runs the real decisions in a world without servers.
//!
//! The world plays the operators, Cluster API, DNS and a client that writes. It treats the members
//! of an etcd as one store, and its views are never out of date. The tests on real servers cover the rest.

mod controllers;
mod effects;
mod move_refusals;
pub(super) mod process;
mod recovery;
mod restore_refusals;
pub(super) mod samples;
mod scenarios;
mod shared_rules;
pub(super) mod world;
