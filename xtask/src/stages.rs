//! The stages of `cargo xtask test`.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::sync::OnceLock;

use crate::changes::Changes;
use crate::error::{Error, Result};
use crate::extent::Extent;
use crate::peers::Peers;
use crate::run::{Run, on_path, root, variable};
use crate::setup::{Folders, Tools};
use crate::suite::{CLUSTER_API, ETCD_3_5_12, ETCD_3_6, ETCD_3_7, KUBELET, Suite};
use crate::summary::{Notes, Verdict};
use crate::test_programs::{ETCD_SERVERS, FAULTS, HYPERSHIFT, Programs};
use crate::{api, compile, conda, consumer, examples, golang, nodes, oracle, package, pure_core};

/// A stage.
pub(crate) struct Stage {
    pub(crate) name: &'static str,
    /// The smallest run that has this stage.
    pub(crate) from: Extent,
    pub(crate) track: Track,
    pub(crate) what: &'static str,
    pub(crate) run: fn(&Context) -> Result<Verdict>,
}

/// The place of a stage in the schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Track {
    /// First, and at the same time as the other stages of this track.
    Prepare,
    /// After the preparation, one stage after another. These stages often wait for servers.
    Servers,
    /// Beside [`Self::Servers`], with the lowest priority. These stages only need a processor.
    Background,
}

/// The tools, test programs and notes that all stages share.
pub(crate) struct Context {
    extent: Extent,
    changes: Option<Changes>,
    /// `true` if `--only` has named the stages.
    is_named: bool,
    tools: Tools,
    programs: OnceLock<Result<Programs>>,
    pub(crate) notes: Notes,
}

/// All stages. Most of them build all packages with all features, so that they share the compiled crates.
#[rustfmt::skip]
pub(crate) const STAGES: &[Stage] = &[
    Stage { name: "fmt", from: Extent::Default, track: Track::Prepare,
        what: "formatting", run: fmt },
    Stage { name: "setup", from: Extent::Default, track: Track::Prepare,
        what: "etcd, Kubernetes, their clients and protoc are there", run: setup },
    Stage { name: "build", from: Extent::Quick, track: Track::Prepare,
        what: "tests and examples compile", run: build },
    Stage { name: "faults", from: Extent::Default, track: Track::Servers,
        what: "every fault of the fault matrix, on etcd 3.5", run: faults },
    Stage { name: "test", from: Extent::Quick, track: Track::Servers,
        what: "unit and integration tests", run: test },
    Stage { name: "examples", from: Extent::Default, track: Track::Servers,
        what: "the self-contained examples, once each", run: run_examples },
    Stage { name: "nodes", from: Extent::Default, track: Track::Servers,
        what: "real kubelets and containers; the long journeys with --all or --only", run: real_nodes },
    Stage { name: "clippy", from: Extent::Default, track: Track::Background,
        what: "lints, all targets and features, warnings denied", run: |context| with_protoc(context, compile::lint) },
    Stage { name: "doctest", from: Extent::Default, track: Track::Background,
        what: "the examples in the documentation", run: doctest },
    Stage { name: "api", from: Extent::Default, track: Track::Background,
        what: "every public item and feature of the release is still there; no warnings of rustdoc", run: |context| with_protoc(context, api::compare) },
    Stage { name: "consumer", from: Extent::Default, track: Track::Background,
        what: "the manual's dependency lines and examples compile outside the workspace", run: |context| with_protoc(context, consumer::manual) },
    Stage { name: "vet", from: Extent::Default, track: Track::Background,
        what: "lints of the kubelet's Go code", run: vet },
    Stage { name: "pure-core", from: Extent::Default, track: Track::Background,
        what: "no runtime without features", run: pure },
    Stage { name: "deny", from: Extent::Default, track: Track::Background,
        what: "licences, sources and bans of dependencies", run: deny },
    Stage { name: "doc", from: Extent::All, track: Track::Background,
        what: "documentation as HTML, warnings denied", run: doc },
    Stage { name: "oracle", from: Extent::All, track: Track::Background,
        what: "30,000 relabel cases answered as Prometheus does", run: oracle_relabel },
    Stage { name: "oracle-exposition", from: Extent::All, track: Track::Background,
        what: "20,000 expositions read as Prometheus does", run: oracle_exposition },
    Stage { name: "package", from: Extent::All, track: Track::Background,
        what: "the packaged crates compile outside the workspace, and hcpctl installs", run: |context| with_protoc(context, package::try_all) },
    Stage { name: "k8s-versions", from: Extent::All, track: Track::Background,
        what: "as `consumer`, with every other version feature of k8s-openapi", run: |context| with_protoc(context, consumer::other_versions) },
    Stage { name: "readmes", from: Extent::All, track: Track::Background,
        what: "the lines and the example of each crate's README compile alone", run: |context| with_protoc(context, consumer::readmes) },
    Stage { name: "other-kube", from: Extent::All, track: Track::Background,
        what: "the four primitives compile in hosts with kube 3 and kube 4", run: |context| with_protoc(context, consumer::other_kube) },
    Stage { name: "features", from: Extent::All, track: Track::Background,
        what: "every crate compiles without features, and with each one alone", run: |context| with_protoc(context, pure_core::try_features) },
    Stage { name: "faults-3.5.12", from: Extent::All, track: Track::Servers,
        what: "the fault matrix, backups and restores on etcd 3.5.12", run: |context| other_etcd(context, &ETCD_3_5_12) },
    Stage { name: "faults-3.6", from: Extent::All, track: Track::Servers,
        what: "the fault matrix, backups and restores on etcd 3.6", run: |context| other_etcd(context, &ETCD_3_6) },
    Stage { name: "faults-3.7", from: Extent::All, track: Track::Servers,
        what: "the fault matrix, backups and restores on etcd 3.7", run: |context| other_etcd(context, &ETCD_3_7) },
    Stage { name: "hypershift", from: Extent::All, track: Track::Servers,
        what: "journeys beside the real operators; needs HYPERSHIFT_ASSETS", run: hypershift },
];

