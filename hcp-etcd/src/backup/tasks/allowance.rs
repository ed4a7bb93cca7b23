//! [`Allowance`]: limits the rate of unscheduled backups. Pure.

use std::time::Duration;

use tokio::time::Instant;

/// The number of backups that need not wait. One incident often needs several.
const BURST: u32 = 4;

/// Allows a few backups at once, and then one in each interval.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Allowance {
    /// The time at which a whole burst is allowed again.
    full_at: Option<Instant>,
}

impl Allowance {
    pub(super) fn allows(self, interval: Duration, now: Instant) -> bool {
        self.full_at <= Some(now + interval * (BURST - 1))
    }

    pub(super) fn spend(&mut self, interval: Duration, now: Instant) {
        self.full_at = Some(self.full_at.map_or(now, |at| at.max(now)) + interval);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_followed_by_one_in_each_interval_and_a_rest_saves_only_one_burst() {
        let start = Instant::now();
        let interval = Duration::from_secs(60);
        let mut allowance = Allowance::default();
        let mut allowed = Vec::new();
        for second in (0..130).chain(9000..9010) {
            let now = start + Duration::from_secs(second);
            if allowance.allows(interval, now) {
                allowance.spend(interval, now);
                allowed.push(second);
            }
        }
        assert_eq!(allowed, [0, 1, 2, 3, 60, 120, 9000, 9001, 9002, 9003]);
    }
}
