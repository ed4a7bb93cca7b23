//! Filters a saved `/metrics` payload with relabel rules, and prints what each rule dropped.
//!
//! ```text
//! cargo run -p hcp-examples --example filter_file -- RULES.yaml PAYLOAD.prom[.gz] OUT.prom [raw] [list NAME]
//! ```
//!
//! RULES.yaml is a list of rules, a monitor, an SRE configuration or `prometheus.yml`. If it has several lists, name one.
//!
//! The remaining lines are written to OUT.prom unchanged. With `raw`, the rules see `le` and `quantile` as written in
//! the text (Prometheus 2), and not normalized (Prometheus 3). The exit code is 2 if a file cannot be used.

#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::process::ExitCode;

use hcp_core::input::Input;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::FilterOptions;
use hcp_metrics::files::{Payload, RuleFiles};

fn main() -> ExitCode {
    let args = usage::arguments(include_str!("filter_file.rs"), |words| {
        matches!(words.get(3..), Some([] | ["raw"] | ["list", _] | ["raw", "list", _]))
    });
    filter_file(&args[0], &args[1], &args[2], &args[3..]).unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(2)
    })
}

fn filter_file(
    rules: &str,
    payload: &str,
    out: &str,
    rest: &[String],
) -> Result<ExitCode, Box<dyn Error>> {
    let raw = rest.first().is_some_and(|word| word == "raw");
    let name = rest.get(usize::from(raw) + 1).map(String::as_str);
    let compat = if raw { LabelCompat::Raw } else { LabelCompat::Prometheus3 };

    let rules = RuleFiles::find(&Input::read([rules])?)?;
    let options = FilterOptions::default().with_compat(compat);
    print!("{}", rules.select(name)?.filter_to_file(&Payload::open(payload)?, options, out)?);
    Ok(ExitCode::SUCCESS)
}
