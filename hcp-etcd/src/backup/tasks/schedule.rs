//! [`Schedule`]: the times at which backups are due.

use std::time::Duration;

use jiff::civil::Time;
use jiff::{SignedDuration, Timestamp};

const DAY: i64 = 24 * 60 * 60;

/// The times at which backups are due, in UTC.
///
/// These times depend only on the clock. So all replicas of a program agree on them, even after a restart.
///
/// ```
/// use hcp_etcd::backup::Schedule;
/// use jiff::civil::time;
///
/// let nightly = Schedule::daily(time(3, 0, 0, 0));
/// assert_eq!(nightly.next("2026-12-17T10:15:00Z".parse()?), "2026-12-18T03:00:00Z".parse()?);
/// # Ok::<(), jiff::Error>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Schedule {
    /// The period, and its offset from the Unix epoch, in seconds.
    period: i64,
    offset: i64,
}

impl Schedule {
    /// Has only one time, the Unix epoch, so a backup of any age is enough.
    pub(super) const NEVER: Self = Self { period: i64::MAX, offset: 0 };

    /// Creates a schedule with one backup every day at this time.
    #[must_use]
    pub fn daily(at: Time) -> Self {
        let offset = at.duration_since(Time::midnight()).as_secs();
        Self { period: DAY, offset }
    }

    /// Creates a schedule with one backup in each period. Periods are counted from the Unix epoch, so those that divide
    /// a day begin at midnight. The shortest period is a minute.
    #[must_use]
    pub fn every(period: Duration) -> Self {
        let period = i64::try_from(period.as_secs()).unwrap_or(i64::MAX);
        Self { period: period.max(60), offset: 0 }
    }

    /// Returns the first time after `now`.
    #[must_use]
    pub fn next(&self, now: Timestamp) -> Timestamp {
        let last = self.last(now);
        last.checked_add(SignedDuration::from_secs(self.period)).unwrap_or(Timestamp::MAX)
    }

    /// Returns the latest time that is not after `now`. If no backup was taken since then, one is missing.
    #[must_use]
    pub fn last(&self, now: Timestamp) -> Timestamp {
        let since = (now.as_second() - self.offset).rem_euclid(self.period);
        Timestamp::from_second(now.as_second() - since).unwrap_or(Timestamp::MIN)
    }

    /// Returns `true` if a due backup has been missing for two hours, or the next one is due as well.
    #[must_use]
    pub fn is_overdue(&self, newest: Option<Timestamp>, now: Timestamp) -> bool {
        let before = self.last(self.last(now) - SignedDuration::from_secs(1));
        newest < Some(before.max(self.last(now - SignedDuration::from_hours(2))))
    }
}

impl Default for Schedule {
    /// Creates a schedule with one backup every hour.
    fn default() -> Self {
        Self::every(Duration::from_secs(60 * 60))
    }
}

#[cfg(test)]
mod tests {
    use jiff::civil::time;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn slots_are_where_people_expect_them() {
        let cases = [
            (Schedule::daily(time(3, 0, 0, 0)), "2026-12-17T03:00:00Z", "2026-12-18T03:00:00Z"),
            (Schedule::daily(time(10, 15, 1, 0)), "2026-12-16T10:15:01Z", "2026-12-17T10:15:01Z"),
            (Schedule::default(), "2026-12-17T10:00:00Z", "2026-12-17T11:00:00Z"),
            (
                Schedule::every(Duration::from_secs(6 * 60 * 60)),
                "2026-12-17T06:00:00Z",
                "2026-12-17T12:00:00Z",
            ),
        ];
        let now: Timestamp = "2026-12-17T10:15:00.5Z".parse().unwrap();
        for (schedule, last, next) in cases {
            assert_eq!(schedule.last(now), last.parse().unwrap());
            assert_eq!(schedule.next(now), next.parse().unwrap());
        }
    }

    proptest! {
        #[test]
        fn there_is_one_slot_in_each_period(period in 1_u64..1_000_000, now in any::<i32>()) {
            let schedule = Schedule::every(Duration::from_secs(period));
            let now = Timestamp::from_second(now.into()).unwrap();
            let (last, next) = (schedule.last(now), schedule.next(now));
            prop_assert!(last <= now && now < next);
            prop_assert_eq!(schedule.last(next), next);
            prop_assert_eq!(schedule.next(last), next);
        }
    }
}
