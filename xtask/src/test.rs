//! `cargo xtask test`: runs the stages of CI, and prints a summary.

use std::ffi::OsStr;
use std::panic::resume_unwind;
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use crate::cli::Selection;
use crate::error::{Error, Result};
use crate::peers::Peers;
use crate::run::{Run, on_path, root, stopwatch, variable};
use crate::setup::Tools;
use crate::suite::{CLUSTER_API, ETCD_3_5_12, ETCD_3_6, ETCD_3_7, KUBELET, Suite};
use crate::test_programs::{FAULTS, run_one};
use crate::{api, examples, golang, oracle, package, pure_core, test_programs};

/// A stage.
struct Stage {
    name: &'static str,
    what: &'static str,
    run: fn(&Tools) -> Result<Verdict>,
}

/// The result of a stage that did not fail.
enum Verdict {
    Passed,
    NotRun(String),
}

/// The stages in the order of CI. After a failure, the later stages still run.
///
/// From `build` on, cargo always builds all packages with all features, so that most crates are compiled once.
#[rustfmt::skip]
const STAGES: &[Stage] = &[
    Stage { name: "fmt", what: "formatting", run: fmt },
    Stage { name: "setup", what: "etcd, Kubernetes, their clients and protoc are there", run: setup },
    Stage { name: "build", what: "all tests and examples compile", run: build },
    Stage { name: "faults", what: "every fault of the fault matrix, on etcd 3.5", run: faults },
    Stage { name: "test", what: "unit, integration and documentation tests", run: test },
    Stage { name: "examples", what: "the self-contained examples, once each", run: run_examples },
];

/// Stages that only need a processor. CI runs them in another process with the lowest priority, while the later stages
/// wait for servers.
#[rustfmt::skip]
const COMPUTING: &[Stage] = &[
    Stage { name: "clippy", what: "lints, all targets and features, warnings denied", run: clippy },
    Stage { name: "doc", what: "documentation, warnings denied", run: doc },
    Stage { name: "api", what: "every public item and feature of the release is still there", run: compare_api },
    Stage { name: "vet", what: "lints of the kubelet's Go code", run: vet },
    Stage { name: "oracle", what: "30,000 relabel cases answered as Prometheus does", run: oracle_relabel },
    Stage { name: "oracle-exposition", what: "20,000 expositions read as Prometheus does", run: oracle_exposition },
    Stage { name: "pure-core", what: "no runtime without features", run: pure },
    Stage { name: "package", what: "the packaged crates compile in a program outside the workspace", run: try_packages },
    Stage { name: "deny", what: "licences, sources and bans of dependencies", run: deny },
];
/// Stages that take minutes and rarely fail. Run them before a release.
#[rustfmt::skip]
const EXTRA: &[Stage] = &[
    Stage { name: "hypershift", what: "journeys beside the real operators; needs HYPERSHIFT_ASSETS (not in CI)", run: hypershift },
    Stage { name: "faults-3.5.12", what: "the fault matrix, backups and restores on etcd 3.5.12 (not in CI)", run: |tools| other_etcd(tools, &ETCD_3_5_12) },
    Stage { name: "faults-3.6", what: "the fault matrix, backups and restores on etcd 3.6 (not in CI)", run: |tools| other_etcd(tools, &ETCD_3_6) },
    Stage { name: "faults-3.7", what: "the fault matrix, backups and restores on etcd 3.7 (not in CI)", run: |tools| other_etcd(tools, &ETCD_3_7) },
    Stage { name: "features", what: "every crate compiles with each feature alone (not in CI)", run: features },
];
const MEANWHILE: Stage = Stage { name: "computing", what: "see above", run: compute };

