//! Checks that decisions are pure: without adapters, no crate depends on a runtime. Also checks that every feature
//! compiles without the others.

use crate::error::{Error, Result};
use crate::metadata;
use crate::run::Run;

/// The crates with a pure core, and their features that must keep it pure.
const CRATES: &[(&str, &str)] =
    &[("hcp-core", "api,yaml"), ("hcp-etcd", ""), ("hcp-metrics", "yaml"), ("hcp-nodepool", "")];

/// The features that are checked together. Each round has at most one feature of each crate. One cargo command for
/// several crates saves compile time.
const ROUNDS: &[&[&str]] = &[
    &["hcp-core", "hcp-etcd", "hcp-metrics"],
    &["hcp-core/api", "hcp-etcd/grpc"],
    &["hcp-core/yaml", "hcp-etcd/metrics", "hcp-metrics/yaml"],
    &["hcp-core/kube", "hcp-etcd/kube", "hcp-metrics/files", "hcp-nodepool", "hcp/dump"],
    &["hcp-core/registry", "hcp-etcd/backup", "hcp-metrics/proxy", "hcp/runbooks"],
    &["hcp-nodepool/kube", "hcp/runtime"],
    &["hcp-etcd/age", "hcp-metrics/usage"],
    &["hcp-etcd/compression", "hcp/objects"],
    &["hcp-etcd/azure", "hcp/upgrade"],
    &["hcp-etcd/gcs", "hcp-metrics/layer", "hcp/fake"],
    &["hcp-etcd/signatures", "hcp-metrics/schemars", "hcp/alerts"],
    &["hcp-core/reload", "hcp/incidents"],
    &["hcp-etcd/gzip", "hcp/rustls-tls"],
    &["hcp-core/tls", "hcp/check"],
    &["hcp-core/workloads"],
    &["hcp/alert-gate"],
    &["hcp/usage"],
    &["hcp-etcd/schemars", "hcp/schemars"],
];

/// The crates on which a pure core must not depend.
const FORBIDDEN: &[&str] = &["tokio", "hyper", "kube", "tonic", "etcd-client"];

/// Checks the dependencies of every pure core, and that [`try_features`] knows each feature.
pub(crate) fn prove() -> Result<()> {
    has_round_for_each_feature()?;
    CRATES.iter().try_for_each(|(package, pure_features)| inspect_tree(package, pure_features))
}

/// Lints the crates without features, and with each of their features alone.
pub(crate) fn try_features() -> Result<()> {
    // One run names the faults of all rounds.
    let results: Vec<_> = ROUNDS.iter().map(|round| lint(round)).collect();
    results.into_iter().collect()
}

fn has_round_for_each_feature() -> Result<()> {
    let metadata = metadata::read()?;
    for (package, _) in CRATES {
        for feature in metadata.features(package)? {
            let feature = format!("{package}/{feature}");
            if !feature.ends_with("/default") && !ROUNDS.concat().contains(&&*feature) {
                let remedy = "add it to a round in xtask/src/pure_core.rs";
                return Err(Error::new(feature, "is not checked without the others", remedy));
            }
        }
    }
    Ok(())
}

fn inspect_tree(package: &str, features: &str) -> Result<()> {
    let mut args = vec!["tree", "-p", package, "--no-default-features", "-e", "normal"];
    if !features.is_empty() {
        args.extend(["--features", features]);
    }
    let line = format!("cargo {}", args.join(" "));
    println!("$ {line}");
    let tree = Run::cargo(args.iter().copied())
        .args(["--prefix", "none", "--format", "{p}"])
        .capture()
        .map_err(|why| Error::new(format!("`{line}`"), why, "run that command"))?;
    let found = forbidden(&tree);
    let Some(first) = found.first() else {
        return Ok(());
    };
    Err(Error::new(
        format!("the pure core of {package}"),
        format!("its tree has {}", found.join(", ")),
        format!("run `{line} -i {first}`, and put what needs it behind a feature"),
    ))
}

/// Returns the forbidden crates in the output of `cargo tree --prefix none --format {p}`.
fn forbidden(tree: &str) -> Vec<&'static str> {
    let names: Vec<_> = tree.lines().filter_map(|line| line.split_whitespace().next()).collect();
    FORBIDDEN.iter().copied().filter(|name| names.contains(name)).collect()
}

/// Runs clippy and not `cargo check`, to find code that is unused without another feature.
fn lint(round: &[&str]) -> Result<()> {
    let packages = round.iter().map(|of| of.split('/').next().unwrap_or(of));
    let features: Vec<_> = round.iter().copied().filter(|of| of.contains('/')).collect();
    Run::cargo(["clippy", "--no-default-features", "--features", &features.join(",")])
        .args(packages.flat_map(|package| ["--package", package]))
        .args(["--", "-D", "warnings"])
        .show("run the line above; gate the code that it names with the feature that uses it")
}

#[cfg(test)]
mod tests {
    use super::forbidden;

    #[test]
    fn only_whole_crate_names_are_forbidden() {
        let pure = "hcp-etcd v0.1.0 (/src)\nserde v1.0.1\nhyperloglog v1.0.0\nkube-core v5.0.0\n";
        assert!(forbidden(pure).is_empty());
        let impure = "hcp-etcd v0.1.0\ntonic v0.14.0\ntokio v1.54.0 (*)\n";
        assert_eq!(forbidden(impure), ["tokio", "tonic"]);
    }
}
