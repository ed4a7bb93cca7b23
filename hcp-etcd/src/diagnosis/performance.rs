//! [`Performance`]: slow disk syncs and frequent elections. No plan depends on them.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::health::{Counters, Observation};
use crate::topology::MemberName;

/// The time for which an election or a measurement counts.
const WINDOW: SignedDuration = SignedDuration::from_mins(15);
/// The shortest measurement that can clear a warning about syncs.
const SAMPLE: SignedDuration = SignedDuration::from_mins(1);
/// The mean time of a slow disk. etcd's goal is 10 ms for 99 % of the syncs.
const SLOW_MEAN: Duration = Duration::from_millis(50);
/// The number of slow syncs that are more than one stall.
pub(crate) const SLOW_SYNCS: u64 = 5;
/// The number of elections that a rolling restart of three members does not explain.
pub(crate) const ELECTIONS: u64 = 5;

/// Warnings about a cluster that serves. `Display` prints one line for each.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Performance {
    /// The members with a slow disk, and the mean time of their syncs in milliseconds.
    pub slow_syncs: BTreeMap<MemberName, u64>,
    /// The recent elections, if they are too frequent.
    pub elections: Option<Elections>,
    /// The members that were asked for their counters, and gave none.
    pub unmeasured: Vec<MemberName>,
}

/// The number of elections in a period that ends now.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Elections {
    /// The number.
    pub count: u64,
    /// The length of the period.
    pub seconds: u64,
}

/// Finds the [`Performance`] in a series of observations. Keep one for each cluster, in memory.
#[derive(Debug, Clone, Default)]
pub struct PerformanceWindow {
    /// Each recent raft term, with the last time at which it was seen.
    terms: VecDeque<(u64, Timestamp)>,
    disks: BTreeMap<MemberName, Disk>,
}

#[derive(Debug, Clone, Copy)]
struct Disk {
    since: Timestamp,
    counters: Counters,
    slow_mean: Option<u64>,
}

impl Performance {
    /// Returns `true` if a disk is slow, or elections are frequent.
    #[must_use]
    pub fn has_warning(&self) -> bool {
        !self.slow_syncs.is_empty() || self.elections.is_some()
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl PerformanceWindow {
    /// Adds an observation, and returns the warnings at its time.
    pub fn observe(&mut self, observation: &Observation) -> Performance {
        let now = observation.at;
        let mut found = Performance { elections: self.elections(observation), ..<_>::default() };
        for member in &observation.members {
            if member.peers_failed {
                found.unmeasured.push(member.name.clone());
            }
            let Some(counters) = member.counters else { continue };
            let fresh = Disk { since: now, counters, slow_mean: None };
            let disk = self.disks.entry(member.name.clone()).or_insert(fresh);
            match counters.since(disk.counters).map(slow_mean) {
                None => *disk = fresh,
                Some(None) if now.duration_since(disk.since) < SAMPLE => {}
                Some(slow_mean) => *disk = Disk { slow_mean, ..fresh },
            }
        }
        let recent = self.disks.iter().filter(|(_, disk)| now.duration_since(disk.since) < WINDOW);
        found.slow_syncs =
            recent.filter_map(|(name, disk)| Some((name.clone(), disk.slow_mean?))).collect();
        found
    }

    fn elections(&mut self, Observation { at, members, .. }: &Observation) -> Option<Elections> {
        // A member that is cut off may raise its own term again and again.
        let serving = members.iter().filter(|member| member.read.is_ok());
        let term =
            serving.filter_map(|member| Some(member.status.as_ref().ok()?.raft_term)).max()?;
        self.terms.retain(|(old, seen)| *old < term && at.duration_since(*seen) < WINDOW);
        self.terms.push_back((term, *at));
        let count = term - self.terms.front()?.0;
        (count >= ELECTIONS).then(|| Elections { count, seconds: WINDOW.as_secs().unsigned_abs() })
    }
}

/// Returns the mean time of the syncs in milliseconds, if this increase shows a slow disk.
pub(crate) fn slow_mean(increase: Counters) -> Option<u64> {
    let mean = increase.sync_time.as_millis().checked_div(increase.syncs.into())?;
    let is_slow = increase.slow_syncs >= SLOW_SYNCS && mean >= SLOW_MEAN.as_millis();
    mean.try_into().ok().filter(|_| is_slow)
}

impl fmt::Display for Performance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (member, mean) in &self.slow_syncs {
            writeln!(
                f,
                "{member} has a slow disk: a sync takes {mean} ms on average; etcd needs \
                10 ms or less"
            )?;
        }
        if let Some(Elections { count, seconds }) = self.elections {
            writeln!(
                f,
                "frequent leader elections: {count} in the last {seconds} s; check the members' \
                 disks, processors and network"
            )?;
        }
        self.unmeasured
            .iter()
            .try_for_each(|member| writeln!(f, "the disk sync times of {member} were not measured"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recovery::look;

    /// Each step is the minute, the term, and the totals of syncs, slow syncs and seconds.
    fn last(steps: &[(i64, u64, [u64; 3])]) -> (Option<u64>, Option<u64>) {
        let (mut window, mut found) = (PerformanceWindow::default(), Performance::default());
        for &(minute, term, [syncs, slow_syncs, seconds]) in steps {
            let mut seen = look(&[(9, 9)], None);
            seen.at += SignedDuration::from_mins(minute);
            seen.members[0].status.as_mut().unwrap().raft_term = term;
            let sync_time = Duration::from_secs(seconds);
            seen.members[0].counters =
                (syncs > 0).then_some(Counters { syncs, slow_syncs, sync_time, leader_changes: 1 });
            found = window.observe(&seen);
        }
        (found.slow_syncs.into_values().next(), found.elections.map(|recent| recent.count))
    }

    #[test]
    fn only_the_present_counts() {
        let (start, none) = ((0, 40, [1000, 900, 300]), [0; 3]);
        let slow = (10, 40, [1100, 1000, 330]);
        for (case, steps, expected) in [
            ("an old spike", vec![start, (10, 40, [2000, 900, 302])], (None, None)),
            ("a slow disk", vec![start, slow], (Some(300), None)),
            ("between two readings", vec![start, slow, (15, 40, none)], (Some(300), None)),
            ("an old reading", vec![start, slow, (26, 40, none)], (None, None)),
            ("fast again", vec![start, slow, (20, 40, [2100, 1000, 332])], (None, None)),
            ("one stall", vec![start, (10, 40, [1100, 901, 330])], (None, None)),
            ("a restart", vec![start, slow, (11, 41, [9, 9, 9])], (None, None)),
            ("a rolling restart", vec![start, (5, 43, none)], (None, None)),
            ("elections", vec![start, (1, 44, none), (2, 48, none)], (None, Some(8))),
            ("old elections", vec![start, (2, 48, none), (16, 48, none)], (None, None)),
            ("a restore", vec![start, (2, 48, none), (3, 2, none)], (None, None)),
        ] {
            assert_eq!(last(&steps), expected, "{case}");
        }
    }
}
