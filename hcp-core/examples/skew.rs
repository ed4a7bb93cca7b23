//! Checks whether nodes may run under a control plane. Give two versions, or none for a sample.
//!
//! `cargo run -p hcp-core --example skew -- 4.17.3 v1.29.5`

use std::error::Error;
use std::io::{ErrorKind, Write};

use hcp_core::version::check_skew;

fn check(control_plane: &str, nodes: &str, out: &mut impl Write) -> Result<bool, Box<dyn Error>> {
    let report = check_skew(control_plane, nodes);
    let verdict = if report.is_allowed() { "allowed" } else { "refused" };
    writeln!(out, "control plane {control_plane}, nodes {nodes}: {verdict}")?;
    for finding in &report.findings {
        writeln!(out, "  {finding}")?;
    }
    Ok(report.is_allowed())
}

pub(crate) fn sample(out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    for nodes in ["v1.29.5+k3s1", "4.13.9", "4.18.1"] {
        check("4.17.3", nodes, out)?;
    }
    Ok(())
}

const USAGE: &str = "usage: skew [CONTROL_PLANE NODES], with versions or release images";

fn main() -> Result<std::process::ExitCode, Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let mut is_allowed = true;
    let mut text = Vec::new();
    match arguments.as_slice() {
        [flag] if flag == "--help" || flag == "-h" => writeln!(text, "{USAGE}")?,
        [] => sample(&mut text)?,
        [control_plane, nodes] => is_allowed = check(control_plane, nodes, &mut text)?,
        _ => return Err(USAGE.into()),
    }
    // A reader such as `head` may close the pipe early.
    match std::io::stdout().write_all(&text) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(u8::from(!is_allowed).into()),
    }
}