/// Runs the selected stages, or lists them.
pub(crate) fn run(selection: &Selection) -> Result<()> {
    let stages = match selection {
        Selection::List => {
            for stage in all_stages() {
                println!("{:<17} {}", stage.name, stage.what);
            }
            return Ok(());
        }
        Selection::All => STAGES.iter().collect(),
        Selection::Only(names) => selected(names)?,
    };
    let (tools, mut outcomes) = (Tools::default(), Vec::new());
    thread::scope(|scope| {
        let mut computing = None;
        for stage in stages {
            if stage.name == "faults" && *selection == Selection::All {
                computing = Some(scope.spawn(|| Outcome::of(&MEANWHILE, &Tools::default())));
            }
            outcomes.push(Outcome::of(stage, &tools));
        }
        let computed =
            computing.map(|thread| thread.join().unwrap_or_else(|why| resume_unwind(why)));
        outcomes.extend(computed);
    });
    summarize(&outcomes)
}

/// Runs the stages in [`COMPUTING`], and prints their output in one piece.
fn compute(_: &Tools) -> Result<Verdict> {
    let line = "cargo xtask test --only …";
    let this = std::env::current_exe();
    let this =
        this.map_err(|why| Error::new(line, why.to_string(), "run the stages one by one"))?;
    let only = COMPUTING.iter().flat_map(|stage| ["--only", stage.name]);
    let lowest = Run::new("nice").args(["-n", "19"]).args([this]);
    let (said, failure) = lowest.args(["test"]).args(only).listen();
    println!("\n{said}");
    let repair = "fix the stages named above";
    failure.map_or(Ok(Verdict::Passed), |why| Err(Error::new(line, why, repair)))
}

fn all_stages() -> impl Iterator<Item = &'static Stage> {
    STAGES.iter().chain(COMPUTING).chain(EXTRA)
}

fn selected(names: &[String]) -> Result<Vec<&'static Stage>> {
    let known: Vec<_> = all_stages().map(|stage| stage.name).collect();
    if let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(Error::new(
            format!("cargo xtask test --only {unknown}"),
            format!("there is no stage `{unknown}`"),
            format!("one of: {}", known.join(", ")),
        ));
    }
    Ok(all_stages().filter(|stage| names.iter().any(|name| name == stage.name)).collect())
}

fn fmt(_: &Tools) -> Result<Verdict> {
    Run::cargo(["fmt", "--all", "--check"]).show("run `cargo fmt --all`")?;
    Ok(Verdict::Passed)
}

fn setup(tools: &Tools) -> Result<Verdict> {
    tools.everything()?;
    match tools.missing()? {
        [] => Ok(Verdict::Passed),
        missing => Ok(Verdict::NotRun(format!("missing here: {}", missing.join(", ")))),
    }
}

fn clippy(tools: &Tools) -> Result<Verdict> {
    tools.protoc()?;
    Run::cargo([
        "clippy",
        "--workspace",
        "--all-targets",
        "--all-features",
        "--",
        "-D",
        "warnings",
    ])
    .show("fix what clippy names above")?;
    Ok(Verdict::Passed)
}

fn doc(tools: &Tools) -> Result<Verdict> {
    tools.protoc()?;
    // With an example, cargo reuses the dependencies that it has checked for clippy.
    Run::cargo(api::DOC).env("RUSTDOCFLAGS", "-D warnings").show("fix what rustdoc names above")?;
    Ok(Verdict::Passed)
}

fn pure(tools: &Tools) -> Result<Verdict> {
    tools.protoc()?;
    pure_core::prove()?;
    Ok(Verdict::Passed)
}

fn features(tools: &Tools) -> Result<Verdict> {
    tools.protoc()?;
    pure_core::try_features()?;
    Ok(Verdict::Passed)
}

fn try_packages(tools: &Tools) -> Result<Verdict> {
    tools.protoc()?;
    package::try_all()?;
    Ok(Verdict::Passed)
}

fn build(tools: &Tools) -> Result<Verdict> {
    tools.protoc()?;
    Run::cargo(test_programs::BUILD).show("fix what the compiler names above")?;
    test_programs::built()?;
    Ok(Verdict::Passed)
}

