//! A server that runs as a child process.

use std::fmt;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process};

use crate::TestkitError;

/// The number of log lines in an error message.
const LOG_LINES: usize = 8;
/// The number of characters that are shown of each line.
const LOG_COLUMNS: usize = 300;

/// A running server and its log file.
///
/// Dropping the value kills the process and waits until it is gone. After a panic, it also prints the end of the log.
#[derive(Debug)]
pub(crate) struct ServerProcess {
    name: &'static str,
    child: Child,
    log: PathBuf,
}

impl ServerProcess {
    /// Starts `command` in `dir`. Its output goes to the file `<name>.log` there.
    pub(crate) fn start(
        name: &'static str,
        mut command: Command,
        dir: &Path,
    ) -> Result<Self, TestkitError> {
        let log = dir.join(format!("{name}.log"));
        let failed = || TestkitError::io("write", &log);
        let out = File::create(&log).map_err(failed())?;
        let err = out.try_clone().map_err(failed())?;
        let program = PathBuf::from(command.get_program());
        let child = command
            .current_dir(dir)
            .stdin(Stdio::null())
            .stdout(out)
            .stderr(err)
            .spawn()
            .map_err(TestkitError::io("start", &program))?;
        Ok(Self { name, child, log })
    }

    pub(crate) const fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns the log.
    pub(crate) fn log(&self) -> Result<String, TestkitError> {
        std::fs::read_to_string(&self.log).map_err(TestkitError::io("read", &self.log))
    }

    /// Returns the last lines of the log, for an error message.
    pub(crate) fn end_of_log(&self) -> String {
        last_lines(&self.log().unwrap_or_default(), self.name)
    }

    /// Returns an error if the process has ended.
    pub(crate) fn still_runs(&mut self) -> Result<(), TestkitError> {
        match self.exit_status()? {
            None => Ok(()),
            Some(status) => Err(TestkitError::Ended {
                program: self.name,
                status: status.to_string(),
                log: self.end_of_log(),
            }),
        }
    }

    /// Returns the exit status, or `None` while the process runs.
    pub(crate) fn exit_status(&mut self) -> Result<Option<ExitStatus>, TestkitError> {
        self.child
            .try_wait()
            .map_err(TestkitError::io("wait for the server that writes", &self.log))
    }

    /// Sends `SIGTERM`.
    pub(crate) fn terminate(&self) -> Result<(), TestkitError> {
        self.signal(Signal::TERM)
    }

    /// Sends a signal. Succeeds if the process is gone.
    pub(crate) fn signal(&self, signal: Signal) -> Result<(), TestkitError> {
        let failed =
            |error: Errno| TestkitError::io("stop the server that writes", &self.log)(error.into());
        match kill_process(Pid::from_child(&self.child), signal) {
            Ok(()) | Err(Errno::SRCH) => Ok(()),
            Err(error) => Err(failed(error)),
        }
    }

    /// Kills the process and waits until it is gone. Succeeds if it is already gone.
    pub(crate) fn kill(&mut self) -> io::Result<()> {
        self.child.kill()?;
        self.child.wait().map(drop)
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        if let Err(error) = self.kill() {
            eprintln!("cannot stop {} (process {}): {error}", self.name, self.child.id());
        }
        if std::thread::panicking() {
            eprint!("{}", self.end_of_log());
        }
    }
}

/// Returns the last lines of a log, each with `name` in front. Long lines are shortened.
pub(crate) fn last_lines(log: &str, name: impl fmt::Display) -> String {
    let lines: Vec<&str> = log.lines().collect();
    let last = lines.get(lines.len().saturating_sub(LOG_LINES)..).unwrap_or_default();
    let cut = last.iter().map(|line| {
        let end = line.char_indices().nth(LOG_COLUMNS).map_or(line.len(), |(at, _)| at);
        format!("{name} | {}\n", &line[..end])
    });
    cut.collect()
}
