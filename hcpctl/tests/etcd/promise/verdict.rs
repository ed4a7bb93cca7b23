//! [`Verdict`]: compares the promises of a played seed with the ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};
use std::path::Path;
use std::time::Duration;

use fastrand::Rng;

use super::bed;
use super::ledger::{Ledger, Write};
use super::plan::Plan;
use super::play::{Played, Probe, Promise};
use super::restore::restore;

/// A healthy service is ready for this share of the probes, in percent.
const NEARLY_ALWAYS: usize = 95;
const RANDOM_SAMPLES: usize = 2;

pub(super) struct Verdict {
    summary: String,
    pub(super) faults: Vec<String>,
    /// The events and the log, which only a failed seed prints.
    transcript: String,
}

pub(super) async fn judge(hcpctl: &Path, plan: &Plan, played: &Played) -> Verdict {
    let begun = played.begun.unwrap_or_else(|| played.events[0].0);
    let seconds = |time: Duration| time.as_secs_f64() - begun.as_secs_f64();
    let mut found = played.faults.clone();

    let samples = samples(plan.seed, &played.probes);
    for probe in samples.iter().map(|index| &played.probes[*index]) {
        let promise = probe.promise.as_ref().unwrap();
        let broken = Box::pin(check(hcpctl, plan, &played.ledger, probe.time, promise)).await;
        found.extend(broken.err().map(|text| (probe.time, format!("ready, but {text}"))));
    }

    let probes: Vec<_> = played.probes.iter().filter(|probe| probe.time >= begun).collect();
    let ready = probes.iter().filter(|probe| probe.promise.is_some()).count();
    if plan.is_healthy() && ready * 100 < probes.len() * NEARLY_ALWAYS {
        found.push((begun, "a healthy service is often not ready".to_owned()));
    }
    let last_unready = probes.iter().rfind(|probe| probe.promise.is_none());
    let recovery =
        last_unready.map_or(Duration::ZERO, |probe| probe.time.saturating_sub(played.healed));

    // Many probes in a row find the same fault.
    let mut times = BTreeMap::<_, Vec<_>>::new();
    for (time, text) in found {
        times.entry(text).or_default().push(seconds(time));
    }
    let line = |(text, times): (String, Vec<f64>)| match times[..] {
        [first, .., last] => format!("from {first:.1}s to {last:.1}s: {text}"),
        _ => format!("at {:.1}s: {text}", times[0]),
    };
    let mut transcript = format!("  0.0s is the Unix time {:.3}\n", begun.as_secs_f64());
    for (time, text) in &played.events {
        writeln!(transcript, "  {:5.1}s {text}", seconds(*time)).unwrap();
    }
    Verdict {
        summary: format!(
            "seed {}: {plan}\n  {} writes, {ready} of {} probes ready, {} restores, ready {recovery:.1?} \
             after the faults",
            plan.seed,
            played.ledger.writes.len(),
            probes.len(),
            samples.len(),
        ),
        faults: times.into_iter().map(line).collect(),
        transcript: transcript + &played.log,
    }
}

/// Chooses the ready probes whose copies are restored, because all would take too long.
///
/// These are the first and the last of each ready stretch, the last of each fault of the store, the
/// one at which the store had been unchanged for the longest time, and random ones.
fn samples(seed: u64, probes: &[Probe]) -> BTreeSet<usize> {
    let copy = |index: usize| Some(&probes.get(index)?.promise.as_ref()?.copy);
    let ready: Vec<_> = (0..probes.len()).filter(|index| copy(*index).is_some()).collect();
    let is_edge = |index: &usize| {
        copy(index + 1).is_none()
            || index.checked_sub(1).and_then(copy).is_none()
            || probes[*index].is_harmed && !probes[index + 1].is_harmed
    };
    let mut samples: BTreeSet<_> = ready.iter().copied().filter(is_edge).collect();
    let unchanged = ready.chunk_by(|a, b| copy(*a).unwrap().keys().eq(copy(*b).unwrap().keys()));
    let ends = unchanged.map(|stretch| (stretch[0], stretch[stretch.len() - 1]));
    let stalest = ends.max_by_key(|(first, last)| probes[*last].time.abs_diff(probes[*first].time));
    samples.extend(stalest.map(|(_, last)| last));
    samples.extend(Rng::with_seed(seed).choose_multiple(ready, RANDOM_SAMPLES));
    samples
}

async fn check(
    hcpctl: &Path,
    plan: &Plan,
    ledger: &Ledger,
    time: Duration,
    promise: &Promise,
) -> Result<(), String> {
    // A write may be stored before the writer has its answer.
    let mut sent = ledger.writes.iter().take(ledger.before(time + plan.limit()) + 1);
    let is_after_deletion = sent.any(|entry| entry.write == Write::DeleteRange);
    let restored = restore(hcpctl, bed::name(plan.service), &promise.copy, is_after_deletion).await;
    let restored = restored.map_err(|message| format!("the restore fails: {message}"))?;
    let promised = ledger.before(promise.before);
    if restored.writes < promised {
        let age = time.saturating_sub(ledger.writes[restored.writes].time);
        let lost = promised - restored.writes;
        return Err(format!(
            "the restore lacks {lost} promised writes; the oldest is {age:.1?} old"
        ));
    }
    let expected = ledger.state(restored.writes);
    if restored != expected {
        return Err(format!("the restore has {restored:?} instead of {expected:?}"));
    }
    Ok(())
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.faults.is_empty() {
            return write!(f, "passed {}", self.summary);
        }
        writeln!(f, "FAILED {}", self.summary)?;
        self.faults.iter().try_for_each(|fault| writeln!(f, "  FAULT {fault}"))?;
        f.write_str(&self.transcript)
    }
}
