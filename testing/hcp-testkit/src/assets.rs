//! Finds the programs that the tests run.

use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use crate::TestkitError;

/// The oldest etcd that the tests support.
const OLDEST_ETCD: [u64; 3] = [3, 5, 12];

/// The paths of etcd's programs.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EtcdAssets {
    /// The server.
    pub etcd: PathBuf,
    /// The client. Tests compare results with it.
    pub etcdctl: PathBuf,
    /// The tool for snapshots and restores.
    pub etcdutl: PathBuf,
}

impl EtcdAssets {
    /// Finds all three programs. They must have the same version, 3.5.12 or newer.
    ///
    /// # Errors
    /// [`TestkitError::AssetMissing`] if a program is missing, or has the wrong version.
    pub fn find() -> Result<Self, TestkitError> {
        static FOUND: OnceLock<EtcdAssets> = OnceLock::new();
        search_once(&FOUND, Self::search)
    }

    fn search() -> Result<Self, TestkitError> {
        let etcd = find_asset("etcd", |path| supported_version(path, "--version").map(drop))?;
        let server = supported_version(&etcd, "--version").map_err(TestkitError::Unexpected)?;
        let fits = |tool: &Path| {
            let is_same = supported_version(tool, "version")? == server;
            is_same
                .then_some(())
                .ok_or_else(|| format!("has another version than {}", etcd.display()))
        };
        Ok(Self {
            etcdctl: find_asset("etcdctl", fits)?,
            etcdutl: find_asset("etcdutl", fits)?,
            etcd,
        })
    }
}

/// Remembers a successful search, because a search starts each program to read its version.
pub(crate) fn search_once<T: Clone>(
    found: &OnceLock<T>,
    search: fn() -> Result<T, TestkitError>,
) -> Result<T, TestkitError> {
    if let Some(assets) = found.get() {
        return Ok(assets.clone());
    }
    let assets = search()?;
    Ok(found.get_or_init(|| assets).clone())
}

/// Returns the first program with this name that `check` accepts.
///
/// The search covers `$KUBEBUILDER_ASSETS`, then the directories of `PATH`, then `target/assets` of this workspace. No other
/// program ever stands in for one in `$KUBEBUILDER_ASSETS`.
///
/// # Errors
/// [`TestkitError::AssetMissing`] with every rejected file and its problem.
pub fn find_asset(
    name: &str,
    check: impl Fn(&Path) -> Result<(), String>,
) -> Result<PathBuf, TestkitError> {
    find_given(env::var_os("KUBEBUILDER_ASSETS").map(PathBuf::from), name, check)
}

fn find_given(
    folder: Option<PathBuf>,
    name: &str,
    check: impl Fn(&Path) -> Result<(), String>,
) -> Result<PathBuf, TestkitError> {
    let Some(given) = folder.map(|folder| folder.join(name)).filter(|path| path.is_file()) else {
        return find_first(&[name.to_owned()], check);
    };
    check(&given).map_err(|problem| TestkitError::AssetMissing {
        name: name.to_owned(),
        looked: format!("{} {problem}", given.display()),
    })?;
    Ok(given)
}

/// Like [`find_asset`], for a program with several names. All places are searched for the first name before the second.
pub(crate) fn find_first(
    names: &[String],
    check: impl Fn(&Path) -> Result<(), String>,
) -> Result<PathBuf, TestkitError> {
    let mut looked = Vec::new();
    let dirs = asset_dirs();
    for path in names.iter().flat_map(|name| dirs.iter().map(move |dir| dir.join(name))) {
        if path.is_file() {
            match check(&path) {
                Ok(()) => return Ok(path),
                Err(problem) => looked.push(format!("{} {problem}", path.display())),
            }
        }
    }
    if looked.is_empty() {
        looked.push("none found".to_owned());
    }
    Err(TestkitError::AssetMissing { name: names.join(" or "), looked: looked.join(", ") })
}

fn asset_dirs() -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    dirs.extend(env::var_os("KUBEBUILDER_ASSETS").map(PathBuf::from));
    if let Some(path) = env::var_os("PATH") {
        dirs.extend(env::split_paths(&path));
    }
    dirs.push(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/assets"));
    dirs
}

fn supported_version(program: &Path, flag: &str) -> Result<[u64; 3], String> {
    let output = Command::new(program)
        .arg(flag)
        .env("ETCDCTL_API", "3")
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("does not run: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let version = parse_version(&text).ok_or("prints no version")?;
    if version < OLDEST_ETCD {
        let [major, minor, patch] = version;
        return Err(format!("is {major}.{minor}.{patch}, older than 3.5.12"));
    }
    Ok(version)
}

/// Returns the version in output such as `etcd Version: 3.5.30`.
fn parse_version(text: &str) -> Option<[u64; 3]> {
    let line = text.lines().find(|line| line.contains("ersion: "))?;
    version_numbers(line.rsplit_once(": ")?.1.trim())
}

/// Returns the three numbers of a version such as `3.5.30-rc.1`.
pub(crate) fn version_numbers(version: &str) -> Option<[u64; 3]> {
    let version = version.split(['-', '+']).next()?;
    let mut parts = version.split('.').map(str::parse);
    let mut next = || parts.next()?.ok();
    Some([next()?, next()?, next()?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_read_from_what_the_tools_print() {
        let etcd = "etcd Version: 3.5.30\nGit SHA: abc\n";
        assert_eq!(parse_version(etcd), Some([3, 5, 30]));
        let etcdctl = "etcdctl version: 3.4.23\nAPI version: 3.4\n";
        assert_eq!(parse_version(etcdctl), Some([3, 4, 23]));
        assert_eq!(parse_version("etcd Version: 3.6.0-rc.1"), Some([3, 6, 0]));
        assert_eq!(parse_version("command not found"), None);
    }

    #[test]
    fn a_missing_program_says_what_to_run() {
        let error = find_asset("no-such-program", |_| Ok(())).unwrap_err();
        assert!(error.to_string().contains("cargo xtask assets"), "{error}");
        let error = find_asset("sh", |_| Err("is the wrong one".to_owned())).unwrap_err();
        assert!(error.to_string().contains("is the wrong one"), "{error}");
    }

    #[test]
    fn a_given_program_is_never_replaced_by_one_from_the_path() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("sh"), "").unwrap();
        let check = |path: &Path| {
            if path.starts_with(&folder) { Err("is too old".to_owned()) } else { Ok(()) }
        };
        find_given(None, "sh", check).unwrap();
        let error = find_given(Some(folder.path().to_owned()), "sh", check).unwrap_err();
        assert!(error.to_string().contains("is too old"), "{error}");
    }
}
