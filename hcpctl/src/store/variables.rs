//! The environment variables that apply to each store, however it is named.

use std::path::PathBuf;

use anyhow::Result;
use hcp::etcd::backup::StoreConfig;

use crate::exit::Finding;

/// Adds `HCP_UNENCRYPTED`, and the user's state directory.
pub(crate) fn add_variables(config: &mut StoreConfig) -> Result<()> {
    config.unencrypted |= switch("HCP_UNENCRYPTED")?;
    config.state_directory = state_home().map(|directory| directory.join("hcp"));
    Ok(())
}

pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var_os(name).filter(|value| !value.is_empty())?.into_string().ok()
}

fn switch(name: &str) -> Result<bool> {
    match variable(name).map(|value| value.trim().to_lowercase()).as_deref() {
        None | Some("0" | "false" | "no" | "off") => Ok(false),
        Some("1" | "true" | "yes" | "on") => Ok(true),
        Some(_) => Err(Finding::Usage.because(format!("set {name} to 1 or 0"))),
    }
}

/// The XDG specification says to ignore a relative path.
fn state_home() -> Option<PathBuf> {
    let directory =
        |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    directory("XDG_STATE_HOME").or_else(|| Some(directory("HOME")?.join(".local/state")))
}