/// Runs the fault matrix. No other tests run at this time, because members lose their leader if the processor is busy.
fn faults(tools: &Tools) -> Result<Verdict> {
    run_one(FAULTS, &[], &tools.with_etcd()?)?;
    Ok(Verdict::Passed)
}

/// Runs the fault matrix and the tests of backups and restores on another version of etcd.
fn other_etcd(tools: &Tools, suite: &Suite) -> Result<Verdict> {
    let assets = tools.with_pinned_etcd(suite)?;
    let programs = [FAULTS, "hcp-etcd/tests/backup.rs", "hcp-etcd/tests/restore.rs"];
    let results = programs.map(|program| run_one(program, &[], &assets));
    results.into_iter().collect::<Result<()>>().map(|()| Verdict::Passed)
}

fn hypershift(tools: &Tools) -> Result<Verdict> {
    if !variable("HYPERSHIFT_ASSETS")
        .map(PathBuf::from)
        .is_some_and(|folder| folder.is_absolute() && folder.is_dir())
    {
        return Err(Error::new(
            "$HYPERSHIFT_ASSETS",
            "is not the absolute path of a folder",
            "name a folder with hypershift-operator, control-plane-operator and crds/; see CONTRIBUTING.md",
        ));
    }
    let assets = tools.everything()?;
    golang::pinned(&CLUSTER_API)?;
    run_one("hcp/tests/hypershift", &["--ignored", "--test-threads=1"], &assets)?;
    Ok(Verdict::Passed)
}

fn compare_api(tools: &Tools) -> Result<Verdict> {
    tools.protoc()?;
    api::compare()?;
    Ok(Verdict::Passed)
}

fn vet(_: &Tools) -> Result<Verdict> {
    if on_path("go").is_none() {
        return Ok(Verdict::NotRun("`go` is not on PATH".to_owned()));
    }
    // With the settings of the build, Go reuses what it has compiled.
    let go = Run::new("go").dir(&KUBELET.module_file("")).env("CGO_ENABLED", "0");
    go.args(["vet", "-trimpath", "."]).show("fix what `go vet` names above")?;
    Ok(Verdict::Passed)
}

fn test(tools: &Tools) -> Result<Verdict> {
    let assets = tools.everything()?;
    let servers = tools.prometheus().iter().filter_map(|server| {
        let why = server.found.as_ref().err()?;
        Some(format!("{} ({why})", server.name))
    });
    let missing: Vec<_> =
        tools.missing()?.iter().map(|name| (*name).to_owned()).chain(servers).collect();
    test_programs::run(&assets)?;
    if missing.is_empty() {
        return Ok(Verdict::Passed);
    }
    let missing = missing.join(" or ");
    Ok(Verdict::NotRun(format!("tests that need {missing}, see `setup`; all others passed")))
}

fn oracle_relabel(tools: &Tools) -> Result<Verdict> {
    run_oracle(tools, "relabel", "30000")
}

fn oracle_exposition(tools: &Tools) -> Result<Verdict> {
    run_oracle(tools, "exposition", "20000")
}

/// Runs an oracle with a fixed seed, so that a new failure is caused by a change of the code. Use `cargo xtask oracle`
/// for other seeds.
fn run_oracle(tools: &Tools, name: &str, cases: &str) -> Result<Verdict> {
    tools.protoc()?;
    let file = match tools.peers()? {
        Peers::Built(file) => file,
        Peers::NotHere(why) => return Ok(Verdict::NotRun(why.clone())),
    };
    let options = ["--cases", cases, "--seed", "1"].map(str::to_owned);
    // With an example in the same build, cargo reuses the dependencies that it has compiled for tests.
    Run::cargo(["build", "--all-features", "--bin", "oracle", "--example", "decide"])
        .show("fix what the compiler names above")?;
    oracle::compare(Run::new(root().join("target/debug/oracle")), name, file, &options)?;
    Ok(Verdict::Passed)
}

fn run_examples(tools: &Tools) -> Result<Verdict> {
    examples::run_all(&tools.everything()?)?;
    Ok(Verdict::Passed)
}

