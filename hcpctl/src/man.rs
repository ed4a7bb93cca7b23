//! `hcpctl man`

use std::fs;
use std::path::PathBuf;

use anyhow::{Context as _, Result};

use crate::exit::Findings;
use crate::output::{Output, note};

#[derive(clap::Args)]
pub(crate) struct Man {
    /// The directory for the pages, such as ~/.local/share/man/man1
    directory: PathBuf,
}

impl Man {
    pub(crate) fn run(self, command: clap::Command, output: Output) -> Result<Findings> {
        output.only_text()?;
        let shown = self.directory.display();
        fs::create_dir_all(&self.directory)
            .and_then(|()| clap_mangen::generate_to(command, &self.directory))
            .with_context(|| {
                format!("cannot write the man pages to {shown}; choose a writable directory")
            })?;
        note(format!("the man pages are in {shown}"));
        Ok(Findings::NONE)
    }
}
