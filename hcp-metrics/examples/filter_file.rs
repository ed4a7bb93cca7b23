//! Filters a saved `/metrics` payload with relabel rules, and prints what each rule dropped.
//!
//! ```text
//! cargo run -p hcp-metrics --example filter_file -- RULES.yaml PAYLOAD.prom[.gz] OUT.prom [raw] [list NAME]
//! cargo run -p hcp-metrics --example filter_file -- benches/peers/testdata/seed-kube-apiserver.yaml benches/data/etcd.prom.gz target/kept.prom
//! ```
//!
//! RULES.yaml is a list of rules, a monitor, an SRE configuration or `prometheus.yml`. If it has several lists, name one.
//!
//! The remaining lines are written to OUT.prom unchanged. With `raw`, the rules see `le` and `quantile` as written in
//! the text (Prometheus 2), and not normalized (Prometheus 3). The exit code is 2 if a file cannot be used.

#![expect(clippy::print_stdout, reason = "an example prints")]

use std::error::Error;
use std::io::{ErrorKind, Write as _};
use std::process::ExitCode;

use hcp_core::input::Input;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::FilterOptions;
use hcp_metrics::files::{Payload, RuleFiles};

const USAGE: &str = "usage: filter_file RULES.yaml PAYLOAD.prom[.gz] OUT.prom [raw] [list NAME]";

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let words: Vec<_> = arguments.iter().map(String::as_str).collect();
    if words.iter().any(|word| ["--help", "-h"].contains(word)) {
        println!("{USAGE}");
        return ExitCode::SUCCESS;
    }
    filter_file(&words).unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(2)
    })
}

fn filter_file(words: &[&str]) -> Result<ExitCode, Box<dyn Error>> {
    if words.iter().any(|word| word.starts_with('-') && *word != "-") {
        return Err(USAGE.into());
    }
    let &[rules, payload, out, ref options @ ..] = words else { return Err(USAGE.into()) };
    let name = match options {
        [] | ["raw"] => None,
        ["list", name] | ["raw", "list", name] => Some(*name),
        _ => return Err(USAGE.into()),
    };
    let is_raw = options.first() == Some(&"raw");
    let compat = if is_raw { LabelCompat::Raw } else { LabelCompat::Prometheus3 };

    let rules = RuleFiles::find(&Input::read([rules])?)?;
    let options = FilterOptions::default().with_compat(compat);
    let report = rules.select(name)?.filter_to_file(&Payload::open(payload)?, options, out)?;
    // A reader such as `head` may close the pipe early.
    match write!(std::io::stdout(), "{report}") {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(ExitCode::SUCCESS),
    }
}

#[test]
fn an_unknown_option_is_refused_before_a_file_is_opened() {
    for words in [&["a", "b", "--raw"][..], &["a", "b", "c", "list"], &["a", "b"]] {
        assert_eq!(filter_file(words).unwrap_err().to_string(), USAGE);
    }
}