/// Checks the dependencies with cargo-deny. Advisories are left out, because they need a database from the network, and
/// can change without a change here.
fn deny(_: &Tools) -> Result<Verdict> {
    let own = root().join("target/tools");
    let (mut program, own_program) = (PathBuf::from("cargo-deny"), own.join("bin/cargo-deny"));
    if Run::new(&program).args(["--version"]).capture().is_err() {
        if !own_program.is_file() {
            // Without optimization and debug information, the build takes a third of the time.
            let install = ["install", "cargo-deny", "--locked", "--debug", "--no-default-features"];
            Run::cargo(install)
                .env("CARGO_PROFILE_DEV_DEBUG", "none")
                .args([OsStr::new("--root"), own.as_os_str()])
                .show("install cargo-deny yourself, and put it on PATH")?;
        }
        program = own_program;
    }
    Run::new(program)
        .args(["--all-features", "check", "--hide-inclusion-graph", "bans", "licenses", "sources"])
        .show("change the dependency that is named above, or, with a reason, deny.toml")?;
    Ok(Verdict::Passed)
}

/// The result and the duration of a stage.
struct Outcome {
    stage: &'static Stage,
    took: Duration,
    result: Result<Verdict>,
}

impl Outcome {
    fn of(stage: &'static Stage, tools: &Tools) -> Self {
        println!("\n=== {}: {}", stage.name, stage.what);
        let start = stopwatch();
        let result = (stage.run)(tools);
        match &result {
            Ok(Verdict::Passed) => {}
            Ok(Verdict::NotRun(why)) => eprintln!("warning: {} was NOT RUN: {why}", stage.name),
            Err(error) => eprintln!("{error}"),
        }
        Self { stage, took: start.elapsed(), result }
    }
}

/// Prints one line for each stage, then every failure in full. In CI, a stage that could not run counts as a failure.
fn summarize(outcomes: &[Outcome]) -> Result<()> {
    let is_ci = variable("CI").is_some();
    println!("\n=== summary");
    for Outcome { stage, took, result } in outcomes {
        let verdict = match result {
            Ok(Verdict::Passed) => "passed".to_owned(),
            Ok(Verdict::NotRun(why)) => format!("NOT RUN: {why}"),
            Err(_) => "FAILED".to_owned(),
        };
        println!("{:<17} {:>7.1} s  {verdict}", stage.name, took.as_secs_f64());
    }
    let failed: Vec<_> = outcomes
        .iter()
        .filter_map(|outcome| {
            let why = match &outcome.result {
                Err(error) => error.to_string(),
                Ok(Verdict::NotRun(why)) if is_ci => format!("could not run: {why}"),
                Ok(_) => return None,
            };
            Some((outcome.stage.name, why))
        })
        .collect();
    if failed.is_empty() {
        return Ok(());
    }
    for (name, error) in &failed {
        println!("\n--- {name} failed\n{error}");
    }
    let names: Vec<_> = failed.iter().map(|(name, _)| format!("--only {name}")).collect();
    Err(Error::new(
        "cargo xtask test",
        format!("{} of {} stages failed, see above", failed.len(), outcomes.len()),
        format!("fix them, then run: cargo xtask test {}", names.join(" ")),
    ))
}

#[cfg(test)]
mod tests {
    use super::{STAGES, selected};

    #[test]
    fn selected_stages_come_in_the_order_of_the_table() {
        let names = ["doc".to_owned(), "fmt".to_owned()];
        let stages: Vec<_> = selected(&names).unwrap().iter().map(|stage| stage.name).collect();
        assert_eq!(stages, ["fmt", "doc"]);
    }

    #[test]
    fn an_unknown_stage_is_refused_and_the_known_are_listed() {
        let error = match selected(&["lint".to_owned()]) {
            Ok(_) => panic!("`lint` is no stage"),
            Err(error) => error.to_string(),
        };
        assert!(STAGES.iter().all(|stage| error.contains(stage.name)), "{error}");
    }
}
