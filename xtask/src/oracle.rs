//! `cargo xtask oracle NAME`: compares our answers with those of Prometheus' own code, on random input.

use std::path::Path;

use crate::bench::{ONLY_METRICS, PACKAGE};
use crate::error::{Error, Result};
use crate::run::Run;
use crate::setup::Tools;

/// The names of the oracles, which the program `oracle` of `hcp-benches` implements.
pub(crate) const ORACLES: &[&str] = &["relabel", "exposition"];

/// Finds the necessary programs, and compares. A difference is an error.
pub(crate) fn run(name: &str, options: &[String]) -> Result<()> {
    if !ORACLES.contains(&name) {
        return Err(Error::new(
            format!("cargo xtask oracle {name}"),
            format!("there is no oracle `{name}`"),
            format!("one of: {}", ORACLES.join(", ")),
        ));
    }
    let tools = Tools::default();
    let program =
        ["run", "--quiet", "--release", "--package", PACKAGE, ONLY_METRICS, "--bin", "oracle"];
    compare(Run::cargo(program).args(["--"]), name, tools.need_peers()?, options)
}

/// Compares with the peers in `file`. `program` starts the binary `oracle`.
pub(crate) fn compare(program: Run, name: &str, file: &Path, options: &[String]) -> Result<()> {
    program.args([name, "--peers"]).args([file]).args(options).show(
        "fix the differences above; each shows the request for `hcp-peers` that reproduces it",
    )
}

#[cfg(test)]
mod tests {
    use super::run;

    #[test]
    fn an_unknown_oracle_is_refused_and_the_known_are_listed() {
        let error = run("delphi", &[]).expect_err("there is none").to_string();
        assert!(error.contains("no oracle `delphi`") && error.contains("relabel"), "{error}");
    }
}
