//! Makes glibc return the buffers of a backup to the system.
//!
//! By default, glibc raises its threshold for `mmap` to the largest block that was freed. Each
//! thread's arena then keeps several megabytes, and each backup runs on other threads. A fixed
//! threshold prevents this. Without `unsafe`, only the environment of a new process can set it.

use std::env::{current_exe, var_os};
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

const THRESHOLD: &str = "MALLOC_MMAP_THRESHOLD_";
/// glibc's own initial value.
const THRESHOLD_BYTES: &str = "131072";
/// Prevents a loop, because glibc removes its own variables for a program with capabilities.
const RESTARTED: &str = "HCPCTL_RESTARTED";

/// Replaces this process by the same command with a fixed threshold, unless the user has set one.
/// The process keeps its id and its files. Call this before any thread starts or input is read.
pub(crate) fn restart_with_fixed_threshold() -> io::Result<()> {
    if var_os(THRESHOLD).is_some() || var_os(RESTARTED).is_some() {
        return Ok(());
    }
    // Unlike `args_os`, the kernel's list is also right for a program that `ld.so` has started.
    let line = fs::read("/proc/self/cmdline")?;
    let line = line.strip_suffix(b"\0").unwrap_or(&line);
    let mut words = line.split(|byte| *byte == 0).map(OsStr::from_bytes);
    let mut command = Command::new(current_exe()?);
    command.arg0(words.next().unwrap_or_default()).args(words);
    Err(command.env(THRESHOLD, THRESHOLD_BYTES).env(RESTARTED, "1").exec())
}
