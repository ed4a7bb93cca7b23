//! Finds the commit for `hcpctl --version`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// Names the commit in a build that has no git, such as that of the container image.
const VARIABLE: &str = "HCP_COMMIT";
const DIGITS: usize = 8;

fn main() {
    // This also keeps cargo from running the script after each change of any file.
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let commit = named().or_else(of_package).or_else(of_checkout).or_else(of_cargo_checkout);
    let commit = commit.as_deref().map_or("unknown commit", |id| id.get(..DIGITS).unwrap_or(id));
    println!("cargo::rustc-env=HCPCTL_COMMIT={commit}");
}

fn named() -> Option<String> {
    env::var_os(VARIABLE)?.into_string().ok().filter(|commit| !commit.is_empty())
}

/// Reads the commit that `cargo package` has noted.
fn of_package() -> Option<String> {
    const NOTE: &str = ".cargo_vcs_info.json";
    let note = fs::read_to_string(NOTE).ok()?;
    watch(Path::new(NOTE));
    note.split('"').skip_while(|word| *word != "sha1").nth(2).map(str::to_owned)
}

fn of_checkout() -> Option<String> {
    // The source may have been unpacked inside somebody else's repository.
    git(&["ls-files", "--error-unmatch", "Cargo.toml"])?;
    watch(&git_file("HEAD")?);
    if let Some(branch) = git(&["symbolic-ref", "--quiet", "HEAD"]) {
        // A packed branch has no file until its next commit. cargo takes a missing file as changed.
        let file = git_file(&branch)?;
        watch(file.ancestors().find(|path| path.exists())?);
    }
    if let Some(table) = git_file("reftable").filter(|path| path.exists()) {
        watch(&table);
    }
    git(&["rev-parse", "HEAD"])
}

/// `cargo install --git` works without the program `git`, in a folder with the name of the commit.
fn of_cargo_checkout() -> Option<String> {
    let package = env::current_dir().ok()?;
    let checkout = package.parent().filter(|folder| folder.join(".cargo-ok").exists())?;
    checkout.file_name()?.to_str().map(str::to_owned)
}

fn git_file(name: &str) -> Option<PathBuf> {
    git(&["rev-parse", "--git-path", name]).map(PathBuf::from)
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn watch(path: &Path) {
    println!("cargo::rerun-if-changed={}", path.display());
}
