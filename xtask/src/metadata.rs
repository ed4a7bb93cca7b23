//! The packages of this workspace, read from `cargo metadata`.

use cargo_metadata::{CrateType, MetadataCommand, Package};

use crate::error::{Error, Result};
use crate::run::root;

/// The workspace's own packages.
#[derive(Debug)]
pub(crate) struct Metadata {
    packages: Vec<Package>,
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
