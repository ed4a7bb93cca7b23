//! Diagnoses a recorded etcd in which one member has lost its data, and plans the repair. Needs no server.
//!
//! `cargo run -p hcp-etcd --example diagnose`

use std::error::Error;
use std::io::{ErrorKind, Write};
use std::time::Duration;

use hcp_etcd::recovery::{RecoveryPolicy, plan};
use hcp_etcd::{DiagnosisPolicy, History, Observation, diagnose};

pub(crate) fn sample(out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let mut observation: Observation =
        serde_json::from_str(include_str!("data/one-member-lost.json"))?;
    let limits = DiagnosisPolicy::default();
    let policy = RecoveryPolicy::default();

    let mut diagnosis = diagnose(&observation, &History::default(), &limits, observation.at);
    writeln!(out, "{diagnosis}")?;
    writeln!(out, "{}", plan(&diagnosis, None, &policy, observation.at))?;

    // Time is a parameter, so nothing sleeps. The history says how long the member has failed.
    for _ in 0..60 {
        observation.at += Duration::from_secs(30);
        diagnosis = diagnose(&observation, &diagnosis.history(), &limits, observation.at);
    }
    writeln!(out, "Half an hour later, the members give the same answers.")?;
    Ok(write!(out, "{}", plan(&diagnosis, None, &policy, observation.at))?)
}

const USAGE: &str = "usage: diagnose (no arguments; diagnoses a recorded etcd)";

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let mut text = Vec::new();
    match arguments.as_slice() {
        [flag] if flag == "--help" || flag == "-h" => writeln!(text, "{USAGE}")?,
        [] => sample(&mut text)?,
        _ => return Err(USAGE.into()),
    }
    // A reader such as `head` may close the pipe early.
    match std::io::stdout().write_all(&text) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}
