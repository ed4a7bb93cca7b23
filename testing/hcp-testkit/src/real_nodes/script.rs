//! Calls `bed.sh`, which creates the namespaces and starts the servers.

use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tokio::task::spawn_blocking;

use crate::{EtcdAssets, TestkitError};

pub(super) const NAME: &str = "bed.sh";
const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/real_nodes/bed.sh");
/// The directory that `cargo xtask test --only nodes` fills.
const PROGRAMS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/assets/nodes");

/// The script of the cluster in which this process runs.
#[derive(Debug)]
pub(super) struct Script {
    dir: PathBuf,
}

impl Script {
    /// Returns `None` outside a cluster.
    pub(super) fn of_this_process() -> Option<Self> {
        env::var_os("HCP_NODES_DIR").map(|dir| Self { dir: dir.into() })
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(self.dir.join(NAME));
        command.args(arguments).stdin(Stdio::null());
        command
    }

    pub(super) async fn run(&self, arguments: &[&str]) -> Result<(), TestkitError> {
        output(NAME, self.command(arguments)).await.map(drop)
    }
}

/// Runs the calling test in new namespaces, or reports why it is left out.
pub(super) async fn run_test_inside() -> Result<(), TestkitError> {
    let thread = std::thread::current();
    let test = thread.name().filter(|name| *name != "main" && !name.starts_with("tokio-"));
    let test = test.ok_or_else(|| unexpected("call `enter` on the thread of a test"))?;
    let mut check = Command::new("bash");
    check.args([FILE, "check", PROGRAMS]);
    let obstacle = output(NAME, check).await?;
    if !obstacle.is_empty() {
        return Err(unexpected(obstacle.trim()));
    }
    let program = env::current_exe().map_err(TestkitError::io("find", Path::new("this test")))?;
    let etcd = EtcdAssets::find()?;
    // In a session of its own, the guard survives a signal to the test's process group.
    let mut guard = Command::new("setsid")
        .args(["bash", FILE, "guard", PROGRAMS])
        .args([etcd.etcd, etcd.etcdctl, program])
        .args([test, "--exact", "--include-ignored", "--nocapture"])
        .stdin(Stdio::piped())
        .spawn()
        .map_err(TestkitError::io("start", Path::new("setsid")))?;
    // The guard removes the cluster when this pipe closes, so also if this process is killed.
    let _pipe = guard.stdin.take();
    let status = spawn_blocking(move || guard.wait()).await.map_err(unexpected)?;
    match status.map_err(TestkitError::io("wait for", Path::new(FILE)))? {
        status if status.success() => Ok(()),
        status => Err(unexpected(format!("{test} ended with {status}; see its output above"))),
    }
}

/// Runs a command, and returns its standard output.
pub(super) async fn output(
    program: &'static str,
    mut command: Command,
) -> Result<String, TestkitError> {
    let output = spawn_blocking(move || command.output()).await.map_err(unexpected)?;
    let output = output.map_err(TestkitError::io("start", Path::new(program)))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    Err(TestkitError::Ended { program, status: output.status.to_string(), log })
}

fn unexpected(problem: impl std::fmt::Display) -> TestkitError {
    TestkitError::Unexpected(problem.to_string())
}
