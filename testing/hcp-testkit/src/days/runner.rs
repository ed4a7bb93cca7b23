//! Plays many days, and shrinks a day that has failed.

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use super::{Day, Report};

/// Calls `play` for the day of each seed, on `jobs` threads. The results have no order.
pub fn in_parallel<T: Send>(seeds: &[u64], jobs: usize, play: impl Fn(Day) -> T + Sync) -> Vec<T> {
    let next = AtomicUsize::new(0);
    let work = || {
        let own = std::iter::from_fn(|| seeds.get(next.fetch_add(1, Ordering::Relaxed)));
        own.map(|seed| play(Day::of(*seed))).collect::<Vec<_>>()
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..jobs.max(1)).map(|_| scope.spawn(work)).collect();
        let results = threads.into_iter().map(thread::ScopedJoinHandle::join);
        results.flat_map(|result| result.unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

/// Leaves out events for as long as the first fault keeps its kind. Returns the report of the shortest day.
pub fn shrink(mut report: Report, play: impl Fn(&Day) -> Report) -> Report {
    let first_kind = |report: &Report| report.faults.first().map(|fault| fault.kind);
    let Some(kind) = first_kind(&report) else { return report };
    let mut width = report.day.steps.len().div_ceil(2).max(1);
    loop {
        let length = report.day.steps.len();
        for start in (0..length).step_by(width).rev() {
            let mut day = report.day.clone();
            day.steps.drain(start..day.steps.len().min(start + width));
            let shorter = play(&day);
            if first_kind(&shorter) == Some(kind) {
                report = shorter;
            }
        }
        if width == 1 && report.day.steps.len() == length {
            return report;
        }
        width = width.div_ceil(2);
    }
}

#[cfg(all(test, feature = "s3"))]
mod tests {
    use super::*;
    use crate::days::{FaultKind, RealWorld};

    #[test]
    fn only_the_events_that_cause_the_fault_remain() {
        let play = |day: &Day| {
            let causes = day.steps.iter().filter(|step| [1, 4].contains(&step.number));
            let kind = if causes.count() == 2 { FaultKind::SilentLoss } else { FaultKind::SetUp };
            Report {
                day: day.clone(),
                faults: vec![kind.because("")],
                restores: 0,
                transcript: vec![],
            }
        };
        let shortest = shrink(play(&Day::of(1)), play).day;
        assert_eq!(shortest.steps.iter().map(|step| step.number).collect::<Vec<_>>(), [1, 4]);
    }

    #[test]
    fn a_missing_program_fails_each_day() {
        let reports = in_parallel(&[1, 2, 3], 2, |day| RealWorld::play("missing".as_ref(), &day));
        let kinds: Vec<_> = reports.iter().map(|report| report.faults[0].kind).collect();
        assert_eq!(kinds, [FaultKind::SetUp; 3]);
    }
}
