//! Starts programs, and reads the environment of this process.

use std::ffi::{OsStr, OsString};
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use crate::error::{Error, Result};

/// A program to start in the workspace's root, without standard input.
#[derive(Debug)]
pub(crate) struct Run {
    command: Command,
    processor: Option<Duration>,
}

/// The result of [`Run::listen`].
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) output: String,
    pub(crate) failure: Option<String>,
    pub(crate) took: Took,
}

/// The duration of a program or a stage.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Took {
    pub(crate) wall: Duration,
    /// The processor time, if it is known.
    pub(crate) processor: Option<Duration>,
}

impl Run {
    /// Prepares a program. It is searched on `PATH`, unless `program` is a path.
    pub(crate) fn new(program: impl AsRef<OsStr>) -> Self {
        let mut command = Command::new(program);
        command.current_dir(root()).stdin(Stdio::null());
        Self { command, processor: None }
    }

    /// Prepares the cargo that has started this process.
    pub(crate) fn cargo<'a>(args: impl IntoIterator<Item = &'a str>) -> Self {
        let mut run = Self::new(variable("CARGO").unwrap_or_else(|| "cargo".into())).args(args);
        // Remove the variables that describe our own package. Otherwise, build scripts that watch them would run again
        // after every change between the two cargo processes.
        for (name, _) in std::env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
                run.command.env_remove(&name);
            }
        }
        // Incremental compilation only pays from the second build on, and needs gigabytes.
        if variable("CI").is_some() && variable("CARGO_INCREMENTAL").is_none() {
            run.command.env("CARGO_INCREMENTAL", "0");
        }
        run
    }

    /// Adds arguments.
    pub(crate) fn args(mut self, args: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.command.args(args);
        self
    }

    /// Sets a variable of the program's environment.
    pub(crate) fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.command.env(name, value);
        self
    }

    /// Removes a variable from the program's environment.
    pub(crate) fn without(mut self, name: &str) -> Self {
        self.command.env_remove(name);
        self
    }

    /// Starts the program in `dir`, and not in the workspace's root.
    pub(crate) fn dir(mut self, dir: &Path) -> Self {
        self.command.current_dir(dir);
        self
    }

    /// Runs the program, and shows its output. Any failure is an error.
    ///
    /// In CI, the error repeats the lines about the failure, because the log is long and often truncated.
    pub(crate) fn show(mut self, remedy: &str) -> Result<()> {
        let line = self.line();
        println!("$ {line}");
        let mut failures = Failures::default();
        let ended = if variable("CI").is_some() {
            self.watch(|line| {
                failures.read(line);
                println!("{line}");
            })
        } else {
            self.command.status()
        };
        let cause = match ended {
            Ok(status) if status.success() => return Ok(()),
            Ok(status) => format!("{status}{}", failures.text),
            Err(error) => error.to_string(),
        };
        Err(Error::new(format!("`{line}`"), cause, remedy))
    }

    /// Like [`Self::show`], but only the error has the output.
    pub(crate) fn quietly(self, remedy: &str) -> Result<()> {
        let line = self.line();
        self.capture().map(drop).map_err(|why| Error::new(format!("`{line}`"), why, remedy))
    }

    /// Lets [`Self::capture`] show the standard error of the program while it runs.
    pub(crate) fn showing_errors(mut self) -> Self {
        self.command.stderr(Stdio::inherit());
        self
    }

    /// Runs the program without showing its output. Returns the output, and the failure if there was one.
    pub(crate) fn listen(self) -> Ended {
        self.listen_with(|_| {})
    }

    /// Like [`Self::listen`], but also passes each line on while the program runs.
    pub(crate) fn listen_with(mut self, pass_on: fn(&str)) -> Ended {
        let start = stopwatch();
        let (mut said, mut failures) = (String::new(), Failures::default());
        let ended = self.watch(|line| {
            failures.read(line);
            pass_on(line);
            said.push_str(line);
            said.push('\n');
        });
        let failure = match ended {
            Ok(status) if status.success() => None,
            Ok(status) => Some(format!("{status}{}", failures.text)),
            Err(error) => Some(error.to_string()),
        };
        Ended {
            output: said,
            failure,
            took: Took { wall: start.elapsed(), processor: self.processor },
        }
    }

    /// Runs the program, and calls `pass_on` with each line of its output.
    fn watch(&mut self, mut pass_on: impl FnMut(&str)) -> io::Result<ExitStatus> {
        let (reader, writer) = io::pipe()?;
        let mut child = self.command.stdout(writer.try_clone()?).stderr(writer).spawn()?;
        // Otherwise, the command would keep its ends of the pipe open.
        self.command.stdout(Stdio::null()).stderr(Stdio::null());
        let (send, lines) = mpsc::channel();
        std::thread::spawn(move || {
            let lines = BufReader::new(reader).split(b'\n').map_while(io::Result::ok);
            lines.map_while(|line| send.send(line).ok()).for_each(drop);
        });
        loop {
            match lines.recv_timeout(Duration::from_secs(1)) {
                Ok(line) => pass_on(&String::from_utf8_lossy(&line)),
                // A background process that the program has started may keep the pipe open forever.
                Err(RecvTimeoutError::Timeout) => {
                    if let Some(status) = child.try_wait()? {
                        // On a busy machine, the last lines can arrive after the end of the program.
                        while let Ok(line) = lines.recv_timeout(Duration::from_secs(10)) {
                            pass_on(&String::from_utf8_lossy(&line));
                        }
                        return Ok(status);
                    }
                }
                Err(RecvTimeoutError::Disconnected) => {
                    self.processor = processor_time(child.id());
                    return child.wait();
                }
            }
        }
    }

    /// Runs the program without showing its output. Returns its standard output.
    ///
    /// The error contains the exit status and the whole output. The caller adds the place and a remedy.
    pub(crate) fn capture(mut self) -> Result<String, String> {
        let output = self.command.output().map_err(|error| error.to_string())?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() {
            return Ok(text(&output.stdout));
        }
        let said = format!("{}{}", text(&output.stdout), text(&output.stderr));
        Err(format!("{}\n{said}", output.status).trim_end().to_owned())
    }

    /// Returns the command as a person would type it.
    pub(crate) fn line(&self) -> String {
        let settings = self.command.get_envs().filter_map(|(name, value)| {
            Some(format!("{}={}", name.to_string_lossy(), quoted(&value?.to_string_lossy())))
        });
        let program = Path::new(self.command.get_program());
        let program = if self.command.get_program().to_str().is_some_and(|p| p.ends_with("/cargo"))
        {
            "cargo".to_owned()
        } else {
            shown(program)
        };
        let args = self.command.get_args().map(|arg| quoted(&arg.to_string_lossy()));
        settings.chain([program]).chain(args).collect::<Vec<_>>().join(" ")
    }
}

