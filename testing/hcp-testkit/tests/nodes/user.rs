//! [`User`]: runs `hcpctl`. With `HCPCTL_RELEASED`, that program runs the commands that are killed.

use std::env;
use std::io::{self, BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use hcp_testkit::{Ledger, Writer, eventually};
use tokio::time::Instant;

use crate::PATIENCE;

/// A user of `hcpctl`, with a store.
pub(crate) struct User(pub(crate) tempfile::TempDir);

/// A process that is killed when the value is dropped.
pub(crate) struct Running(Child);

impl User {
    pub(crate) fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        self.command_of("HCPCTL", line)
    }

    /// Prepares the program in this variable, or else the program that cargo has built.
    fn command_of(&self, variable: &str, line: &str) -> Command {
        let built = env::current_exe().unwrap().ancestors().nth(2).unwrap().join("hcpctl");
        let mut command = Command::new(env::var_os(variable).unwrap_or_else(|| built.into()));
        command.args(line.split_whitespace()).env("HCP_STORE", self.0.path());
        command.env("XDG_STATE_HOME", self.0.path().join(".state"));
        command
    }

    pub(crate) fn start(&self, line: &str) -> Running {
        Running(self.command_of("HCPCTL_RELEASED", line).stdin(Stdio::null()).spawn().unwrap())
    }

    /// Repeats a command until it has ended its work, and types each `kubectl` command that it prints. Returns all output.
    pub(crate) fn follow(&self, line: &str) -> String {
        let mut printed = Vec::new();
        for _ in 0..4 {
            println!("$ hcpctl {line}");
            let (reader, writer) = io::pipe().unwrap();
            let child =
                self.command(line).stdout(writer.try_clone().unwrap()).stderr(writer).spawn();
            let mut running = Running(child.unwrap());
            let start = Instant::now();
            for line in BufReader::new(reader).lines().map(Result::unwrap) {
                println!("{:4} s {line}", start.elapsed().as_secs());
                if !printed.contains(&line) {
                    self.obey(&line);
                }
                printed.push(line);
            }
            let ended = running.0.wait().unwrap();
            // A restore that leaves a minority out exits with 1, and must not be repeated.
            let lacks_member = printed.iter().any(|line| line.contains("for now: that member"));
            if ended.success() || lacks_member {
                assert_eq!(ended.code(), Some(lacks_member.into()));
                return printed.join("\n");
            }
            // A person is slower than the controllers.
            std::thread::sleep(Duration::from_secs(5));
        }
        unreachable!("the printed commands do not help")
    }

    /// Types the commands that have lines of their own, and returns their number.
    pub(crate) fn obey(&self, text: &str) -> usize {
        let mut count = 0;
        for line in text.lines().map(str::trim_start) {
            match line.split_once(' ') {
                Some(("kubectl", _)) => type_kubectl(line),
                Some(("hcpctl", words)) => drop(self.run(&format!("{words} --yes"), 0)),
                _ => continue,
            }
            count += 1;
        }
        count
    }

    /// Returns the exit code and all output.
    pub(crate) fn try_run(&self, line: &str) -> (Option<i32>, String) {
        let ended = tokio::task::block_in_place(|| self.command(line).output().unwrap());
        (ended.status.code(), String::from_utf8([ended.stderr, ended.stdout].concat()).unwrap())
    }

    pub(crate) fn run(&self, line: &str, code: i32) -> String {
        let (found, output) = self.try_run(line);
        println!("$ hcpctl {line}\n{output}");
        assert_eq!(found, Some(code));
        output
    }

    pub(crate) async fn sees_in_the_store(&self, words: &str) {
        let has = async || self.try_run("backup list main").1.contains(words).then_some(());
        eventually(words, PATIENCE, has).await.unwrap();
    }

    /// Returns the writes that are ten seconds old.
    pub(crate) async fn promised(&self, writer: &Writer) -> Ledger {
        self.sees_in_the_store("recorded from").await;
        writer.wait_acknowledged(20, PATIENCE).await.unwrap();
        let promised = writer.ledger();
        // This is the promise itself, and no wait for an event.
        tokio::time::sleep(Duration::from_secs(10)).await;
        promised
    }

    /// Adds the flags that the refusal of this command names.
    pub(crate) async fn as_advised(&self, line: &str) -> String {
        self.sees_in_the_store("taken after a loss").await;
        let refusal = self.run(line, 1);
        format!(
            "{line} {}",
            refusal.split_once("the loss, add ").unwrap().1.lines().next().unwrap()
        )
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Types a printed command. If the caller's role lacks nodes or volumes, the administrator types the
/// command with the kubeconfig of the test.
fn type_kubectl(line: &str) {
    let ended = Command::new("sh").args(["-ec", line]).output().unwrap();
    if ended.status.success() {
        return;
    }
    let error = String::from_utf8_lossy(&ended.stderr);
    let needs_admin = error.contains("(Forbidden)") && error.contains("at the cluster scope");
    assert!(needs_admin, "{line}\n{error}");
    let (_, rest) = line.split_once("kubectl --kubeconfig ").unwrap();
    shell(&format!("kubectl {}", rest.split_once(' ').unwrap().1));
}

/// Runs a script that must succeed, and returns its output.
pub(crate) fn shell(script: &str) -> String {
    let ended = Command::new("sh").args(["-ec", script]).stderr(Stdio::inherit()).output().unwrap();
    assert!(ended.status.success(), "{script}");
    String::from_utf8(ended.stdout).unwrap()
}
