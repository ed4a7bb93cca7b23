//! Runs all test programs of the workspace, several at a time. `cargo test` would run them one by one.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use serde_json::Value;

use crate::error::{Error, Result};
use crate::lanes;
use crate::run::{Run, shown};
use crate::setup::Folders;

/// The arguments of cargo that build all test programs.
pub(crate) const BUILD: [&str; 3] = ["test", "--all-features", "--no-run"];
/// The test program with the fault matrix. It is a separate stage.
pub(crate) const FAULTS: &str = "fault_matrix";
/// The programs that take minutes. They start first.
const LONG: [&str; 3] =
    ["hcp-nodepool/tests/controller", "hcp-etcd/tests/model", "hcp/tests/hosted_clusters"];

/// A test program, as cargo built it.
#[derive(Debug, PartialEq)]
pub(crate) struct Program {
    /// The path of the source file.
    name: String,
    file: PathBuf,
    /// The folder in which the tests expect to run.
    package: PathBuf,
}

/// Runs every test program once, then the examples in the documentation.
pub(crate) fn run(assets: &Folders) -> Result<()> {
    let programs = built()?.iter().filter(|program| !program.name.contains(FAULTS));
    let mut failed = lanes::run(programs.map(|program| {
        // With a fixed seed, a new failure is caused by a change of the code. `cargo test` uses new random cases each
        // time.
        let run = Run::new(&program.file).env("PROPTEST_RNG_SEED", "1");
        // Most tests wait for servers.
        let run = run.env("RUST_TEST_THREADS", "3");
        (program.name.clone(), run.dir(&program.package).with_assets(assets))
    }));
    let documentation = Run::cargo(["test", "--all-features", "--doc", "--no-fail-fast"]);
    failed.extend(documentation.show("fix the examples named above").err().map(|e| e.to_string()));
    if failed.is_empty() {
        return Ok(());
    }
    let count = format!("{} failed:\n{}", failed.len(), failed.join("\n"));
    Err(Error::new("the test programs", count, "fix the tests named above"))
}

/// Runs the test program whose source has this path. With `cargo test --test`, cargo would compile it a second time.
pub(crate) fn run_one(source: &str, arguments: &[&str], assets: &Folders) -> Result<()> {
    let program = built()?.iter().find(|program| program.name.contains(source));
    let program =
        program.ok_or_else(|| Error::new(source, "is no test program", "correct the stage"))?;
    Run::new(&program.file)
        .args(arguments)
        .dir(&program.package)
        .with_assets(assets)
        .show("fix the tests that are named above")
}

/// Builds the test programs, once. Later, cargo would have to wait for the stages that run meanwhile.
pub(crate) fn built() -> Result<&'static [Program]> {
    static BUILT: OnceLock<Result<Vec<Program>>> = OnceLock::new();
    let build = || {
        let failed = |why| {
            Error::new(
                "cargo test --all-features --no-run --message-format=json",
                why,
                "run that command",
            )
        };
        let messages =
            Run::cargo(BUILD).args(["--message-format=json"]).capture().map_err(failed)?;
        let mut programs = programs(&messages);
        programs.sort_by_key(|program| !LONG.iter().any(|long| program.name.starts_with(long)));
        if !programs.iter().any(|program| program.name.contains(FAULTS)) {
            return Err(failed("cargo does not name the test programs".to_owned()));
        }
        Ok(programs)
    };
    BUILT.get_or_init(build).as_deref().map_err(Clone::clone)
}

/// Returns the test programs in the messages of `cargo test --no-run --message-format=json`.
fn programs(messages: &str) -> Vec<Program> {
    let read = |line| {
        let message: Value = serde_json::from_str(line).ok()?;
        let file = PathBuf::from(message["executable"].as_str()?);
        let package = Path::new(message["manifest_path"].as_str()?).parent()?.to_owned();
        let source = Path::new(message["target"]["src_path"].as_str()?);
        let is_test = message["profile"]["test"] == true;
        let name = shown(source);
        is_test.then_some(Program { name, file, package })
    };
    messages.lines().filter_map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::{Program, programs};

    #[test]
    fn only_test_programs_are_run() {
        let message = |test: bool, source: &str| {
            format!(
                r#"{{"reason": "compiler-artifact", "manifest_path": "/src/a/Cargo.toml", "executable": "/target/a-1",
                "target": {{"src_path": "/src/a/{source}"}}, "profile": {{"test": {test}}}}}"#
            )
            .replace('\n', " ")
        };
        let messages = [
            message(true, "tests/a.rs"),
            message(false, "examples/a.rs"),
            message(true, "src/lib.rs").replace("\"/target/a-1\"", "null"),
            "running".to_owned(),
        ];
        let expected = Program {
            name: "/src/a/tests/a.rs".into(),
            file: "/target/a-1".into(),
            package: "/src/a".into(),
        };
        assert_eq!(programs(&messages.join("\n")), [expected]);
    }
}
