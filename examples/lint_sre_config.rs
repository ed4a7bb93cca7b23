//! Finds mistakes in a `sre-metric-set`, and unexpected effects of its rules on a saved `/metrics` payload.
//!
//! ```text
//! cargo run -p hcp-examples --example lint_sre_config -- [strict] [CONFIG.yaml [[LIST=]PAYLOAD.prom[.gz] ...]]
//! ```
//!
//! CONFIG.yaml is the ConfigMap, or the text under its key `config`. Monitors, `prometheus.yml`, a directory and `-` work, too.
//! LIST is a component, a job or a monitor; it is needed if there are several. Without arguments, the example checks the
//! configuration in OpenShift's documentation, with a payload of a kube-apiserver.
//!
//! The exit code is 2 if a file cannot be used. With `strict`, it is also 2 if a finding is a refusal, and 1 if the worst finding is a warning.

#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::process::ExitCode;

use hcp_core::input::Input;
use hcp_core::{Report, Severity};
use hcp_metrics::files::{Payload, RuleFiles};
use hcp_metrics::lint::Lint;

const CONFIG: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../hcp-metrics/tests/data/sre-metric-set-printed.yaml");
const PAYLOAD: &str = concat!(
    "kubeAPIServer=",
    env!("CARGO_MANIFEST_DIR"),
    "/../benches/data/kube-apiserver.prom.gz"
);

fn main() -> ExitCode {
    let mut args = usage::arguments(include_str!("lint_sre_config.rs"), |_| true);
    let strict = args.first().is_some_and(|word| word == "strict");
    args.drain(..usize::from(strict));
    if args.is_empty() {
        eprintln!("This run uses sample data. See --help.");
        args = vec![CONFIG.to_owned(), PAYLOAD.to_owned()];
    }
    match lint_files(&args[0], &args[1..]) {
        Ok(report) => {
            println!("{report}\nfindings: {}", report.findings.len());
            match report.worst() {
                Some(Severity::Refusal) if strict => ExitCode::from(2),
                Some(Severity::Warning) if strict => ExitCode::from(1),
                _ => ExitCode::SUCCESS,
            }
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(2)
        }
    }
}

fn lint_files(config: &str, payloads: &[String]) -> Result<Report<Lint>, Box<dyn Error>> {
    let rules = RuleFiles::find_sre(&Input::read([config])?)?;
    let mut opened = Vec::new();
    for word in payloads {
        let (list, file) = word.split_once('=').unzip();
        opened.push((list, Payload::open(file.unwrap_or(word))?));
    }
    let payloads: Vec<_> = opened.iter().map(|(list, payload)| (*list, payload)).collect();
    Ok(rules.lint(&payloads)?)
}
