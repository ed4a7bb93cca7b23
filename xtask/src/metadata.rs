//! The packages of this workspace, read from `cargo metadata`.

use cargo_metadata::{CrateType, DependencyKind, MetadataCommand, Package};

use crate::error::{Error, Result};
use crate::run::{root, shown};

/// The library crates.
pub(crate) const CRATES: [&str; 6] =
    ["hcp-core", "hcp-etcd", "hcp-metrics", "hcp-nodepool", "hcp-runbooks", "hcp"];

/// The workspace's own packages.
#[derive(Debug)]
pub(crate) struct Metadata {
    packages: Vec<Package>,
}

/// A package and its dependencies in the workspace, each by its folder.
#[derive(Debug)]
pub(crate) struct Member {
    pub(crate) folder: String,
    pub(crate) uses: Vec<String>,
    pub(crate) tests_use: Vec<String>,
}

/// Runs `cargo metadata`.
pub(crate) fn read() -> Result<Metadata> {
    let metadata = MetadataCommand::new().current_dir(root()).no_deps().exec().map_err(|why| {
        let remedy = "run that command; every Cargo.toml of the workspace must load";
        Error::new("`cargo metadata --no-deps`", why.to_string(), remedy)
    })?;
    Ok(Metadata { packages: metadata.packages })
}

impl Metadata {
    /// The names of a package's features, in alphabetical order.
    pub(crate) fn features(&self, name: &str) -> Result<Vec<String>> {
        let package =
            self.packages.iter().find(|package| package.name.as_str() == name).ok_or_else(
                || {
                    Error::new(
                        format!("package `{name}`"),
                        "not a member of this workspace",
                        "add its folder to `members` in Cargo.toml",
                    )
                },
            )?;
        Ok(package.features.keys().cloned().collect())
    }

    /// Returns all packages.
    pub(crate) fn members(&self) -> Vec<Member> {
        let member = |package: &Package| {
            let folders = |of_tests: bool| {
                let used = package.dependencies.iter();
                let used =
                    used.filter(|used| (used.kind == DependencyKind::Development) == of_tests);
                used.filter_map(|used| Some(shown(used.path.as_ref()?.as_std_path()))).collect()
            };
            let manifest = shown(package.manifest_path.as_std_path());
            let folder = manifest.trim_end_matches("/Cargo.toml").to_owned();
            Member { folder, uses: folders(false), tests_use: folders(true) }
        };
        self.packages.iter().map(member).collect()
    }

    /// The names of all examples that are programs.
    pub(crate) fn examples(&self) -> impl Iterator<Item = &str> {
        let targets = self.packages.iter().flat_map(|package| &package.targets);
        targets
            .filter(|target| target.is_example() && target.crate_types.contains(&CrateType::Bin))
            .map(|target| target.name.as_str())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn features_and_examples_are_read_and_an_unknown_package_is_an_error() {
        let metadata = super::read().unwrap();
        assert_eq!(metadata.features("hcp-nodepool").unwrap(), ["default", "kube"]);
        assert!(metadata.examples().any(|name| name == "decide"));
        let error = metadata.features("cake").expect_err("not a member");
        assert!(error.to_string().contains("package `cake`"), "{error}");
    }
}
