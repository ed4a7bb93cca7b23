//! Compares relabel rules with the queries of alerts, recording rules and dashboards.
//!
//! ```text
//! cargo run -p hcp-examples --example metrics_usage -- breaks RULES.yaml QUERIES... COMPONENT=PAYLOAD... [OPTION...]
//! cargo run -p hcp-examples --example metrics_usage -- derive QUERIES... COMPONENT=PAYLOAD... [OPTION...]
//! ```
//!
//! `breaks` lists the queries that RULES.yaml breaks: a `sre-metric-set`, a monitor, or a list of relabel rules.
//! `derive` prints a `sre-metric-set` that keeps only what the queries need. Its savings go to standard error.
//!
//! QUERIES are files or directories with rules and Grafana dashboards. COMPONENT is a key of the set, such as `etcd` or
//! `kubeAPIServer`, and PAYLOAD is its saved `/metrics`. The options are:
//!
//! ```text
//! json         print the answer as JSON
//! guess        take each word of a query that is not understood as a metric name
//! prometheus2  read `le` and `quantile` as Prometheus 2 does
//! ```
//!
//! The exit code is 1 if something breaks or was not checked, and 2 if there is no answer.

#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::process::ExitCode;

use hcp_core::input::Input;
use hcp_metrics::LabelCompat;
use hcp_metrics::files::{Payload, RuleFiles};
use hcp_metrics::sets::Component;
use hcp_metrics::usage::{Scrape, Usage};

const OPTIONS: [&str; 3] = ["json", "guess", "prometheus2"];

fn main() -> ExitCode {
    match run(&usage::arguments(include_str!("metrics_usage.rs"), |_| true)) {
        Ok(is_safe) => ExitCode::from(u8::from(!is_safe)),
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(2)
        }
    }
}

fn run(args: &[String]) -> Result<bool, Box<dyn Error>> {
    let [json, guess, raw] = OPTIONS.map(|option| args.iter().any(|word| word == option));
    let words = args
        .iter()
        .map(String::as_str)
        .filter(|word| !OPTIONS.contains(word) && !word.contains('='));
    let (rules, queries) = match &*words.collect::<Vec<_>>() {
        ["breaks", rules, queries @ ..] if !queries.is_empty() => {
            (Some(RuleFiles::find(&Input::read([rules])?)?), Input::read(queries)?)
        }
        ["derive", queries @ ..] if !queries.is_empty() => (None, Input::read(queries)?),
        _ => return Err("write `breaks` or `derive`, and the files; see --help".into()),
    };
    let usage = Usage::read(&queries)?;
    let usage = if guess { usage.with_guesses() } else { usage };
    let compat = if raw { LabelCompat::Raw } else { LabelCompat::Prometheus3 };
    let mut scrapes = Vec::new();
    for (key, file) in args.iter().filter_map(|word| word.split_once('=')) {
        let keys: Vec<_> = Component::ALL.into_iter().filter_map(Component::config_key).collect();
        let component = Component::from_config_key(key).ok_or_else(|| {
            format!("there is no component {key:?}; use one of {}", keys.join(", "))
        })?;
        scrapes.push(Scrape::read(component, &Payload::open(file)?, compat)?);
    }

    if let Some(rules) = rules {
        let breaks = usage.breaks_in(&rules, &scrapes)?;
        print!(
            "{}",
            if json { serde_json::to_string_pretty(&breaks)? + "\n" } else { breaks.to_string() }
        );
        return Ok(breaks.is_safe());
    }
    let set = usage.smallest_set(&scrapes)?;
    print!(
        "{}",
        if json {
            serde_json::to_string_pretty(&set)? + "\n"
        } else {
            set.config_map("hypershift")?
        }
    );
    eprint!("{set}");
    Ok(true)
}