/// The lines about failures in the output of a program.
#[derive(Default)]
struct Failures {
    text: String,
    following: usize,
}

impl Failures {
    /// The number of lines to keep after one that names a failure.
    const FOLLOWING: usize = 12;
    const LONGEST: usize = 8_000;

    fn read(&mut self, line: &str) {
        let names_failure = ["FAILED", "panicked at", "error:", "error["];
        if names_failure.iter().any(|words| line.contains(words)) {
            self.following = Self::FOLLOWING;
        }
        if self.following > 0 && self.text.len() < Self::LONGEST {
            self.following -= 1;
            self.text.push('\n');
            self.text.extend(line.chars().take(300));
        }
    }
}

/// Returns the root folder of the workspace.
pub(crate) fn root() -> PathBuf {
    let mut here = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    here.pop();
    here
}

/// Returns a path relative to the workspace's root, for messages.
pub(crate) fn shown(path: &Path) -> String {
    path.strip_prefix(root()).unwrap_or(path).display().to_string()
}

/// Returns an environment variable, or `None` if it is missing or empty.
pub(crate) fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

/// Returns the absolute folders of `PATH`, in order.
pub(crate) fn path_folders() -> Vec<PathBuf> {
    let path = variable("PATH").unwrap_or_default();
    std::env::split_paths(&path).filter(|folder| folder.is_absolute()).collect()
}

/// Returns the path of a program on `PATH`.
pub(crate) fn on_path(program: &str) -> Option<PathBuf> {
    path_folders().into_iter().map(|folder| folder.join(program)).find(|file| file.is_file())
}

/// Returns `true` for root, who may install packages.
pub(crate) fn is_root() -> bool {
    Run::new("id").args(["-u"]).capture().is_ok_and(|uid| uid.trim() == "0")
}

/// Returns the current time, to measure a duration.
pub(crate) fn stopwatch() -> Instant {
    #[expect(
        clippy::disallowed_methods,
        reason = "measures a command for a person; nothing decides by it"
    )]
    Instant::now()
}

/// Returns the processor time of a process and of its children that have ended. Only Linux tells it.
pub(crate) fn processor_time(process: u32) -> Option<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    // These are `utime`, `stime`, `cutime` and `cstime` of proc(5), in hundredths of a second.
    let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(4);
    let ticks: u64 = times.map(|time| time.parse::<u64>().ok()).sum::<Option<_>>()?;
    Some(Duration::from_millis(ticks * 10))
}

fn quoted(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=:,+@{}".contains(c);
    if !text.is_empty() && text.chars().all(plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::{Ended, Run, quoted};

    #[test]
    fn a_command_is_shown_as_it_would_be_typed() {
        let run = Run::cargo(["doc", "--no-deps"])
            .env("CARGO_INCREMENTAL", "0")
            .env("RUSTDOCFLAGS", "-D warnings")
            .env("KUBEBUILDER_ASSETS", "/a/b");
        assert_eq!(
            run.line(),
            "CARGO_INCREMENTAL=0 KUBEBUILDER_ASSETS=/a/b RUSTDOCFLAGS='-D warnings' cargo doc --no-deps"
        );
        assert_eq!(quoted("it's"), r"'it'\''s'");
    }

    #[test]
    fn a_failing_program_is_an_error_that_carries_what_it_said() {
        let said = Run::new("sh").args(["-c", "echo out; echo err >&2; exit 3"]).capture();
        let said = said.expect_err("exit 3 is a failure");
        assert!(said.contains("exit status: 3") && said.contains("out\nerr"), "{said}");
        assert!(Run::new("/nonexistent/program").capture().is_err());
    }

    #[test]
    fn a_watched_program_tells_its_failures_and_may_leave_a_process_behind() {
        let script =
            "echo fine; echo test a ... FAILED >&2; (sleep 2; echo why; sleep 20) & exit 3";
        let Ended { output: said, failure, .. } = Run::new("sh").args(["-c", script]).listen();
        assert_eq!(said, "fine\ntest a ... FAILED\nwhy\n");
        assert_eq!(failure.as_deref(), Some("exit status: 3\ntest a ... FAILED\nwhy"));
    }
}
