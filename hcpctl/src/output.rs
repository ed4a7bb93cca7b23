//! Results go to standard output. Questions and progress go to standard error.

use std::fmt::Display;
use std::io::{self, ErrorKind, Write as _};

use anyhow::{Context as _, Result};
use serde::Serialize;

use crate::colour::coloured;
use crate::exit::Exit;
pub(crate) use crate::service::log::note;

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Output {
    Text,
    Json,
}

impl Output {
    pub(crate) fn show(self, result: &(impl Serialize + Display)) -> Result<()> {
        self.either(result, result)
    }

    pub(crate) fn either(self, text: impl Display, json: &impl Serialize) -> Result<()> {
        self.document(coloured(&text.to_string(), &io::stdout()), json)
    }

    /// Prints the content of a file, which gets no colours.
    pub(crate) fn document(self, text: impl Display, json: &impl Serialize) -> Result<()> {
        match self {
            Self::Text => print(text),
            Self::Json => print(serde_json::to_string_pretty(json)?),
        }
    }

    /// Refuses JSON. A command calls this before it does anything.
    pub(crate) fn only_text(self) -> Result<()> {
        match self {
            Self::Text => Ok(()),
            Self::Json => {
                Err(Exit::Usage.because("this command has no JSON output; leave out -o json"))
            }
        }
    }
}

/// Prints whole lines. A closed pipe neither stops the work nor changes the exit code.
pub(crate) fn print(text: impl Display) -> Result<()> {
    let text = text.to_string();
    let end = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
    match write!(io::stdout(), "{text}{end}") {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        other => other.context("cannot write to standard output"),
    }
}

pub(crate) fn lines(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join("\n")
}
