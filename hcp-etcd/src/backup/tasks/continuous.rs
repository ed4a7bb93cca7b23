//! Continuous backups: all changes between two snapshots.
//!
//! A [`Recorder`] stores the changes of one history as a *chain* of *segments*. A *fold* adds them to a backup of that
//! history, its *base*.

pub(super) mod batch;
pub(super) mod chain;
mod changes;
mod clock_watch;
pub(super) mod coverage;
mod end;
mod etcd;
pub(super) mod last_proof;
mod members;
#[cfg(test)]
mod model;
mod moment;
mod recorder;
mod resume;
pub(super) mod segment;
mod session;
pub(super) mod step;
pub(super) mod timeline;
pub(super) mod trail;

pub use self::changes::{ChangeKind, Changes, RecordedChange};
pub use self::moment::{Folded, Moment, Recorded, SegmentCheck, Span, UnprovedSeam, Unusable};
#[cfg(feature = "metrics")]
pub(super) use self::recorder::{PERIODS, usable_period};
pub use self::recorder::{Recorder, Recording};
