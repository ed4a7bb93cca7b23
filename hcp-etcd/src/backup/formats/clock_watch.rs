//! [`ClockWatch`]: notices the steps of a wall clock, by comparing it with a monotonic one.

use std::ops::RangeInclusive;
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::Instant;

use crate::time::{after, before};

/// The tolerance for a jump of a clock, and for the difference between two clocks.
pub(in crate::backup) const SKEW: Duration = Duration::from_secs(2);
/// The time before the first reading that counts as shown. It covers a restart of the process.
const RESTART: Duration = Duration::from_secs(10 * 60);
/// The number of steps whose times are remembered.
const REMEMBERED: usize = 100;

pub(in crate::backup) type Times = RangeInclusive<Timestamp>;

#[derive(Default)]
pub(in crate::backup) struct ClockWatch {
    /// The times since the last step, and the instant of their end.
    present: Option<(Times, Instant)>,
    /// The times between earlier steps.
    past: Vec<Times>,
    /// The times that the clock has shown, and may show again.
    pub(in crate::backup) repeated: Vec<Times>,
    pub(in crate::backup) steps: u64,
}

impl ClockWatch {
    /// Takes a reading of both clocks.
    pub(in crate::backup) fn observe(&mut self, now: Timestamp, instant: Instant) {
        let first = (before(now, RESTART)..=now, instant);
        let (shown, read) = self.present.take().unwrap_or(first);
        let elapsed = instant.duration_since(read);
        let (mut since, expected) = (*shown.start(), after(*shown.end(), elapsed));
        if now.duration_since(expected).unsigned_abs() > SKEW {
            // The step may have been at any time between the two readings.
            self.past.insert(0, since..=expected);
            since = before(now, elapsed);
            if now < expected {
                let again = self.past.iter().map(|past| since.max(*past.start())..=*past.end());
                self.repeated.splice(..0, again.filter(|times| !times.is_empty()));
            }
            self.past.truncate(REMEMBERED);
            self.repeated.truncate(REMEMBERED);
            self.steps += 1;
        }
        self.present = Some((since..=now, instant));
    }
}
