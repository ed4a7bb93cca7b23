//! Runs a test in a network namespace that has only loopback. The operators listen on all interfaces, and know public hosts.

use std::path::Path;
use std::process::Command;
use std::{env, fs, thread};

use super::assets::Assets;
use super::platform::Platform;
use crate::TestkitError;

/// The variable that marks the process inside the namespace.
const INSIDE: &str = "HCP_TESTKIT_ISOLATED";

/// The proof that this process can reach nothing but loopback.
#[derive(Debug)]
pub struct Isolated(());

/// Runs the calling test or program again, in a new process with its own network. All processes that it starts end with it.
///
/// The new process gets `Some`, and does the work. The first one gets `None` when that has succeeded.
///
/// # Errors
/// [`TestkitError`] if `HYPERSHIFT_ASSETS` is incomplete, if the namespace cannot be created, or if the test has failed there.
pub fn isolate() -> Result<Option<Isolated>, TestkitError> {
    if env::var_os(INSIDE).is_some() {
        return check_routes().map(Some);
    }
    Assets::find(Platform::Aws)?;
    let program = env::current_exe().map_err(TestkitError::io("find", Path::new("this test")))?;
    let thread = thread::current();
    let (test, arguments) = match thread.name() {
        Some("main") => ("the program", env::args_os().skip(1).collect()),
        Some(test) => {
            (test, [test, "--exact", "--include-ignored", "--nocapture"].map(Into::into).to_vec())
        }
        None => return Err(TestkitError::Unexpected("call `isolate` in a test".into())),
    };
    let status = Command::new("unshare")
        .args(["--user", "--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"])
        .args(["sh", "-ec", r#"ip link set lo up; "$@""#, "sh"])
        .arg(program)
        .args(arguments)
        .env(INSIDE, "1")
        .status()
        .map_err(TestkitError::io("start", Path::new("unshare")))?;
    if status.success() {
        return Ok(None);
    }
    Err(TestkitError::Unexpected(format!("{test} ended with {status}; see its output above")))
}

fn check_routes() -> Result<Isolated, TestkitError> {
    let table = Path::new("/proc/net/route");
    let routes = fs::read_to_string(table).map_err(TestkitError::io("read", table))?;
    // The first line names the columns. Loopback needs no route in this table.
    if routes.lines().count() > 1 {
        return Err(TestkitError::Unexpected(format!("this network has routes; unset {INSIDE}")));
    }
    Ok(Isolated(()))
}
