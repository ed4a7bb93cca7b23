//! Continuous backups: all changes between two snapshots.
//!
//! A [`Recorder`] stores the changes of one history as a *chain* of *segments*. A *fold* adds them to a backup of that
//! history, its *base*.

pub(super) mod batch;
pub(super) mod chain;
mod changes;
pub(super) mod coverage;
mod moment;
mod recorder;
pub(super) mod segment;
mod session;

pub use self::changes::{ChangeKind, Changes, RecordedChange};
pub use self::moment::{Folded, Moment, Recorded, Span, Unusable};
pub use self::recorder::{Recorder, Recording};
