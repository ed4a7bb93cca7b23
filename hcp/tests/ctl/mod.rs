//! Runs `hcpctl`: the program in `HCPCTL`, or else the one that cargo has built beside this test.
//!
//! With `HCPCTL_RELEASED`, that program runs the commands that are interrupted. So the journeys
//! continue and undo the runs of a release.

use std::ffi::OsStr;
use std::io::{BufRead as _, BufReader, read_to_string};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, fs, thread};

use hcp_testkit::KubeEnv;
use hcp_testkit::manual::check_printed_commands;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::task::spawn_blocking;

/// A user of one management cluster. Commands run in an empty directory, whose `store` is `HCP_STORE`.
pub(crate) struct Ctl {
    kubeconfig: PathBuf,
    directory: TempDir,
    /// More variables, which win over those of [`Self::command`].
    pub(crate) variables: Vec<(&'static str, String)>,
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
        fs::create_dir(directory.path().join("store")).unwrap();
        Self { kubeconfig: kubeconfig.to_owned(), directory, variables: Vec::new() }
    }

    /// A user of two management clusters, with the contexts `old` and `new`.
    pub(crate) fn of_two(old: &KubeEnv, new: &KubeEnv) -> Self {
        let mut ctl = Self::new(Path::new(""));
        let mut both = json!({ "apiVersion": "v1", "kind": "Config", "current-context": "old" });
        let files = [("old", old), ("new", new)].map(|(name, side)| {
            let mut file: Value =
                serde_json::from_slice(&fs::read(side.kubeconfig()).unwrap()).unwrap();
            file["contexts"][0]["context"] = json!({ "cluster": name, "user": name });
            (name, file)
        });
        for list in ["clusters", "users", "contexts"] {
            let entries = files.iter().map(|(name, file)| {
                let mut entry = file[list][0].clone();
                entry["name"] = (*name).into();
                entry
            });
            both[list] = entries.collect();
        }
        ctl.write("kubeconfig", &both.to_string());
        ctl.kubeconfig = ctl.directory().join("kubeconfig");
        ctl
    }

    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.directory().join(file), text).unwrap();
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
        let mut caller = self.command(program());
        caller.args(line.split_whitespace());
        // A release has neither the caller's flags in its commands nor `--parse-only`.
        if code != 130 || env::var_os("HCPCTL_RELEASED").is_none() {
            for output in [&printed.out, &printed.err] {
                assert_eq!(check_printed_commands(&caller, output), Ok(()), "hcpctl {line}");
            }
        }
        // Snapshots and pages show the commands without the temporary path.
        let flag = format!(" --kubeconfig {}", self.kubeconfig.display());
        let mut flags = vec![flag.clone()];
        if !line.contains("--context") {
            // They also show none of the current contexts, which the commands have been given.
            flags.splice(..0, ["kube-env", "old"].map(|name| format!("{flag} --context {name}")));
        }
        let without = |text: String| flags.iter().fold(text, |text, flag| text.replace(flag, ""));
        Printed { out: without(printed.out), err: without(printed.err) }
    }

    /// Prepares a program in the directory and with the variables of this user.
    pub(crate) fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.directory()).env_clear().stdin(Stdio::null());
        command.env("KUBECONFIG", &self.kubeconfig).env("HCP_STORE", "store");
        command.env("TMPDIR", env::temp_dir()).envs(self.variables.iter().cloned());
        command
    }

    fn start(&self, line: &str, is_interrupted: bool) -> Running {
        let released = env::var_os("HCPCTL_RELEASED").filter(|_| is_interrupted);
        // No release has this command yet.
        let released = released.filter(|_| !line.starts_with("recover --all"));
        // A release moves without a whole backup unasked, and does not know this flag.
        let is_known = |word: &&str| released.is_none() || *word != "--without-whole-backup";
        let words: Vec<_> = line.split_whitespace().filter(is_known).collect();
        let mut command = self.command(released.map_or_else(program, PathBuf::from));
        command.args(words).stdout(Stdio::piped()).stderr(Stdio::piped());
        Running(command.spawn().expect("build hcpctl, or give its absolute path in HCPCTL"))
    }
}

pub(crate) fn program() -> PathBuf {
    let built = || env::current_exe().unwrap().ancestors().nth(2).unwrap().join("hcpctl");
    env::var_os("HCPCTL").map_or_else(built, PathBuf::from)
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}
