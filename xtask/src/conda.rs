//! Prebuilt programs from conda-forge. They save minutes of compiling on machines that have `micromamba`.

use std::path::PathBuf;
use std::{fs, io};

use crate::golang;
use crate::run::{Run, on_path, root, shown};
use crate::suite::{Suite, unfit};

/// Installs the packages below `target/tools/`, unless `program` is there already. Returns the folder with the programs.
pub(crate) fn install(program: &str, packages: &[&str]) -> Result<PathBuf, String> {
    let prefix = root().join("target/tools").join(packages.join("+").replace('=', "-"));
    let programs = prefix.join("bin");
    if !programs.join(program).is_file() {
        let micromamba = on_path("micromamba").ok_or("`micromamba` is not on PATH")?;
        println!("downloading {} from conda-forge", packages.join(", "));
        Run::new(micromamba)
            .args([
                "create",
                "--yes",
                "--quiet",
                "--override-channels",
                "--channel",
                "conda-forge",
                "--prefix",
            ])
            .args([prefix])
            .args(packages)
            .capture()?;
    }
    Ok(programs)
}

/// Installs the suite, and links its programs into `target/assets/`.
pub(crate) fn fetch(suite: &Suite) -> Result<(), String> {
    let installed = install(suite.programs[0].name, suite.conda)?;
    if let Some(why) = unfit(suite, &installed) {
        return Err(format!("{}: {why}", shown(&installed)));
    }
    let folder = suite.folder();
    let cannot = |error: io::Error| format!("{}: {error}", shown(&folder));
    fs::create_dir_all(&folder).and_then(|()| golang::forget(suite)).map_err(cannot)?;
    // Copies would not find the libraries beside the originals.
    let programs = suite.programs.iter().map(|program| installed.join(program.name));
    Run::new("ln").args(["-sf"]).args(programs).args([&folder]).capture().map(drop)
}
