//! Decides which revision etcd had at a time, from the arrivals in the segments around it.

use std::time::Duration;

use jiff::Timestamp;

use crate::backup::formats::batch::Backlog;
use crate::backup::formats::clock_watch::{SKEW, Times};
use crate::time::{after, before};

/// The precision of the times of arrivals and of files.
pub(in crate::backup) const TICK: Duration = Duration::from_millis(1);

/// The times in one segment.
#[derive(Clone)]
pub(in crate::backup) struct Arrivals {
    pub(in crate::backup) revisions: Vec<(u64, Timestamp)>,
    pub(in crate::backup) until: Timestamp,
    pub(in crate::backup) backlog: Option<Backlog>,
}

/// A time whose revision is unknown, and the ends of the interval for which the same holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) struct Doubt {
    pub(in crate::backup) cause: Cause,
    pub(in crate::backup) before: Option<Timestamp>,
    pub(in crate::backup) after: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) enum Cause {
    NoSpan,
    NotListening { last_good: u64 },
    Repeated,
}

impl Doubt {
    pub(in crate::backup) fn repeated(times: &Times) -> Self {
        let (before, after) = (before(*times.start(), TICK), after(*times.end(), TICK));
        Self { cause: Cause::Repeated, before: Some(before), after: Some(after) }
    }
}

/// Returns the last revision that had arrived by `time`, and at least `base`.
pub(in crate::backup) fn revision_at(
    segments: &[Arrivals],
    base: u64,
    time: Timestamp,
) -> Result<u64, Doubt> {
    // Version 0.1.1 has continued a chain after its clock stepped back.
    let (mut reached, mut proved) = (0, Timestamp::MIN);
    for segment in segments {
        let new = segment.revisions.iter().filter(|(number, _)| *number > reached);
        if let Some(earliest) = new.map(|(_, at)| *at).min()
            && after(earliest, SKEW) < proved
            && (earliest..=proved).contains(&time)
        {
            return Err(Doubt::repeated(&(earliest..=proved)));
        }
        reached = segment.revisions.last().map_or(reached, |(last, _)| reached.max(*last));
        proved = proved.max(segment.until);
    }
    let arrived = segments.iter().flat_map(|segment| &segment.revisions);
    let found = arrived.filter(|(_, at)| *at <= time).fold(base, |found, next| found.max(next.0));
    for Arrivals { revisions, backlog, .. } in segments {
        let Some(backlog) = backlog.filter(|backlog| backlog.since < time) else { continue };
        let late = revisions.iter().filter(|(number, _)| *number <= backlog.last);
        if late.clone().any(|(number, _)| *number == found.saturating_add(1)) {
            let (before, after) = (Some(backlog.since), late.map(|(_, at)| *at).max());
            return Err(Doubt { cause: Cause::NotListening { last_good: found }, before, after });
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_that_an_old_chain_has_twice_is_refused() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let segments = [(2, 70), (3, 99), (4, 82), (5, 110)].map(|(number, second)| Arrivals {
            revisions: vec![(number, at(second))],
            until: at(second + 1),
            backlog: None,
        });
        let found = [75, 95, 105].map(|second| revision_at(&segments, 1, at(second)));
        assert_eq!(found, [Ok(2), Err(Doubt::repeated(&(at(82)..=at(100)))), Ok(4)]);
    }
}
