//! Results go to standard output. Questions and progress go to standard error.
//!
//! Each message gets the caller's flags in its commands, and loses the logins of its URLs. Only documents, such as an object of a backup, are
//! printed as they are.

use std::fmt::Display;
use std::io::{self, ErrorKind, Write as _};

use anyhow::{Context as _, Result};
use hcp::core::redact;
use serde::Serialize;

use crate::colour::coloured;
use crate::exit::Finding;
use crate::invocation::complete_commands;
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
        match self {
            Self::Text => print(coloured(&for_reader(&text.to_string()), &io::stdout())),
            Self::Json => print(json_for_reader(&serde_json::to_string_pretty(json)?)?),
        }
    }

    /// Prints the content of a file, unchanged and without colours.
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
                Err(Finding::Usage.because("this command has no JSON output; leave out -o json"))
            }
        }
    }
}

/// Hides the logins in URLs, and adds the caller's flags to each command.
fn for_reader(message: &str) -> String {
    redact::urls(&complete_commands(message)).into_owned()
}

/// Applies [`for_reader`] to each string of a JSON text. The fields keep their order.
fn json_for_reader(mut json: &str) -> Result<String> {
    let mut result = String::with_capacity(json.len());
    while let Some(start) = json.find('"') {
        let (before, rest) = json.split_at(start);
        let mut strings = serde_json::Deserializer::from_str(rest).into_iter::<String>();
        let text = strings.next().transpose()?.unwrap_or_default();
        result.push_str(before);
        result.push_str(&serde_json::to_string(&for_reader(&text))?);
        json = &rest[strings.byte_offset()..];
    }
    Ok(result + json)
}

/// Prints whole lines. A closed pipe neither stops the work nor changes the exit code.
pub(crate) fn print(text: impl Display) -> Result<()> {
    let text = text.to_string();
    let end = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
    print_bytes((text + end).as_bytes())
}

/// Prints bytes unchanged, and adds no line break.
pub(crate) fn print_bytes(bytes: &[u8]) -> Result<()> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(bytes).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        other => other.context("cannot write to standard output"),
    }
}

pub(crate) fn lines(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join("\n")
}
