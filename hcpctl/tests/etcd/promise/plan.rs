//! [`Plan`]: all that a seed decides.

use std::fmt;
use std::time::Duration;

use fastrand::Rng;

/// The promise allows this time beyond one period.
const SLACK: Duration = Duration::from_secs(5);
/// No fault begins later than this after the service was first ready.
const LAST_BEGINNING: Duration = Duration::from_secs(16);

#[derive(Debug)]
pub(super) struct Plan {
    pub(super) seed: u64,
    pub(super) service: Kind,
    pub(super) is_bucket: bool,
    pub(super) period: Duration,
    /// etcd keeps only a few seconds of its history.
    pub(super) compacts: bool,
    pub(super) store_faults: Vec<Timed<StoreFault>>,
    pub(super) process_faults: Vec<Timed<ProcessFault>>,
    pub(super) deletion: Option<Deletion>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Protect,
    Record,
    Serve,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Timed<Fault> {
    pub(super) fault: Fault,
    /// The time since the service was first ready.
    pub(super) at: Duration,
    pub(super) lasts: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StoreFault {
    /// Each request to the bucket takes this time.
    Slow(Duration),
    /// Each write to the bucket arrives this much later. Reads are quick.
    SlowWrites(Duration),
    /// No request or system call gets an answer.
    Silent,
    Full,
    /// The bucket closes each connection.
    Down,
    /// The bucket does not exist, or the directory is an empty mount point.
    Absent,
    /// The cluster's folder is moved away, and later put back.
    FolderMoved,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProcessFault {
    /// SIGSTOP, and later SIGCONT.
    Frozen,
    /// SIGTERM, and later a new start.
    Restarted,
}

/// One request deletes a range.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deletion {
    pub(super) at: Duration,
    pub(super) keys: u32,
}

impl Plan {
    pub(super) fn of(seed: u64) -> Self {
        let random = &mut Rng::with_seed(seed);
        let mut plan = Self {
            seed,
            service: match seed % 3 {
                0 => Kind::Protect,
                1 => Kind::Record,
                _ => Kind::Serve,
            },
            is_bucket: random.bool(),
            period: Duration::from_secs(random.u64(1..=2)),
            compacts: random.u8(..3) == 0,
            store_faults: Vec::new(),
            process_faults: Vec::new(),
            deletion: None,
        };
        if seed % 5 == 4 {
            return plan;
        }
        while plan.is_healthy() {
            if random.u8(..5) > 0 {
                plan.store_faults = plan.series(random, |random| plan.store_fault(random));
            }
            if random.u8(..5) < 2 {
                let faults = [ProcessFault::Frozen, ProcessFault::Restarted];
                plan.process_faults = plan.series(random, |random| random.choice(faults).unwrap());
            }
            if random.u8(..3) == 0 {
                let (at, keys) = (millis(random, 1_000, 16_000), random.u32(5_000..25_000));
                plan.deletion = Some(Deletion { at, keys });
            }
        }
        plan
    }

    pub(super) fn is_healthy(&self) -> bool {
        self.store_faults.is_empty() && self.process_faults.is_empty() && self.deletion.is_none()
    }

    /// Returns the age from which a ready service has stored a write.
    pub(super) fn limit(&self) -> Duration {
        self.period + SLACK
    }

    /// Draws faults that follow each other. Most outlast the limit.
    fn series<F>(&self, random: &mut Rng, fault: impl Fn(&mut Rng) -> F) -> Vec<Timed<F>> {
        let (mut series, mut at) = (Vec::new(), millis(random, 1_000, 8_000));
        while at < LAST_BEGINNING {
            let lasts = match random.u8(..3) {
                0 => millis(random, 500, 5_000),
                _ => self.limit() + millis(random, 500, 5_000),
            };
            series.push(Timed { fault: fault(random), at, lasts });
            at += lasts + millis(random, 1_000, 10_000);
        }
        series
    }

    fn store_fault(&self, random: &mut Rng) -> StoreFault {
        use StoreFault::{Absent, Down, FolderMoved, Full, Silent, Slow, SlowWrites};
        let mut faults = vec![Silent, Full, Absent, FolderMoved];
        if self.is_bucket {
            let delays = (millis(random, 300, 3_500), millis(random, 3_000, 12_000));
            faults.extend([Slow(delays.0), SlowWrites(delays.1), Down]);
        }
        random.choice(faults).unwrap()
    }
}

fn millis(random: &mut Rng, least: u64, most: u64) -> Duration {
    Duration::from_millis(random.u64(least..=most))
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let store = if self.is_bucket { "bucket" } else { "directory" };
        write!(f, "{:?}, {store}, period {:?}", self.service, self.period)?;
        if self.compacts {
            f.write_str(", compactions")?;
        }
        self.store_faults.iter().try_for_each(|fault| write!(f, ", {fault}"))?;
        self.process_faults.iter().try_for_each(|fault| write!(f, ", {fault}"))?;
        let Some(Deletion { at, keys }) = self.deletion else { return Ok(()) };
        write!(f, ", {keys} keys deleted at {at:.1?}")
    }
}

impl<Fault: fmt::Debug> fmt::Display for Timed<Fault> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1?} at {:.1?} for {:.1?}", self.fault, self.at, self.lasts)
    }
}
