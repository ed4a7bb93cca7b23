//! [`Janitor`]: a small process that cleans up after this one is killed.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// The input ends when this process does. A program may write until the signal reaches it, so the directory is removed twice.
const SCRIPT: &str = r#"trap '' HUP INT TERM; read -r _; kill -s TERM 0; rm -rf -- "$1"; sleep 1; rm -rf -- "$1"; kill -s KILL 0"#;

/// Removes a directory and ends its own process group, unless the value is dropped first.
#[derive(Debug)]
pub(in crate::backup) struct Janitor(Child);

impl Janitor {
    /// Fails on a system without `/bin/sh`.
    pub(in crate::backup) fn start(directory: &Path) -> io::Result<Self> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT, "hcp-janitor"]).arg(directory);
        // A terminal and `timeout` signal our whole group.
        shell.process_group(0).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        shell.spawn().map(Self)
    }

    /// Returns the group for programs that must not outlive this process.
    pub(in crate::backup) fn process_group(&self) -> Option<i32> {
        self.0.id().try_into().ok()
    }
}

impl Drop for Janitor {
    fn drop(&mut self) {
        // An error means that it has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
