//! `hcpctl check`

use std::path::PathBuf;

use anyhow::Result;
use hcp::check::check_all;
use hcp::core::Printable;
use hcp::core::input::Input;

use crate::exit::{Exit, Strictness};
use crate::output::{Output, lines, note};

#[derive(clap::Args)]
pub(crate) struct Check {
    /// Files, directories, or - for standard input
    #[arg(long, short, required = true, num_args = 1.., value_name = "FILE")]
    filename: Vec<PathBuf>,
    #[command(flatten)]
    strictness: Strictness,
}

/// Names the files that a command has not used.
pub(crate) fn note_passed_over(reason: &str, files: &[String]) {
    if !files.is_empty() {
        note(format!("passed over, because {reason}: {}", Printable::new(&files.join("; "))));
    }
}

impl Check {
    pub(crate) fn run(self, output: Output) -> Result<Exit> {
        let results = check_all(&Input::read(&self.filename)?)?;
        output.show(&results)?;
        note_passed_over("there is nothing to check", &results.passed_over);
        if !results.unreadable.is_empty() {
            return Err(Exit::Failed.because(lines(&results.unreadable)));
        }
        note(format!(
            "checked: {}; findings: {}",
            results.checked.join(", "),
            results.findings.len()
        ));
        Ok(self.strictness.judge(results.worst()))
    }
}
