//! The way in: from a caller's request to a plan, its turns and its status.
//! Imports any other folder, and none imports this one.

#[cfg(feature = "fake")]
pub(super) mod fake;
pub(super) mod planned;
pub(super) mod request;
mod run_inputs;
pub(super) mod runs;
pub(super) mod standby;
pub(super) mod status;
