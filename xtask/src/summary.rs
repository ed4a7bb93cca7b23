//! The end of `cargo xtask test`: the time of every program and stage, what was left out, and the failures.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use crate::error::{Error, Result};
use crate::extent::Extent;
use crate::run::{Ended, Took, processor_time, variable};

/// The result of a stage that did not fail.
pub(crate) enum Verdict {
    Passed,
    /// `--resume` has skipped the stage.
    PassedBefore,
    NotRun(String),
    /// This kind of machine cannot run the stage. That is no failure in CI either.
    Unsupported(String),
}

/// The result and the duration of a stage.
pub(crate) struct Outcome {
    pub(crate) stage: &'static str,
    pub(crate) took: Took,
    pub(crate) result: Result<Verdict>,
}

/// The notes that the stages collect for the summary.
#[derive(Debug, Default)]
pub(crate) struct Notes {
    programs: Mutex<Vec<String>>,
    left_out: Mutex<BTreeSet<String>>,
    passed: AtomicUsize,
    failed: AtomicUsize,
    ignored: AtomicUsize,
    /// The share of the slow tests, and the command that repeats it.
    pub(crate) share: OnceLock<String>,
}

impl Notes {
    /// Notes the time of a program, and its ignored tests.
    pub(crate) fn ran(&self, program: &str, ended: &Ended) {
        let verdict = if ended.failure.is_some() { "FAILED" } else { "passed" };
        self.programs
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(row(program, ended.took, verdict));
        self.passed.fetch_add(count(&ended.output, " passed"), Ordering::Relaxed);
        self.failed.fetch_add(count(&ended.output, " failed"), Ordering::Relaxed);
        self.ignored.fetch_add(count(&ended.output, " ignored"), Ordering::Relaxed);
        let tests = ended.output.lines().filter_map(|line| line.strip_prefix("test "));
        for (test, why) in tests.filter_map(|line| line.split_once(" ... ignored, ")) {
            // Another test starts such a one as its child process.
            if !why.starts_with("run by") {
                self.leave_out(format!("{program}: {test} ({why})"));
            }
        }
    }

    /// Notes something that is not part of this run.
    pub(crate) fn leave_out(&self, what: String) {
        self.left_out.lock().unwrap_or_else(PoisonError::into_inner).insert(what);
    }
}

/// Returns the number before `word` in the closing line of a test program.
fn count(output: &str, word: &str) -> usize {
    let closing = output.lines().rfind(|line| line.starts_with("test result: "));
    let number = closing.and_then(|line| line.split_once(word)?.0.rsplit(' ').next()?.parse().ok());
    number.unwrap_or(0)
}

/// Ends the short run with the number of its tests, and the command for the rest.
pub(crate) fn print_short(outcomes: &[Outcome], notes: Notes, wall: Duration) {
    section("left out", notes.left_out.into_inner().unwrap_or_default());
    let [passed, failed, ignored] =
        [notes.passed, notes.failed, notes.ignored].map(AtomicUsize::into_inner);
    let stages = outcomes.iter().map(|Outcome { stage, result, .. }| {
        format!(
            "{stage} {}",
            match result {
                Ok(Verdict::Passed) => "passed",
                Ok(Verdict::PassedBefore) => "passed earlier",
                Ok(Verdict::NotRun(_) | Verdict::Unsupported(_)) => "NOT RUN",
                Err(_) => "FAILED",
            }
        )
    });
    let processor = processor_time(std::process::id());
    let processor = processor.map(|time| format!(", and {} s of processor time", time.as_secs()));
    section(
        "summary",
        [
            stages.collect::<Vec<_>>().join(", "),
            format!("tests: {passed} passed, {failed} failed, {ignored} skipped"),
            format!("time: {} s{}", wall.as_secs(), processor.unwrap_or_default()),
            "tested: hcp-core, hcp-etcd, hcp-metrics and hcp-nodepool, with a repair, a backup and a restore on real etcd".to_owned(),
            "for hcpctl, the runbooks and the tests with Kubernetes: cargo xtask test --rest".to_owned(),
        ],
    );
}

/// Prints what was left out, and the times.
pub(crate) fn print(outcomes: &[Outcome], notes: Notes, wall: Duration) {
    section("left out", notes.left_out.into_inner().unwrap_or_default());
    section(
        "programs (wall time, processor time)",
        notes.programs.into_inner().unwrap_or_default(),
    );
    let stages = outcomes.iter().map(|Outcome { stage, took, result }| match result {
        Ok(Verdict::Passed) => row(stage, *took, "passed"),
        Ok(Verdict::PassedBefore) => row(stage, *took, "skipped: has passed on this commit"),
        Ok(Verdict::NotRun(why) | Verdict::Unsupported(why)) => {
            row(stage, *took, &format!("NOT RUN: {why}"))
        }
        Err(_) => row(stage, *took, "FAILED"),
    });
    let total = Took { wall, processor: processor_time(std::process::id()) };
    section("summary", stages.chain([row("total", total, "")]));
    section("share", notes.share.into_inner());
}

/// Prints lines under a title, unless there are none.
pub(crate) fn section(title: &str, lines: impl IntoIterator<Item = String>) {
    let lines: Vec<_> = lines.into_iter().collect();
    if !lines.is_empty() {
        println!("\n=== {title}\n{}", lines.join("\n"));
    }
}

fn row(name: &str, took: Took, verdict: &str) -> String {
    let seconds = |time: Duration| format!("{:.1} s", time.as_secs_f64());
    let processor = took.processor.map(seconds).unwrap_or_default();
    format!("{name:<34} {:>9} {processor:>9}  {verdict}", seconds(took.wall))
}

/// Prints every failure in full. In CI, a stage that could not run counts as a failure.
pub(crate) fn print_failures(outcomes: &[Outcome], extent: Extent) -> Result<()> {
    let is_ci = variable("CI").is_some();
    let failed: Vec<_> = outcomes
        .iter()
        .filter_map(|outcome| {
            let why = match &outcome.result {
                Err(error) => error.to_string(),
                Ok(Verdict::NotRun(why)) if is_ci => format!("could not run: {why}"),
                Ok(_) => return None,
            };
            Some((outcome.stage, why))
        })
        .collect();
    if failed.is_empty() {
        return Ok(());
    }
    for (name, error) in &failed {
        println!("\n--- {name} failed\n{error}");
    }
    // `--only` would add the tests with Kubernetes to a short run.
    let repeated = failed.iter().filter(|_| extent != Extent::Short);
    let names: Vec<_> = repeated.map(|(name, _)| format!(" --only {name}")).collect();
    Err(Error::new(
        "cargo xtask test",
        format!("{} of {} stages failed, see above", failed.len(), outcomes.len()),
        format!("fix them, then run: cargo xtask test{}", names.concat()),
    ))
}

#[cfg(test)]
mod tests {
    use super::Notes;
    use crate::run::Run;

    #[test]
    fn a_test_that_leaves_the_run_is_named() {
        let notes = Notes::default();
        let output = "ok\ntest b ... ignored, long\ntest c ... ok\ntest result: ok. 12 passed; 0 failed; 1 ignored";
        notes.ran("hcp/src", &Run::new("echo").args([output]).listen());
        let counts =
            [notes.passed, notes.failed, notes.ignored].map(super::AtomicUsize::into_inner);
        assert_eq!(counts, [12, 0, 1]);
        let named = Vec::from_iter(notes.left_out.into_inner().unwrap());
        assert_eq!(named, ["hcp/src: b (long)"]);
    }
}
