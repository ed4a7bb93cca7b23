//! Finds the programs of a [`Suite`], or builds or downloads them.
//!
//! The search covers `$KUBEBUILDER_ASSETS`, each folder of `PATH`, and `target/assets/`, in this order. Missing
//! programs come from conda-forge ([`conda`]), from Go ([`golang`]) or from Debian ([`debian`]), in this order. All programs
//! of a suite must be in one folder and have the same version.

use std::path::PathBuf;

use crate::error::{Error, Result};
use crate::golang::Pins;
use crate::run::{path_folders, root, shown, variable};
use crate::suite::{Look, Suite, look};
use crate::version::Version;
use crate::{conda, debian, golang};

/// A complete suite in one folder.
#[derive(Debug)]
pub(crate) struct Found {
    /// The absolute path of the folder.
    pub(crate) folder: PathBuf,
    /// The version of all programs.
    pub(crate) version: Version,
    /// The origin of the programs, for messages.
    pub(crate) how: String,
}

/// Finds the suite, or builds or downloads it. The error lists all attempts, and a remedy.
pub(crate) fn provide(suite: &Suite) -> Result<Found> {
    if let Some(given) = variable("KUBEBUILDER_ASSETS").map(|folder| root().join(folder))
        && let Look::Unfit(why) = look(suite, &given)
    {
        // With other programs, a run would not test the version that was asked for.
        return Err(Error::new(
            shown(&given),
            why,
            "complete this folder, or unset KUBEBUILDER_ASSETS",
        ));
    }
    let mut tried = Vec::new();
    if let Some(found) = search(suite, &mut tried) {
        return Ok(found);
    }
    if !suite.conda.is_empty() {
        match conda::fetch(suite) {
            Ok(()) => return unpacked(suite, "from conda-forge".to_owned()),
            Err(why) => note(&mut tried, "conda-forge", &why),
        }
    }
    let mut install_go = String::new();
    if !suite.module.is_empty() {
        let go_mod = Pins::read(suite)?;
        match golang::find(suite, &go_mod) {
            Ok(go) => {
                golang::build(suite, &go, &go_mod)?;
                return built(suite, &go_mod);
            }
            Err(why) => note(&mut tried, "Go", &why),
        }
        let Pins { go, .. } = go_mod;
        install_go = format!("install Go {go} or newer and run `cargo xtask assets` again,\nor ");
    }
    if !suite.debian.is_empty() {
        match debian::fetch(suite) {
            Ok(()) => {
                return unpacked(suite, format!("from Debian's {}", suite.debian.join(" and ")));
            }
            Err(why) => note(&mut tried, "Debian", &why),
        }
    }
    let wanted = format!("{} {} or newer", suite.names(), suite.minimum);
    Err(Error::new(
        format!("missing: {wanted}"),
        tried.join("\n"),
        format!("{install_go}put {wanted} in one folder of PATH or in $KUBEBUILDER_ASSETS"),
    ))
}

/// Finds an existing suite. Prints the rejected folders, and adds them to `tried`.
fn search(suite: &Suite, tried: &mut Vec<String>) -> Option<Found> {
    search_given_folder(suite, tried)
        .or_else(|| search_path(suite, tried))
        .or_else(|| search_own_folder(suite, tried))
}

fn search_given_folder(suite: &Suite, tried: &mut Vec<String>) -> Option<Found> {
    let name = "$KUBEBUILDER_ASSETS";
    let Some(folder) = variable("KUBEBUILDER_ASSETS") else {
        tried.push(format!("{name}: not set"));
        return None;
    };
    consider(suite, root().join(folder), name, tried)
}

fn search_path(suite: &Suite, tried: &mut Vec<String>) -> Option<Found> {
    let has_some =
        |folder: &PathBuf| suite.programs.iter().any(|program| folder.join(program.name).is_file());
    let folders: Vec<_> = path_folders().into_iter().filter(has_some).collect();
    if folders.is_empty() {
        tried.push(format!("PATH: has none of {}", suite.names()));
    }
    folders.into_iter().find_map(|folder| consider(suite, folder, "PATH", tried))
}

fn search_own_folder(suite: &Suite, tried: &mut Vec<String>) -> Option<Found> {
    match golang::stamp(suite) {
        golang::Stamp::Current => consider(suite, suite.folder(), &built_from(suite), tried),
        golang::Stamp::Missing => consider(suite, suite.folder(), "not built here", tried),
        golang::Stamp::Stale => {
            let module = suite.module;
            note(
                tried,
                &shown(&suite.folder()),
                &format!("outdated, because {module} has changed"),
            );
            None
        }
    }
}

fn consider(suite: &Suite, folder: PathBuf, how: &str, tried: &mut Vec<String>) -> Option<Found> {
    let why = match look(suite, &folder) {
        Look::Fit(version) => {
            return Some(Found { folder, version, how: how.to_owned() });
        }
        Look::Unfit(why) => why,
        Look::Nothing => format!("has none of {}", suite.names()),
    };
    note(tried, &format!("{} ({how})", shown(&folder)), &why);
    None
}

/// Checks that Go has built the version that `go.mod` pins.
fn built(suite: &Suite, pins: &Pins) -> Result<Found> {
    let folder = suite.folder();
    let found = look(suite, &folder);
    if found == Look::Fit(pins.version) {
        return Ok(Found { folder, version: pins.version, how: built_from(suite) });
    }
    Err(Error::new(
        shown(&folder),
        format!("Go built {found:?}, but {}/go.mod pins {}", suite.module, pins.version),
        format!(
            "give every tool of {}/go.mod one version and run `go mod tidy` there",
            suite.module
        ),
    ))
}

/// Returns the suite after its packages were unpacked.
fn unpacked(suite: &Suite, how: String) -> Result<Found> {
    let folder = suite.folder();
    match look(suite, &folder) {
        Look::Fit(version) => Ok(Found { folder, version, how }),
        other => Err(Error::new(
            shown(&folder),
            format!("unpacked {how}, but found {other:?}"),
            format!("remove {} and run `cargo xtask assets` again", shown(&folder)),
        )),
    }
}

fn built_from(suite: &Suite) -> String {
    format!("built from {}/go.mod", suite.module)
}

fn note(tried: &mut Vec<String>, place: &str, what: &str) {
    let line = format!("{place}: {what}");
    println!("note: {line}");
    tried.push(line);
}
