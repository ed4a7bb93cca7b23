//! The question before a change.

use std::fmt::Display;
use std::io::{self, IsTerminal as _, Write as _};

use anyhow::Result;
use serde::Serialize;

use crate::exit::Finding;
use crate::output::{Output, note};

#[derive(clap::Args)]
pub(crate) struct Consent {
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Only print the plan, and change nothing
    #[arg(long)]
    dry_run: bool,
}

impl Consent {
    /// Returns `true` if nobody is asked, and Kubernetes may start this command again.
    pub(crate) fn is_unattended_in_pod(&self) -> bool {
        self.yes && std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
    }

    /// Shows a plan and its management cluster. Returns `false` in a dry run, whose result is the plan. A "no" is an error.
    pub(crate) async fn ask(
        &self,
        management: impl Display,
        plan: impl Display,
        json: &impl Serialize,
        output: Output,
    ) -> Result<bool> {
        let text = format!("{}\n\nmanagement cluster: {management}", plan.to_string().trim_end());
        self.agree(text, json, output).await
    }

    /// Does the same for a plan that needs no cluster.
    pub(crate) async fn agree(
        &self,
        text: String,
        json: &impl Serialize,
        output: Output,
    ) -> Result<bool> {
        if self.dry_run {
            output.either(text, json)?;
            return Ok(false);
        }
        note(text);
        if self.yes {
            return Ok(true);
        }
        if !io::stdin().is_terminal() {
            return Err(Finding::Usage.because(
                "there is no terminal to ask for confirmation; add --yes to run the plan \
                    without the question, or --dry-run to only print the plan",
            ));
        }
        write!(io::stderr(), "Go on? [y/N] ")?;
        let answer = tokio::task::spawn_blocking(|| io::stdin().lines().next()).await?;
        match answer.transpose()?.unwrap_or_default().trim().to_lowercase().as_str() {
            "y" | "yes" => Ok(true),
            _ => Err(Finding::Refusal.because("you have not agreed, so the plan was not run")),
        }
    }
}
