//! The core and the processor time of a process.

use std::error::Error;
use std::{fs, io};

/// The unit of the times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

/// Keeps this thread, and every thread and process that it starts, on the last core that it may use. Returns the number of the
/// core.
///
/// # Errors
/// The system refuses it.
#[cfg(target_os = "linux")]
pub fn pin() -> io::Result<Option<usize>> {
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

    let allowed = sched_getaffinity(None)?;
    let cpu = (0..CpuSet::MAX_CPU).rev().find(|cpu| allowed.is_set(*cpu));
    let cpu = cpu.ok_or_else(|| io::Error::other("no core is allowed"))?;
    let mut one = CpuSet::new();
    one.set(cpu);
    sched_setaffinity(None, &one)?;
    Ok(Some(cpu))
}

/// Does nothing, because this system cannot keep a process on one core.
///
/// # Errors
/// None.
#[cfg(not(target_os = "linux"))]
pub fn pin() -> io::Result<Option<usize>> {
    Ok(None)
}

/// Returns the time of a process in user mode and in the kernel.
///
/// # Errors
/// The process has ended, or the system has no `/proc`.
pub fn processor_seconds(pid: u32) -> Result<f64, Box<dyn Error + Send + Sync>> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let times = stat.rsplit_once(") ").ok_or("no name in stat")?.1.split(' ').skip(11).take(2);
    Ok(times.map(str::parse::<f64>).sum::<Result<f64, _>>()? / TICKS_PER_SECOND)
}
