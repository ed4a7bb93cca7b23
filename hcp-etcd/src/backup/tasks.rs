//! The parts that run: schedules, recorders, drills and restores.

mod allowance;
pub(super) mod continuous;
pub(super) mod drills;
pub(super) mod endurance;
#[cfg(feature = "metrics")]
pub(crate) mod metrics;
#[cfg(feature = "metrics")]
pub(super) mod protector;
pub(super) mod readiness;
pub(crate) mod restore;
pub(super) mod schedule;
pub(super) mod scheduler;
pub(super) mod supervisor;
pub(crate) mod tail;
#[cfg(test)]
mod tests;
mod underway;
pub(super) mod versions;
