//! Builds the manual with mdBook. The tests of `hcpctl` check its links.

use std::env;
use std::path::PathBuf;

use crate::conda;
use crate::error::{Error, Result};
use crate::run::{Run, on_path, path_folders};
use crate::summary::Verdict;

pub(crate) fn build() -> Result<Verdict> {
    let mut folders: Vec<PathBuf> = path_folders();
    for (program, package) in [("mdbook", "mdbook=0.5"), ("jq", "jq")] {
        if on_path(program).is_none() {
            match conda::install(program, &[package]) {
                Ok(folder) => folders.push(folder),
                Err(why) => return Ok(Verdict::NotRun(format!("`{program}` is missing: {why}"))),
            }
        }
    }
    let path = env::join_paths(folders)
        .map_err(|error| Error::new("PATH", error.to_string(), "move the checkout"))?;
    Run::new("mdbook").env("PATH", path).args(["build"]).show("fix what mdBook names above")?;
    Ok(Verdict::Passed)
}
