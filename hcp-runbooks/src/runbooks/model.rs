//! Runs the real decisions in a world without servers.
//! Imports `data` and `procedures`.
//!
//! The world plays the operators, Cluster API, DNS and a client that writes. It treats the members
//! of an etcd as one store, and its views are never out of date. The tests on real servers cover the rest.
#![expect(clippy::unwrap_used, reason = "a model that is wrong must fail loudly")]

pub(super) mod attempt;
mod controllers;
mod effects;
pub(super) mod samples;
#[cfg(feature = "fake")]
pub(super) mod shared;
mod surroundings;
#[cfg(test)]
pub(super) mod tests;
pub(super) mod world;
