//! Checks the identity providers of a `HostedCluster`, and shows what `HyperShift` itself would report.
//!
//! ```text
//! cargo run -p hcp-examples --example check_oauth -- [strict] [FILE.yaml [REDIRECT-TEMPLATE]]
//! ```
//!
//! The file contains `HostedCluster`s, `HostedControlPlane`s or `OAuth`s. If it also contains Secrets or ConfigMaps,
//! add all of them that the namespace has, because others count as missing. It may be a directory, or `-`.
//! The template replaces `status.oauthCallbackURLTemplate`.
//!
//! With `strict`, the exit code is 1 if something is refused. It is 2 if something cannot be read, or if there is nothing to check.

#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::process::ExitCode;

use hcp_core::input::Input;
use hcp_core::oauth::{RedirectBase, check_input, redirect_url};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/oauth.yaml");

fn main() -> ExitCode {
    let mut args = usage::arguments(include_str!("check_oauth.rs"), |words| {
        matches!(words, [] | [_] | [_, _] | ["strict", _, _])
    });
    let strict = args.first().is_some_and(|word| word == "strict");
    args.drain(..usize::from(strict));
    if args.is_empty() {
        eprintln!("This run uses sample data. See --help.");
        args.push(FILE.to_owned());
    }
    let base = args.get(1).cloned().map(RedirectBase::Template);
    check(&args[0], base.as_ref(), strict).unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(2)
    })
}

fn check(
    file: &str,
    base: Option<&RedirectBase>,
    strict: bool,
) -> Result<ExitCode, Box<dyn Error>> {
    if let Some(base) = base {
        redirect_url(base, "any")?; // refuses a second file in the place of the template
    }
    let checks = check_input(&Input::read([file])?, base)?;
    for check in &checks.objects {
        println!("{check}");
    }
    for error in &checks.unreadable {
        eprintln!("{error}");
    }
    let is_refused = strict && !checks.is_allowed();
    Ok(ExitCode::from(if checks.unreadable.is_empty() { u8::from(is_refused) } else { 2 }))
}
