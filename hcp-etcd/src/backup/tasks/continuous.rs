//! Continuous backups: all changes between two snapshots.
//!
//! A [`Recorder`] stores the changes of one history as a *chain* of *segments*. A *fold* adds them to a backup of that
//! history, its *base*.

mod early_watch;
mod end;
mod etcd;
mod members;
#[cfg(test)]
mod model;
mod recorder;
mod resume;
mod session;

pub(super) use self::recorder::{PERIODS, STOP_TIMEOUT, usable_period};
pub use self::recorder::{Recorder, Recording};
