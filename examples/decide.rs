//! One pure decision on an observation from a JSON file: no etcd, no network, no clock.
//!
//! ```text
//! cargo run -p hcp-examples --example decide -- hcp-etcd/tests/data/one-member-lost.json
//! ```
//!
//! Prints the health table, the diagnosis and the plan. The exit code is 2 if the file is not an observation.
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::process::ExitCode;

use hcp_core::input::{Input, InputError};
use hcp_etcd::recovery::{RecoveryPolicy, plan};
use hcp_etcd::{DiagnosisPolicy, History, Observation, diagnose};

fn main() -> ExitCode {
    let default =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../hcp-etcd/tests/data/one-member-lost.json")
            .to_owned();
    let mut arguments = usage::arguments(include_str!("decide.rs"), |words| words.len() < 2);
    if arguments.is_empty() {
        eprintln!("This run uses sample data. See --help.");
    }
    let file = arguments.pop().unwrap_or(default);
    let observation: Observation = match read(&file) {
        Ok(observation) => observation,
        Err(error) => {
            eprintln!("{error}");
            return ExitCode::from(2);
        }
    };

    let now = observation.at;
    let diagnosis = diagnose(&observation, &History::default(), &DiagnosisPolicy::default(), now);
    let plan = plan(&diagnosis, None, &RecoveryPolicy::default(), now);

    println!("{}", observation.table(&diagnosis));
    println!("{diagnosis}");
    print!("{plan}");
    ExitCode::SUCCESS
}

fn read(file: &str) -> Result<Observation, InputError> {
    Input::read([file])?.single()?.parse()
}
