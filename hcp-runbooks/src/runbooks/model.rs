//! Runs the real decisions in a world without servers.
//!
//! The world plays the operators, Cluster API, DNS and a client that writes. It treats the members
//! of an etcd as one store, and its views are never out of date. The tests on real servers cover the rest.
#![expect(clippy::unwrap_used, reason = "a model that is wrong must fail loudly")]

pub(super) mod attempt;
#[cfg(test)]
mod bad_days;
#[cfg(test)]
mod bare_metal;
mod controllers;
mod effects;
#[cfg(test)]
mod forecasts;
#[cfg(test)]
mod move_refusals;
#[cfg(test)]
pub(super) mod process;
#[cfg(test)]
mod recovery;
#[cfg(test)]
mod remedies;
#[cfg(test)]
mod restore_refusals;
pub(super) mod samples;
#[cfg(test)]
mod scenarios;
#[cfg(feature = "fake")]
pub(super) mod shared;
#[cfg(test)]
mod shared_rules;
#[cfg(test)]
mod sites;
mod surroundings;
#[cfg(test)]
pub(super) mod tests;
pub(super) mod world;
