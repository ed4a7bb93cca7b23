//! Runs and times programs.

use std::error::Error;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

pub(super) type Failure = Box<dyn Error + Send + Sync>;

/// The number of rounds. Both sides are measured in turns, so that other work on the machine affects them equally.
pub(super) const ROUNDS: usize = 5;

pub(super) fn run(command: &mut Command) -> Result<(Duration, String), Failure> {
    let begun = now();
    let output = command.stdin(Stdio::null()).output()?;
    let took = begun.elapsed();
    if output.status.success() {
        return Ok((took, String::from_utf8(output.stdout)?));
    }
    Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)).into())
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
pub(super) fn now() -> Instant {
    Instant::now()
}
