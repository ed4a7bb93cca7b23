//! The time for which the API of a hosted cluster is down: estimated for a plan, and measured in a run.

use std::fmt;
use std::time::Duration;

use hcp_core::jiff::{SignedDuration, Timestamp};
use serde::Serialize;

use super::view::workloads::{API_SERVER, Workload, Workloads};

// Round figures. `cargo xtask bench outage` prints the estimates beside the real gaps.
/// The seconds for the stops, and for the requests between the steps.
const RESTORE_SECONDS: u64 = 15;
/// The same for a move, with the start of the operators on the destination.
const MOVE_SECONDS: u64 = 45;
/// The bytes per second that etcd reads when it starts, hashes or lists its keys.
const READ_RATE: u64 = 100_000_000;
/// The bytes per second that a member gets and unpacks.
const TRANSFER_RATE: u64 = 20_000_000;

/// The seconds that the pods of this cluster have needed to become ready.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Starts {
    etcd: u64,
    api: u64,
}

/// An expected outage in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Estimate(u64);

/// The outages of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Downtime {
    /// The time at which the run has stopped the API, until it serves again.
    pub(crate) since: Option<Timestamp>,
    /// The longest outage that has ended, in seconds.
    pub(crate) longest: Option<u64>,
}

impl Starts {
    /// Takes the fastest pod of each workload. Others may have waited, or have failed since.
    pub(crate) fn of(workloads: &Workloads) -> Self {
        let fastest = |workload: Option<&Workload>| {
            workload?.pods.iter().filter_map(|pod| pod.start_seconds).min()
        };
        Self {
            etcd: fastest(workloads.etcd_workload()).unwrap_or(30),
            api: fastest(workloads.deployment(API_SERVER)).unwrap_or(60),
        }
    }

    /// Adds the time in which an API server shuts down by itself.
    pub(crate) const fn with_graceful_stop(self, is_graceful: bool) -> Self {
        Self { api: self.api + if is_graceful { 70 } else { 0 }, ..self }
    }

    /// Estimates a restore whose data are beside the live data before the stop.
    pub(crate) const fn prepared_restore(self, size: u64) -> Estimate {
        Estimate(RESTORE_SECONDS + self.etcd + self.api + size / READ_RATE)
    }

    /// Estimates a restore that transfers its data after the stop, and starts etcd twice.
    pub(crate) const fn plain_restore(self, size: u64) -> Estimate {
        Estimate(self.prepared_restore(size).0 + self.etcd + size / TRANSFER_RATE)
    }

    pub(crate) const fn moving(self, size: u64) -> Estimate {
        Estimate(MOVE_SECONDS + self.api + size / READ_RATE)
    }
}

impl Estimate {
    /// Adds the time for new load balancers. The operator creates no API server before them.
    pub(crate) const fn with_load_balancers(self, has_some: bool) -> Self {
        Self(self.0 + if has_some { 60 } else { 0 })
    }

    pub(crate) const fn duration(self) -> Duration {
        Duration::from_secs(self.0)
    }
}

impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = i64::try_from(self.0.next_multiple_of(10)).unwrap_or(i64::MAX);
        write!(f, "about {:#}", SignedDuration::from_secs(seconds))
    }
}

impl Downtime {
    pub(crate) fn begin(&mut self, time: Timestamp) {
        self.since.get_or_insert(time);
    }

    pub(crate) fn end(&mut self, time: Timestamp) {
        self.lasts_until(time);
        self.since = None;
    }

    /// Notes a lower bound: the API is ready, but no client has reached it yet.
    pub(crate) fn lasts_until(&mut self, time: Timestamp) {
        let seconds = self.since.map(|since| time.duration_since(since).as_secs());
        self.longest = self.longest.max(seconds.map(|seconds| seconds.max(0).unsigned_abs()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_outage_counts_from_its_first_stop() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let mut downtime = Downtime::default();
        downtime.end(at(5));
        assert_eq!(downtime.longest, None);
        downtime.begin(at(10));
        downtime.begin(at(20));
        downtime.end(at(50));
        downtime.begin(at(100));
        downtime.end(at(110));
        assert_eq!(downtime, Downtime { since: None, longest: Some(40) });
    }

    #[test]
    fn a_gigabyte_counts_less_if_it_is_sent_before_the_stop() {
        let starts = Starts { etcd: 12, api: 20 };
        let estimates = [Starts::prepared_restore, Starts::plain_restore, Starts::moving]
            .map(|estimate| estimate(starts, 1_000_000_000).to_string());
        assert_eq!(estimates, ["about 1m", "about 2m", "about 1m 20s"]);
    }
}
