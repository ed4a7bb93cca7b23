//! [`NotReady`]: decides whether a recording keeps its promise. Pure.

use std::fmt;
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::backup::Recording;

/// The time beyond one period in which a segment must reach the store.
const UPLOAD: Duration = Duration::from_secs(5);

/// The reason why a recording is not ready.
///
/// While a recording is ready, the store can restore each write that is older than one period and
/// five seconds.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NotReady {
    /// There is no recovery point yet.
    Starting,
    /// The recording has a [problem](Recording::problem).
    Suspended,
    /// The recovery point is older than one period and five seconds.
    Behind,
    /// The protector has ended.
    Stopped,
}

impl Recording {
    /// Returns the reason why the recording is not ready at this time, or `None` if it is ready.
    #[must_use]
    pub fn not_ready(&self, now: Timestamp) -> Option<NotReady> {
        if self.problem.is_some() {
            Some(NotReady::Suspended)
        } else if self.proved.is_none() {
            Some(NotReady::Starting)
        } else {
            self.time_left(now).is_none().then_some(NotReady::Behind)
        }
    }

    /// Returns the time until the recovery point is too old, unless it is that already.
    pub(super) fn time_left(&self, now: Timestamp) -> Option<Duration> {
        // A clock that has gone back must not keep an old proof alive.
        let age = now.duration_since(self.proved?).unsigned_abs();
        (self.period + UPLOAD).checked_sub(age).filter(|left| !left.is_zero())
    }
}

/// Has no address and no path, so a probe may show it.
impl fmt::Display for NotReady {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Starting => "waiting for etcd, the store, or the first backup",
            Self::Suspended => "etcd or the store has failed, or the recording has a gap",
            Self::Behind => "etcd or the store is too slow to confirm the latest writes",
            Self::Stopped => "the protector has ended",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::BackupError;

    #[test]
    fn a_proof_lasts_for_one_period_and_five_seconds() {
        let at = |milliseconds| Timestamp::from_millisecond(milliseconds).unwrap();
        let mut recording = Recording { period: Duration::from_secs(12), ..Recording::default() };
        assert_eq!(recording.not_ready(at(0)), Some(NotReady::Starting));
        recording.proved = Some(at(0));
        let behind = Some(NotReady::Behind);
        for (now, expected) in [(-60_000, behind), (-1, None), (16_999, None), (17_000, behind)] {
            assert_eq!(recording.not_ready(at(now)), expected, "{now}");
        }
        recording.problem = Some(BackupError::Config(String::new()).into());
        assert_eq!(recording.not_ready(at(0)), Some(NotReady::Suspended));
    }
}
