//! The time limits of a run.

use std::time::Duration;

/// The pause between two attempts at a step.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The time in which the Kubernetes API must answer.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// The usual time for one attempt. It doubles whenever it is not enough.
pub(crate) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest time in which nothing changes during a step.
pub(crate) const STALL_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// The longest time for a step, and for an attempt that transfers or defragments all data.
pub(crate) const STEP_TIMEOUT: Duration = Duration::from_secs(60 * 60);
