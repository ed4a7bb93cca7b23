//! The self-contained examples, and the arguments with which `cargo xtask test` runs them.

use crate::error::{Error, Result};
use crate::extent::Extent;
use crate::part::Part;
use crate::run::{Run, root};
use crate::setup::Folders;
use crate::summary::Notes;
use crate::{lanes, metadata};

/// The name of an example, and its arguments. Paths start at the workspace's root.
type Example = (&'static str, &'static [&'static str]);

const RULES: &str = "benches/peers/testdata/seed-kube-apiserver.yaml";

/// The examples of the short run. The demo repairs, backs up and restores a real etcd.
const PRIMITIVES: &[Example] = &[
    ("demo", &[]),
    ("skew", &[]),
    ("plan", &[]),
    ("filter", &[]),
    ("layer", &[]),
    ("diagnose", &[]),
];

/// The other examples of CI.
const SHORT: &[Example] = &[
    ("decide", &["hcp-etcd/tests/data/one-member-lost.json"]),
    ("repair_processes", &[]),
    ("snapshot_inspect", &[]),
    ("filter_etcd", &[]),
    (
        "filter_file",
        &[RULES, "benches/data/kube-apiserver.prom.gz", "target/kube-apiserver-kept.prom"],
    ),
    ("filter_server", &[]),
    ("lint_sre_config", &[]),
    ("metrics_usage", &["derive", "examples/data/usage", "etcd=benches/data/etcd.prom.gz"]),
    ("filtering_proxy", &[RULES, "once"]),
    ("preflight_upgrade", &["report"]),
    ("check_oauth", &[]),
    ("crds", &["target/crds.yaml"]),
    ("why_did_it_roll", &[]),
    ("simulate_rollout", &["examples/data/rollout.yaml", "target/rollout.svg"]),
];

/// The examples that repeat a journey of the tests on real servers. Only `--all` runs them; clippy always checks them.
const LONG: &[Example] = &[
    ("restore_operator", &["crd"]),
    ("move_cluster", &[]),
    ("control_plane_runtime", &[]),
    ("etcd_guard", &[]),
    ("quickstart", &[]),
    ("backup_restore", &[]),
    ("restore_drill", &[]),
    ("pause_and_wait", &[]),
    ("scale_to_zero", &[]),
    ("node_pool_controller", &[]),
    ("dump", &[]),
];

/// The examples that need a server or a program of the reader. Clippy checks them, and tests make their calls.
const WITHOUT_SAMPLE: &[&str] = &["any_etcd", "days", "discover", "protect", "roll"];

/// Returns the examples of a run that belong to the packages of `part`.
fn of_part(part: Part, extent: Extent) -> Vec<Example> {
    match part {
        Part::Primitives => PRIMITIVES.to_vec(),
        Part::Others if extent == Extent::All => [LONG, SHORT].concat(),
        Part::Others => SHORT.to_vec(),
    }
}

/// Returns the examples of a run.
fn of(extent: Extent) -> Vec<Example> {
    Part::of(extent).iter().flat_map(|part| of_part(*part, extent)).collect()
}

/// Returns the arguments with which cargo builds the examples of a run in `part`.
pub(crate) fn targets(part: Part, extent: Extent) -> impl Iterator<Item = String> {
    of_part(part, extent).into_iter().map(|(name, _)| format!("--example={name}"))
}

/// Runs the examples, which must be built. Fails if the tables lack one.
pub(crate) fn run(extent: Extent, assets: &Folders, notes: &Notes) -> Result<()> {
    let mut known = WITHOUT_SAMPLE.to_vec();
    known.extend(of(Extent::All).iter().map(|(name, _)| *name));
    if let Some(name) = metadata::read()?.examples().find(|name| !known.contains(name)) {
        let remedy = format!("add a row for it to {}", file!());
        return Err(Error::new(format!("example `{name}`"), "nothing runs it", remedy));
    }
    notes.leave_out(format!(
        "examples that need your server or program: {}",
        WITHOUT_SAMPLE.join(", ")
    ));
    if matches!(extent, Extent::Rest | Extent::Ci) {
        let names: Vec<_> = LONG.iter().map(|(name, _)| *name).collect();
        notes.leave_out(format!("examples (--all): {}", names.join(", ")));
    }
    // Start the programs without cargo, because several cargo processes would wait for each other.
    let folder = root().join("target/debug/examples");
    for (name, _) in of(extent) {
        crate::usage::check(&folder.join(name))?;
    }
    let programs = of(extent).into_iter().map(|(name, args)| {
        (format!("example {name}"), Run::new(folder.join(name)).args(args).with_assets(assets))
    });
    let failed = lanes::run(programs, None, notes);
    if failed.is_empty() {
        return Ok(());
    }
    let remedy = format!("run them one by one; their arguments are in {}", file!());
    Err(Error::new(format!("{} examples", failed.len()), failed.join("\n"), remedy))
}
