//! Type-checks the examples and Rust blocks of a release with today's libraries.
//!
//! Each example and each page becomes a module, and rustc checks those of a package in one run, without machine code.
//! It gets the libraries that the workspace has compiled. The module of a page has the page's line numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::names::Name;
use super::sources::{Role, Sources, package_of, page_lines};
use crate::compile;
use crate::error::{Error, Result};
use crate::metadata::CRATES;
use crate::run::{Run, root, shown};
use crate::upgrade_steps::inline_code;

/// The end of the name of a file that is made of a page.
const MODULE: &str = ".module";
/// The names under which `docs/CRATES.md` imports our version of kube.
const ALIASES: [(&str, &str); 2] = [("kube", "hcp_kube"), ("k8s_openapi", "hcp_k8s")];

/// rustc, with compiled libraries.
pub(super) struct Compiler {
    /// The file of each library, by its name.
    pub(super) libraries: BTreeMap<String, PathBuf>,
}

/// An error of rustc.
pub(super) struct Breakage {
    /// `FILE:LINE` in the release.
    pub(super) place: String,
    pub(super) error: String,
}

impl Compiler {
    /// Compiles the libraries of the workspace, and fails for rustdoc's warnings about them.
    pub(super) fn of_workspace(scratch: &Path) -> Result<Self> {
        let list = scratch.join("externs");
        compile::cargo("test")
            .args(["--doc", "--no-fail-fast"])
            .env("RUSTDOC", root().join("xtask/rustdoc-check"))
            .env("EXTERNS", &list)
            .show("fix what rustdoc names above")?;
        let list = fs::read_to_string(&list).map_err(|error| {
            Error::new(shown(&list), error.to_string(), "fix xtask/rustdoc-check")
        })?;
        let libraries = list.lines().filter_map(|line| line.split_once('='));
        Ok(Self { libraries: libraries.map(|(name, file)| (name.into(), file.into())).collect() })
    }

    /// Returns the errors in the code of a release. `names` are its public names.
    pub(super) fn check(
        &self,
        released: &Sources,
        names: &BTreeSet<Name>,
    ) -> Result<Vec<Breakage>> {
        let mut packages: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (path, _) in released.with(Role::Example) {
            packages.entry(package_of(path)).or_default().push(path.to_owned());
        }
        let mut blocks = 0;
        for (path, text) in released.with(Role::Page).chain(released.with(Role::Library)) {
            let (mut lines, count) = code_lines(path, text);
            blocks += count;
            for (line, prose) in lines.iter_mut().zip(page_lines(path, text)) {
                line.extend(inline_code(prose).filter_map(|code| import(code, names)));
            }
            if lines.iter().any(|line| !line.is_empty()) {
                let module = format!("{path}{MODULE}");
                write(&released.folder.join(&module), &lines.join("\n"))?;
                packages.entry(package_of(path)).or_default().push(module);
            }
        }
        let examples = released.with(Role::Example).count();
        println!("checking {examples} files of examples, and {blocks} Rust blocks");
        let mut errors = Vec::new();
        for (package, modules) in packages {
            errors.extend(self.check_package(&released.folder, package, &modules)?);
        }
        Ok(errors)
    }

    fn check_package(
        &self,
        folder: &Path,
        package: &str,
        modules: &[String],
    ) -> Result<Vec<Breakage>> {
        let modules = modules.iter().enumerate();
        let modules = modules.map(|(index, path)| format!("#[path = {path:?}] mod m{index};\n"));
        write(&folder.join("lib.rs"), &modules.collect::<Vec<_>>().concat())?;

        let mut rustc = Run::new("rustc")
            .args(["lib.rs", "--crate-type=lib", "--edition=2024", "--emit=metadata"])
            .args(["--cap-lints=allow", "--error-format=short"])
            .dir(folder)
            .env("CARGO_MANIFEST_DIR", folder.join(package));
        let folders: BTreeSet<_> =
            self.libraries.values().filter_map(|file| file.parent()).collect();
        rustc = rustc.args(folders.iter().map(|found| format!("-Ldependency={}", found.display())));
        for (name, file) in &self.libraries {
            let aliases = ALIASES.iter().filter(|(of, _)| of == name).map(|(_, alias)| *alias);
            let names = aliases.chain([name.as_str()]);
            rustc = rustc.args(names.map(|name| format!("--extern={name}={}", file.display())));
        }
        let Err(output) = rustc.capture() else { return Ok(Vec::new()) };
        let errors: Vec<_> = output.lines().filter_map(Breakage::parse).collect();
        if errors.is_empty() {
            return Err(Error::new(format!("rustc for {package}"), output, "run the stage again"));
        }
        Ok(errors)
    }
}