impl Context {
    pub(crate) fn new(extent: Extent, changes: Option<Changes>, is_named: bool) -> Self {
        let notes = Notes::default();
        Self {
            extent,
            changes,
            is_named,
            tools: Tools::default(),
            programs: OnceLock::new(),
            notes,
        }
    }

    /// Returns `false` for a stage whose result the changes cannot affect.
    pub(crate) fn needs(&self, stage: &Stage) -> bool {
        self.changes.as_ref().is_none_or(|changes| match stage.name {
            "faults" => changes.affect(FAULTS, ""),
            "nodes" | "examples" | "doctest" | "api" => changes.has_code(),
            _ => true,
        })
    }

    /// Builds the test programs and examples, once. Later, cargo would have to wait for the stages in the background.
    fn programs(&self) -> Result<&Programs> {
        self.tools.protoc()?;
        let build = || {
            let programs = Programs::build(self.extent)?;
            Ok(match &self.changes {
                Some(changes) => programs.affected_by(changes, &self.notes),
                None => programs,
            })
        };
        self.programs.get_or_init(build).as_ref().map_err(Clone::clone)
    }

    fn run_program(&self, name: &str, arguments: &[&str], assets: &Folders) -> Result<Verdict> {
        let command = self.programs()?.command(name)?.args(arguments).with_assets(assets);
        command.show("fix the tests that are named above")?;
        Ok(Verdict::Passed)
    }
}

fn fmt(_: &Context) -> Result<Verdict> {
    Run::cargo(["fmt", "--all", "--check"]).show("run `cargo fmt --all`")?;
    Ok(Verdict::Passed)
}

fn setup(context: &Context) -> Result<Verdict> {
    context.tools.everything()?;
    context.tools.prometheus(context.extent);
    match context.tools.missing()? {
        [] => Ok(Verdict::Passed),
        missing => Ok(Verdict::NotRun(format!("missing here: {}", missing.join(", ")))),
    }
}

/// Runs a check that compiles our crates.
fn with_protoc(context: &Context, check: fn() -> Result<()>) -> Result<Verdict> {
    context.tools.protoc()?;
    check()?;
    Ok(Verdict::Passed)
}

fn doc(context: &Context) -> Result<Verdict> {
    context.tools.protoc()?;
    Run::cargo(["doc", "--workspace", "--lib", "--no-deps", "--all-features"])
        .env("RUSTDOCFLAGS", "-D warnings")
        .show("fix what rustdoc names above")?;
    Ok(Verdict::Passed)
}

fn pure(_: &Context) -> Result<Verdict> {
    pure_core::prove()?;
    Ok(Verdict::Passed)
}

fn build(context: &Context) -> Result<Verdict> {
    context.programs()?;
    Ok(Verdict::Passed)
}

/// Runs the fault matrix. No other tests run at this time, because members lose their leader if the processor is busy.
fn faults(context: &Context) -> Result<Verdict> {
    context.run_program(FAULTS, &[], &context.tools.with_etcd()?)
}

/// Runs the fault matrix and the tests of backups and restores on another version of etcd.
fn other_etcd(context: &Context, suite: &Suite) -> Result<Verdict> {
    let assets = context.tools.with_pinned_etcd(suite)?;
    let faults = context.run_program(FAULTS, &[], &assets);
    let backups = context.run_program(ETCD_SERVERS, &["backup::", "restore::"], &assets);
    faults.and(backups)
}

fn doctest(context: &Context) -> Result<Verdict> {
    context.tools.protoc()?;
    compile::cargo("test")
        .args(["--doc", "--no-fail-fast"])
        .show("fix the examples named above")?;
    Ok(Verdict::Passed)
}

fn hypershift(context: &Context) -> Result<Verdict> {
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
    let assets = context.tools.everything()?;
    golang::pinned(&CLUSTER_API)?;
    context.tools.prometheus(Extent::All);
    let journeys = Programs::build_hypershift(context.extent)?.command(HYPERSHIFT)?;
    journeys
        .args(["--ignored", "--test-threads=1"])
        .with_assets(&assets)
        .show("fix the tests that are named above")?;
    Ok(Verdict::Passed)
}

