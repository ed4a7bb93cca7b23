//! The work that goes on while the process runs. Each task writes its results to the `Board`.
//!
//! `supervisor` starts a task again when it ends. `duties` starts and ends the tasks of each cluster.
//! To add a task for the whole process, add it to `fleet_tasks` in `runtime.rs`.

pub(crate) mod actions;
pub(crate) mod board;
pub(crate) mod cause_log;
pub(crate) mod context;
mod drains;
pub(crate) mod duties;
mod etcd;
pub(crate) mod inside;
#[cfg(feature = "runbooks")]
mod objects_version;
mod pools;
mod prober;
pub(crate) mod proxy;
#[cfg(feature = "runbooks")]
pub(crate) mod standby;
pub(crate) mod supervisor;
pub(crate) mod surroundings;
pub(crate) mod volumes;
pub(crate) mod watch;
