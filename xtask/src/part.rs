//! [`Part`]: the packages of `cargo xtask test`, and the packages of `--rest`.

use crate::extent::Extent;

/// The four primitives, and the demo that repairs, backs up and restores a real etcd.
const PRIMITIVES: [&str; 5] = ["hcp-core", "hcp-etcd", "hcp-metrics", "hcp-nodepool", "hcp-demo"];

/// Packages that cargo builds together. Each test is in exactly one part.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Part {
    Primitives,
    Others,
}

impl Part {
    /// Returns the parts of a run.
    pub(crate) const fn of(extent: Extent) -> &'static [Self] {
        match extent {
            Extent::Short => &[Self::Primitives],
            Extent::Rest => &[Self::Others],
            Extent::Ci | Extent::All => &[Self::Primitives, Self::Others],
        }
    }

    /// Returns the arguments with which cargo selects the packages.
    pub(crate) fn packages(self) -> impl Iterator<Item = String> {
        let (first, option) = match self {
            Self::Primitives => ("--package=xtask-features", "--package"),
            Self::Others => ("--workspace", "--exclude"),
        };
        [first.to_owned()].into_iter().chain(PRIMITIVES.map(|name| format!("{option}={name}")))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::Part;
    use crate::run::Run;

    fn features(packages: impl IntoIterator<Item = String>) -> BTreeSet<String> {
        let tree = Run::cargo(["tree", "--all-features", "--prefix=none", "--format={p} {f}"]);
        // With a target, the tree does not merge a dependency with its copy for build scripts.
        let tree =
            tree.args(["--target=x86_64-unknown-linux-gnu"]).args(packages).capture().unwrap();
        // The primitives use the test kit without Kubernetes and S3.
        let lines = tree.lines().filter(|line| !line.starts_with("hcp-testkit "));
        lines.map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
    }

    #[test]
    fn the_parts_share_their_compiled_dependencies() {
        let workspace = features(["--workspace".to_owned()]);
        for part in [Part::Primitives, Part::Others] {
            let own = features(part.packages());
            let package = |line: &String| line.rsplit_once(' ').map(|(start, _)| start.to_owned());
            let packages: BTreeSet<_> = own.iter().map(package).collect();
            let mut lacking = &workspace ^ &own;
            lacking.retain(|line| packages.contains(&package(line)));
            assert!(
                lacking.is_empty(),
                "{part:?} has fewer features than the workspace for {lacking:#?}; \
                 add the features to xtask/features/Cargo.toml"
            );
        }
    }
}
