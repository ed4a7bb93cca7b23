//! The extent of a test run. `cargo xtask test` sets `HCP_TEST_ALL` for `--all`.

use std::io::Write as _;

/// Returns `true` if `HCP_TEST_ALL` asks for the long repeats.
#[must_use]
pub fn is_full_run() -> bool {
    std::env::var_os("HCP_TEST_ALL").is_some()
}

/// Chooses a number of seeds or cases: `full` in a [full run](is_full_run), and `default` otherwise.
pub fn repeats<T>(default: T, full: T) -> T {
    if is_full_run() { full } else { default }
}

/// Prints that the current test is not part of this run.
#[deprecated(since = "0.1.4", note = "the test would count as passed; use `#[ignore]`")]
pub fn leave_out(reason: &str) {
    let thread = std::thread::current();
    let line = format!("\nLEFT OUT: {} ({reason})\n", thread.name().unwrap_or("a test"));
    // The test harness would hide `eprintln!`. Without standard error, there is nobody to tell.
    let _ = std::io::stderr().write_all(line.as_bytes());
}
