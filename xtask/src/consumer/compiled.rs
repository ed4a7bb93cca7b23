//! Lets a program outside the workspace use the dependencies that the workspace has compiled.
//!
//! cargo reuses a crate if its version, features and profile are the same. So a second package asks
//! for all our dependencies with our features. Only `k8s-openapi` and the crates above it are left,
//! and `xtask/rustc-check` makes no machine code for them. These features could hide that a page
//! lacks one. The stage `readmes` finds that.

use std::collections::BTreeSet;

use cargo_metadata::{CargoOpt, MetadataCommand};

use super::program::Program;
use super::read;
use crate::error::{Error, Result};
use crate::metadata::CRATES;
use crate::run::{Run, root};

const K8S: &str = "k8s-openapi";

/// Returns a package that depends on our libraries, and on all that the workspace depends on.
pub(super) fn dependencies() -> Result<Program> {
    let tree = Run::cargo(["tree", "--all-features", "--depth=1", "--prefix=none"]).args([
        "--workspace",
        "--no-dedupe",
        "--edges=normal,dev",
        "--format={p} {f}",
    ]);
    let command = format!("`{}`", tree.line());
    let tree = tree.capture().map_err(|why| Error::new(&command, why, "run that command"))?;
    let lines: BTreeSet<_> = tree.lines().filter_map(dependency).collect();
    let lines = lines.iter().enumerate().map(|(index, line)| format!("d{index} = {{ {line} }}"));
    let lines = format!("[dependencies]\n{}", lines.collect::<Vec<_>>().join("\n"));
    Ok(Program { name: "compiled", page: command, lines, source: String::new() })
}

/// Turns a line of `cargo tree`, such as `serde v1.0.1 derive,std`, into the keys of a dependency.
fn dependency(line: &str) -> Option<String> {
    // The mark `(*)` follows a package that depends on itself.
    let line = line.trim_end_matches(" (*)").replace(" (proc-macro)", "");
    let (name, rest) = line.split_once(" v")?;
    let (package, features) = rest.rsplit_once(' ')?;
    let source = match package.split_once(" (") {
        None => format!("version = \"={package}\""),
        Some(_) if CRATES.contains(&name) => {
            format!("path = {:?}", root().join(name).display().to_string())
        }
        // Our programs and the testkit choose a version of Kubernetes.
        Some(_) => return None,
    };
    let features: Vec<_> = features
        .split_terminator(',')
        .filter(|feature| name != K8S || !is_version(feature))
        .collect();
    Some(format!("package = {name:?}, {source}, default-features = false, features = {features:?}"))
}

fn is_version(feature: &str) -> bool {
    feature.starts_with("v1_")
}

/// Returns the profiles of the workspace.
pub(super) fn profiles() -> Result<String> {
    let manifest = read("Cargo.toml")?;
    let start = manifest.find("\n[profile.").unwrap_or(manifest.len());
    // With another profile, the result never replaces the workspace's, which has machine code.
    Ok(format!("{}\n[profile.dev.package.{K8S}]\nopt-level = 1\n", &manifest[start..]))
}

/// Returns the version features of `k8s-openapi`, without the one for which `alias` stands.
pub(super) fn versions_besides(alias: &str) -> Result<Vec<String>> {
    let failed = |why: String| Error::new("`cargo metadata`", why, "run that command");
    let metadata = MetadataCommand::new()
        .current_dir(root())
        .features(CargoOpt::AllFeatures)
        .other_options(["--filter-platform=host-tuple".to_owned()])
        .exec()
        .map_err(|why| failed(why.to_string()))?;
    let features = metadata.packages.iter().find(|package| package.name.as_str() == K8S);
    let features = &features.ok_or_else(|| failed(format!("lacks {K8S}")))?.features;
    let checked = features.get(alias).ok_or_else(|| failed(format!("{K8S} lacks {alias}")))?;
    Ok(features
        .keys()
        .filter(|name| is_version(name) && !checked.contains(name))
        .cloned()
        .collect())
}

#[cfg(test)]
mod tests {
    use super::dependency;

    #[test]
    fn dependencies_keep_their_features_but_choose_no_kubernetes() {
        for (line, expected) in [
            (
                "serde v1.0.1 derive,std",
                r#""=1.0.1", default-features = false, features = ["derive", "std"]"#,
            ),
            (
                "async-trait v0.1.2 (proc-macro) ",
                r#""=0.1.2", default-features = false, features = []"#,
            ),
            ("k8s-openapi v0.29.0 std,v1_33", r#"features = ["std"]"#),
            (
                "hcp v0.1.0 (/my src/hcp) age",
                r#"/hcp", default-features = false, features = ["age"]"#,
            ),
        ] {
            let found = dependency(line).unwrap();
            assert!(found.ends_with(expected), "{found}");
        }
        assert_eq!(dependency("hcpctl v0.1.0 (/src/hcpctl) "), None);
        assert_eq!(dependency(""), None);
    }
}
