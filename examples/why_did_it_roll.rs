//! Compares two states of a node pool, and explains why its nodes were replaced, or what a change will do to them.
//!
//! ```text
//! cargo run -p hcp-examples --example why_did_it_roll -- [BEFORE.yaml AFTER.yaml]
//! ```
//!
//! Each file contains `HostedCluster`s, `NodePool`s and ConfigMaps, as `oc get -o yaml` prints them. It may be a
//! directory, or `-`. The exit code is 2 if something cannot be read, or if a pool has no preview.

#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::process::ExitCode;

use hcp_core::input::Input;
use hcp_nodepool::{Manifests, preview_all};

const BEFORE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/pools-before.yaml");
const AFTER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/pools-after.yaml");

fn main() -> ExitCode {
    let mut files =
        usage::arguments(include_str!("why_did_it_roll.rs"), |words| matches!(words, [] | [_, _]));
    if files.is_empty() {
        eprintln!("This run uses sample data. See --help.");
        files = vec![BEFORE.to_owned(), AFTER.to_owned()];
    }
    explain(&files[0], &files[1]).unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(2)
    })
}

fn explain(before: &str, after: &str) -> Result<ExitCode, Box<dyn Error>> {
    let before = Manifests::from_input(&Input::read([before])?)?;
    let after = Manifests::from_input(&Input::read([after])?)?;
    let previews = preview_all(&before, &after)?;
    print!("{previews}");
    Ok(ExitCode::from(if previews.is_complete() { 0 } else { 2 }))
}
