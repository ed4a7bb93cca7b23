//! Packages the library crates, and compiles them in a program outside the workspace.

use std::fs;
use std::path::Path;

use crate::error::{Error, Result};
use crate::run::{Run, root, shown};

pub(crate) const CRATES: [&str; 5] = ["hcp-core", "hcp-etcd", "hcp-metrics", "hcp-nodepool", "hcp"];

/// Packages the crates, and compiles `xtask/consumer` with them.
pub(crate) fn try_all() -> Result<()> {
    Run::cargo(["package", "--no-verify", "--allow-dirty"])
        .args(CRATES.iter().flat_map(|name| ["--package", name]))
        .show("complete the manifest that is named above")?;
    let packages = root().join("target/package");
    let consumer = packages.join("consumer");
    fs::create_dir_all(consumer.join("src")).map_err(failed(&consumer))?;
    for (from, to) in [
        ("Cargo.lock", "Cargo.lock"),
        ("xtask/consumer/Cargo.toml", "Cargo.toml"),
        ("xtask/consumer/lib.rs", "src/lib.rs"),
    ] {
        fs::copy(root().join(from), consumer.join(to)).map_err(failed(&consumer.join(to)))?;
    }
    let mut check = Run::cargo(["check", "--target-dir"]).args([root().join("target")]);
    for name in CRATES {
        let package = format!("{name}-{}", env!("CARGO_PKG_VERSION"));
        let remedy = "check the package that cargo has written";
        Run::new("tar").dir(&packages).args(["xzf", &format!("{package}.crate")]).show(remedy)?;
        let path = packages.join(package);
        let setting = format!("patch.crates-io.{name}.path={:?}", path.display().to_string());
        check = check.args(["--config", &setting]);
    }
    check.dir(&consumer).show("fix the errors above, because other programs cannot use the crates")
}

fn failed(file: &Path) -> impl FnOnce(std::io::Error) -> Error {
    let file = shown(file);
    move |error| Error::new(file, error.to_string(), "make the folder target writable")
}

#[cfg(test)]
mod tests {
    /// Returns the code without comments, and without what rustfmt changes.
    fn code(text: &str) -> String {
        let lines = text.lines().map(|line| line.split("//").next().unwrap_or_default());
        let code: String = lines.flat_map(str::split_whitespace).collect();
        code.replace(",)", ")")
    }

    #[test]
    fn every_example_of_the_manual_is_compiled() {
        let program = code(include_str!("../consumer/lib.rs"));
        let mut manual = String::from(include_str!("../../README.md"));
        assert!(manual.contains("```rust\n"));
        for entry in std::fs::read_dir(super::root().join("docs")).unwrap() {
            let page = entry.unwrap().path();
            if page.extension().is_some_and(|extension| extension == "md") {
                manual.push_str(&std::fs::read_to_string(page).unwrap());
            }
        }
        let examples =
            manual.split("```rust\n").skip(1).filter_map(|text| text.split("```").next());
        for example in examples {
            assert!(program.contains(&code(example)), "xtask/consumer/lib.rs lacks\n{example}");
        }
    }
}
