//! Applies relabel rules to some metrics of a real etcd, and shows what each rule has dropped.
//!
//! `cargo run -p hcp-metrics --example filter`

use std::error::Error;
use std::io::{ErrorKind, Write};

use hcp_metrics::exposition::{FilterOptions, filter};
use hcp_metrics::relabel::{Rule, Rules};

const RULES: [&str; 3] = [
    "- {action: drop, source_labels: [__name__], regex: (go|etcd_debugging)_.*}",
    "- {action: keep, source_labels: [le], regex: '|0.008|.Inf'}",
    "- {target_label: cluster, replacement: prod}",
];

pub(crate) fn sample(out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let rules = Rules::compile(&Rule::list_from_yaml(&RULES.join("\n"))?)?;
    let payload = include_bytes!("data/etcd.prom");
    let (kept, counts) = filter(&rules, &FilterOptions::default(), payload)?;

    for (rule, dropped) in RULES.iter().zip(&counts.dropped_by_rule) {
        writeln!(out, "{rule} # drops {dropped}")?;
    }
    writeln!(out, "\nkept {} of {} samples:", counts.samples_kept, counts.samples_in)?;
    Ok(out.write_all(&kept)?)
}

const USAGE: &str = "usage: filter (no arguments; filters sample metrics of etcd)";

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