impl Breakage {
    /// Reads `FILE:LINE:COLUMN: error…`.
    fn parse(line: &str) -> Option<Self> {
        let (place, error) = line.split_once(": error")?;
        let (place, _column) = place.rsplit_once(':')?;
        let place = place.trim_start_matches("examples/../").replace(MODULE, "");
        Some(Self { place, error: format!("error{error}") })
    }
}

/// Turns each Rust block of a page, or of the comments of a library, into a function. Returns one line for each line of the text,
/// and the number of blocks.
fn code_lines(path: &str, text: &str) -> (Vec<String>, usize) {
    let is_page = Path::new(path).extension().is_some_and(|extension| extension == "md");
    let languages: &[&str] = if !is_page {
        &["", "no_run", "rust", "rust,no_run", "should_panic"]
    } else if CRATES.contains(&package_of(path)) {
        &["rust", "rust,no_run"]
    } else {
        // The other blocks lack their imports. The example `readme` has them all, and a test of the release has proved that.
        &["rust,no_run"]
    };
    let (mut lines, mut blocks) = (Vec::new(), 0);
    // Inside a block, this says whether it is Rust.
    let mut is_rust = None;
    for line in text.lines().map(str::trim_start) {
        let comment = line.strip_prefix("///").or_else(|| line.strip_prefix("//!"));
        let line = if is_page { line } else { comment.unwrap_or_default().trim_start() };
        lines.push(match (line.strip_prefix("```"), is_rust) {
            (Some(language), None) if languages.contains(&language) => {
                is_rust = Some(true);
                blocks += 1;
                // A closure can hold items as well as statements, and may use `?`.
                format!("fn block_{blocks}() {{ let _ = || {{")
            }
            (Some(_), None) => {
                is_rust = Some(false);
                String::new()
            }
            (Some(_), Some(was_rust)) => {
                is_rust = None;
                if was_rust { "}; }" } else { "" }.to_owned()
            }
            (None, Some(true)) if line != "#" => line.strip_prefix("# ").unwrap_or(line).to_owned(),
            (None, _) => String::new(),
        });
    }
    (lines, blocks)
}

/// Returns a `use` for code that begins with a path into our crates, such as `hcp::dump::Dump::new(..)`. The path ends at its type.
fn import(code: &str, names: &BTreeSet<Name>) -> Option<String> {
    let path =
        code.split(|letter: char| !letter.is_alphanumeric() && !"_:".contains(letter)).next();
    let mut parts: Vec<_> = path?.split("::").filter(|part| !part.is_empty()).collect();
    if let Some(index) = parts.iter().position(|part| part.starts_with(char::is_uppercase)) {
        parts.truncate(index + 1);
    }
    let [library, .., last] = parts[..] else { return None };
    // The target of a log looks like a path, too.
    let is_item = names.iter().any(|name| name.own == last);
    let is_ours = CRATES.contains(&library.replace('_', "-").as_str());
    (is_ours && is_item).then(|| format!("use ::{} as _;", parts.join("::")))
}

fn write(file: &Path, text: &str) -> Result<()> {
    fs::write(file, text)
        .map_err(|error| Error::new(shown(file), error.to_string(), "make it writable"))
}
