//! Runs `hcpctl`: the program in `HCPCTL`, or else the one that cargo has built beside this test.
//!
//! With `HCPCTL_RELEASED`, that program runs the commands that are interrupted. So the journeys
//! continue and undo the runs of a release.

use std::io::{BufRead as _, BufReader, read_to_string};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, thread};

use serde_json::Value;
use tempfile::TempDir;
use tokio::task::spawn_blocking;

/// A user of one management cluster. Commands run in an empty directory, whose `store` is `HCP_STORE`.
pub(crate) struct Ctl {
    kubeconfig: PathBuf,
    directory: TempDir,
}

/// The output of a command.
pub(crate) struct Printed {
    pub(crate) out: String,
    pub(crate) err: String,
}

/// A process that ends with its journey.
struct Running(Child);

impl Ctl {
    pub(crate) fn new(kubeconfig: &Path) -> Self {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join("store")).unwrap();
        Self { kubeconfig: kubeconfig.to_owned(), directory }
    }

    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        std::fs::write(self.directory().join(file), text).unwrap();
    }

    /// Runs a command, whose arguments spaces separate, and checks its exit code.
    pub(crate) async fn ends(&self, line: &str, code: i32) -> Printed {
        self.run(line, None, code).await
    }

    /// Runs a command with `-o json`. It must succeed.
    pub(crate) async fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.ends(&format!("{line} -o json"), 0).await.out).unwrap()
    }

    /// Presses Ctrl-C when the progress of a command has these words.
    pub(crate) async fn interrupt_at(&self, line: &str, words: &'static str) -> Printed {
        self.run(line, Some(words), 130).await
    }

    async fn run(&self, line: &str, mut last_words: Option<&'static str>, code: i32) -> Printed {
        eprintln!("$ hcpctl {line}");
        let mut running = self.start(line, last_words.is_some());
        let Running(child) = &mut running;
        let (id, out, err) = (child.id(), child.stdout.take(), child.stderr.take());
        let reading = spawn_blocking(move || {
            let out = thread::spawn(|| read_to_string(out.unwrap()).unwrap());
            let mut notes = Vec::new();
            for note in BufReader::new(err.unwrap()).lines().map(Result::unwrap) {
                eprintln!("{note}");
                if last_words.take_if(|words| note.contains(*words)).is_some() {
                    Command::new("sh").args(["-c", &format!("kill -INT {id}")]).status().unwrap();
                }
                notes.push(note);
            }
            Printed { out: out.join().unwrap(), err: notes.join("\n") }
        });
        let printed = reading.await.unwrap();
        eprint!("{}", printed.out);
        assert_eq!(child.wait().unwrap().code(), Some(code), "hcpctl {line}\n{}", printed.err);
        printed
    }

    fn start(&self, line: &str, is_interrupted: bool) -> Running {
        let built = env::current_exe().unwrap().ancestors().nth(2).unwrap().join("hcpctl");
        let released = env::var_os("HCPCTL_RELEASED").filter(|_| is_interrupted);
        let program = released.or_else(|| env::var_os("HCPCTL"));
        let mut command = Command::new(program.unwrap_or_else(|| built.into()));
        command.args(line.split_whitespace()).current_dir(self.directory()).env_clear();
        command.env("KUBECONFIG", &self.kubeconfig).env("HCP_STORE", "store");
        command.env("TMPDIR", env::temp_dir());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        Running(command.spawn().expect("build hcpctl, or give its absolute path in HCPCTL"))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}
