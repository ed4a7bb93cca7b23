//! Starts xtask. Its first build takes a minute, in which cargo prints either nothing or a line for
//! each download. This program has no dependencies, so it can explain the wait at once.

use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    if !std::env::current_exe().is_ok_and(|own| own.with_file_name("xtask").exists()) {
        eprintln!("compiling xtask (about a minute, once)");
    }
    let error = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
        .args(["run", "--quiet", "--profile=unoptimized", "--package=xtask", "--"])
        .args(std::env::args_os().skip(1))
        .exec();
    eprintln!("error: cannot start cargo: {error}; put cargo on PATH");
    ExitCode::FAILURE
}
