//! Continuous backups: all changes between two snapshots.
//!
//! A [`Recorder`] stores the changes of one history as a *chain* of *segments*. A *fold* adds them to a backup of that
//! history, its *base*.

mod early_watch;
mod end;
mod etcd;
mod members;
mod recorder;
mod resume;
mod session;
#[cfg(test)]
mod tests;

pub(super) use self::recorder::{PERIODS, STOP_TIMEOUT, usable_period};
pub use self::recorder::{Recorder, Recording};
