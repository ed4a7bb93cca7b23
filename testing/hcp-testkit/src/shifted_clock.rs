//! [`ShiftedClock`]: a wall clock that a test can set wrong.

use std::sync::atomic::{AtomicI64, Ordering};

use hcp_etcd::{Clock, SystemClock};
use jiff::{SignedDuration, Timestamp};

/// The system's clock, plus the steps so far.
#[derive(Debug, Default)]
pub struct ShiftedClock(AtomicI64);

impl ShiftedClock {
    /// Moves the clock. A negative number moves it back.
    pub fn step(&self, seconds: i64) {
        self.0.fetch_add(seconds, Ordering::SeqCst);
    }
}

impl Clock for ShiftedClock {
    fn now(&self) -> Timestamp {
        SystemClock.now() + SignedDuration::from_secs(self.0.load(Ordering::SeqCst))
    }
}