fn real_nodes(context: &Context) -> Result<Verdict> {
    if let Some(why) = nodes::obstacle() {
        return Ok(Verdict::Unsupported(why));
    }
    if let Err(why) = nodes::provide() {
        return Ok(Verdict::NotRun(why));
    }
    let assets = context.tools.with_etcd()?;
    let with_long = context.is_named || context.extent == Extent::All;
    if with_long {
        golang::pinned(&ETCD_3_6)?;
    }
    context.programs()?.run_on_nodes(with_long, &assets, &context.notes)?;
    Ok(Verdict::Passed)
}

fn vet(_: &Context) -> Result<Verdict> {
    if on_path("go").is_none() {
        return Ok(Verdict::NotRun("`go` is not on PATH".to_owned()));
    }
    // With the settings of the build, Go reuses what it has compiled.
    let go = Run::new("go").dir(&KUBELET.module_file("")).env("CGO_ENABLED", "0");
    go.args(["vet", "-trimpath", golang::NO_DWARF, "."]).show("fix what `go vet` names above")?;
    Ok(Verdict::Passed)
}

fn test(context: &Context) -> Result<Verdict> {
    if context.extent < Extent::All {
        context.notes.leave_out("the full numbers of seeds and cases (--all)".to_owned());
    }
    if context.extent == Extent::Quick {
        context.tools.age()?;
        context.programs()?.run_without_servers(&context.notes)?;
        return Ok(Verdict::Passed);
    }
    let assets = context.tools.everything()?;
    let servers = context.tools.prometheus(context.extent).into_iter().filter_map(|server| {
        let why = server.found.as_ref().err()?;
        Some(format!("{} ({why})", server.name))
    });
    let missing: Vec<_> =
        context.tools.missing()?.iter().map(|name| (*name).to_owned()).chain(servers).collect();
    context.programs()?.run(&assets, &context.notes)?;
    if missing.is_empty() {
        return Ok(Verdict::Passed);
    }
    let missing = missing.join(" or ");
    Ok(Verdict::NotRun(format!("tests that need {missing}, see `setup`; all others passed")))
}

fn oracle_relabel(context: &Context) -> Result<Verdict> {
    run_oracle(context, "relabel", "30000")
}

fn oracle_exposition(context: &Context) -> Result<Verdict> {
    run_oracle(context, "exposition", "20000")
}

/// Runs an oracle with a fixed seed, so that a new failure is caused by a change of the code. Use `cargo xtask oracle`
/// for other seeds.
fn run_oracle(context: &Context, name: &str, cases: &str) -> Result<Verdict> {
    context.tools.protoc()?;
    let file = match context.tools.peers()? {
        Peers::Built(file) => file,
        Peers::NotHere(why) => return Ok(Verdict::NotRun(why.clone())),
    };
    let options = ["--cases", cases, "--seed", "1"].map(str::to_owned);
    // With an example in the same build, cargo reuses the dependencies that it has compiled for tests.
    compile::cargo("build")
        .args(["--bin", "oracle", "--example", "decide"])
        .show("fix what the compiler names above")?;
    oracle::compare(Run::new(root().join("target/debug/oracle")), name, file, &options)?;
    Ok(Verdict::Passed)
}

fn run_examples(context: &Context) -> Result<Verdict> {
    context.programs()?;
    examples::run(context.extent, &context.tools.everything()?, &context.notes)?;
    Ok(Verdict::Passed)
}

/// Checks the dependencies with cargo-deny. Advisories are left out, because they need a database from the network, and
/// can change without a change here.
fn deny(_: &Context) -> Result<Verdict> {
    Run::new(cargo_deny()?)
        .args(["--all-features", "check", "--hide-inclusion-graph", "bans", "licenses", "sources"])
        .show("change the dependency that is named above, or, with a reason, deny.toml")?;
    Ok(Verdict::Passed)
}

/// Finds cargo-deny, or downloads or builds it.
fn cargo_deny() -> Result<PathBuf> {
    let own = root().join("target/tools");
    let built = own.join("bin/cargo-deny");
    if let Some(found) = on_path("cargo-deny").or_else(|| built.is_file().then(|| built.clone())) {
        return Ok(found);
    }
    match conda::install("cargo-deny", &["cargo-deny=0.19"]) {
        Ok(folder) => return Ok(folder.join("cargo-deny")),
        Err(why) => println!("note: conda-forge: {why}"),
    }
    // Without optimization and debug information, the build takes a third of the time.
    Run::cargo(["install", "cargo-deny", "--locked", "--debug", "--no-default-features"])
        .env("CARGO_PROFILE_DEV_DEBUG", "none")
        .args([OsStr::new("--root"), own.as_os_str()])
        .show("install cargo-deny yourself, and put it on PATH")?;
    Ok(built)
}
