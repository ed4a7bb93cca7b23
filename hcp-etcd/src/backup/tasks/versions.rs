//! [`Versions`]: notices that the newest stored attachment is out of date.

use std::time::Duration;

use jiff::Timestamp;
use tokio::time::sleep;

use crate::backup::{Backup, Schedule};
use crate::clock::{Clock, SystemClock};

/// The pause between two comparisons. They ask neither etcd nor the store.
const POLL: Duration = Duration::from_secs(20);

pub(super) struct Versions {
    pub(super) current: Box<dyn Fn() -> Option<String> + Send + Sync>,
    /// Each of these periods gets at most one extra backup. All replicas agree on them.
    pub(super) periods: Schedule,
    pub(super) stored: Option<String>,
    /// The time of the newest backup with an attachment.
    pub(super) stored_at: Timestamp,
}

impl Versions {
    /// Notes the backups of the store, the newest first.
    pub(super) fn note(&mut self, backups: &[&Backup]) {
        let newest = backups.iter().find(|backup| backup.has_attachment());
        self.stored_at = newest.map_or(self.stored_at, |backup| backup.time);
        let stored = backups.iter().find_map(|backup| backup.attachment.as_ref()?.version.clone());
        // A backup by hand, or by an older program, has no version.
        self.stored = stored.or_else(|| self.stored.take()).or_else(&self.current);
    }

    /// Returns the start of the present period, if it needs an extra backup.
    pub(super) fn due(&self, now: Timestamp) -> Option<Timestamp> {
        let start = self.periods.last(now);
        (self.stored_at < start && Some((self.current)()?) != self.stored).then_some(start)
    }

    /// Returns the time until the next period, if an extra backup is still due. The change itself
    /// can make the first attempt fail: an upgrade restarts etcd.
    pub(super) fn retry_after(&self, now: Timestamp) -> Option<Duration> {
        self.due(now).map(|_| self.periods.next(now).duration_since(now).unsigned_abs())
    }

    pub(super) async fn until_due(&self) {
        loop {
            sleep(POLL).await;
            if self.due(SystemClock.now()).is_some() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_version_is_due_once_in_each_period() {
        let at = |second| Timestamp::from_second(second).unwrap();
        for (current, now, expected) in [
            (Some("old"), 700, None),
            (None, 700, None),
            (Some("new"), 599, None),
            (Some("new"), 700, Some(600)),
        ] {
            let versions = Versions {
                current: Box::new(move || current.map(str::to_owned)),
                periods: Schedule::every(Duration::from_secs(600)),
                stored: Some("old".to_owned()),
                stored_at: at(10),
            };
            assert_eq!(versions.due(at(now)), expected.map(at), "{current:?} {now}");
            assert_eq!(versions.retry_after(at(now)), expected.map(|_| Duration::from_secs(500)));
        }
    }
}
