//! Measures the CPU time of the benchmark.
//!
//! On a shared machine, elapsed time would also measure other processes. The peers measure their CPU time in the same
//! way.

use std::time::Duration;

/// Returns the CPU time of this process.
#[cfg(target_os = "linux")]
pub(crate) fn worked() -> Duration {
    use rustix::time::{ClockId, clock_gettime};

    let time = clock_gettime(ClockId::ProcessCPUTime);
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or_default())
}

/// Returns the elapsed time, because this system has no clock for CPU time.
#[cfg(not(target_os = "linux"))]
#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
pub(crate) fn worked() -> Duration {
    use std::sync::OnceLock;
    use std::time::Instant;

    static BEGUN: OnceLock<Instant> = OnceLock::new();
    BEGUN.get_or_init(Instant::now).elapsed()
}

/// Returns the CPU time of a call, and its result.
pub(crate) fn time<T>(call: impl FnOnce() -> T) -> (Duration, T) {
    let begun = worked();
    let result = call();
    (worked().saturating_sub(begun), result)
}
