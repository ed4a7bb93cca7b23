//! Compiles and lints the workspace in one pass.
//!
//! `cargo clippy` and `cargo doc` cannot use compiled dependencies, and would check all of them again. So the stages call
//! only `cargo build` and `cargo test`, and the script `xtask/rustc-clippy` lets clippy compile our own crates.

use cargo_metadata::Message;
use cargo_metadata::diagnostic::DiagnosticLevel;

use crate::error::{Error, Result};
use crate::extent::Extent;
use crate::part::Part;
use crate::run::{Run, root};

/// The variable with a shell pattern for the names of programs that are linted, but not built.
pub(crate) const LINT_ONLY: &str = "LINT_ONLY";

/// Prepares a command of cargo for all packages and features. All such commands share the compiled crates.
pub(crate) fn cargo(command: &str) -> Run {
    cargo_for(["--workspace".to_owned()], command)
}

/// Like [`cargo`], but for the packages that these arguments select.
pub(crate) fn cargo_for(packages: impl IntoIterator<Item = String>, command: &str) -> Run {
    Run::cargo([command, "--all-features", "--profile=test"])
        .args(packages)
        .env("RUSTC_WORKSPACE_WRAPPER", root().join("xtask/rustc-clippy"))
        .env(LINT_ONLY, "")
}

/// Fails if any target of this extent has a warning. For targets that are built already, cargo repeats the warnings that it has stored.
pub(crate) fn lint(extent: Extent) -> Result<()> {
    Part::of(extent).iter().try_for_each(|part| {
        let build = cargo_for(part.packages(), "build").env(LINT_ONLY, "*");
        deny_warnings(build.args(["--all-targets", "--keep-going"]))
    })
}

fn deny_warnings(cargo: Run) -> Result<()> {
    let line = cargo.line();
    let ended = cargo.args(["--quiet", "--message-format=json"]).showing_errors().capture();
    let (Ok(messages) | Err(messages)) = &ended;
    let found = complaints(messages);
    if ended.is_ok() && found.is_empty() {
        return Ok(());
    }
    let cause = format!("has warnings or errors\n{}", found.concat());
    Err(Error::new(format!("`{line}`"), cause.trim_end(), "fix what is named above"))
}

/// Returns the warnings and errors in cargo's JSON messages. A library and its unit tests often have the same.
fn complaints(messages: &str) -> Vec<String> {
    let mut found = Vec::new();
    for message in Message::parse_stream(messages.as_bytes()) {
        let Ok(Message::CompilerMessage(said)) = message else { continue };
        let text = said.to_string();
        let counts =
            matches!(said.message.level, DiagnosticLevel::Warning | DiagnosticLevel::Error);
        if counts && !found.contains(&text) {
            found.push(text);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn each_warning_and_error_counts_once() {
        let messages = ["warning", "note", "warning", "error"].map(|level| {
            let target = json!({ "name": "a", "kind": [], "src_path": "/a.rs" });
            let said = json!({ "message": "", "level": level, "spans": [], "children": [], "rendered": level });
            json!({ "reason": "compiler-message", "package_id": "a", "target": target, "message": said }).to_string()
        });
        assert_eq!(super::complaints(&messages.join("\n")), ["warning", "error"]);
    }
}
