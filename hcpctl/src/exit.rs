//! Exit codes, and the last words of a command that has failed.

use std::fmt;
use std::process::ExitCode;

use anyhow::Error;
use hcp::NextAction;
use hcp::core::pause::PauseError;
use hcp::core::{Severity, ShellCommand, redact};
use hcp::etcd::backup::BackupError;
use hcp::etcd::kube::SetRestoreError;
use hcp::etcd::recovery::ReplacementError;
use hcp::runbooks::{RunbookError, Stopped};

use crate::hints::{backup_error, data_loss, hint_after, of_plain_restore, with_hints};
use crate::invocation::CLUSTER;
use crate::output::note;

pub(crate) const HELP: &str = "Exit codes: 0 done, 1 refused or needs attention, 2 wrong usage, \
                               3 failed or could not check, 130 interrupted";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Exit {
    Done = 0,
    Refused = 1,
    Usage = 2,
    Failed = 3,
    Interrupted = 130,
}

/// An error that knows its exit code.
#[derive(Debug)]
struct Ended(Exit, String);

/// The message for an argument that cannot name an object. Another command may be meant.
#[derive(Debug)]
pub(crate) struct WrongName(pub(crate) String);

#[derive(clap::Args)]
pub(crate) struct Strictness {
    /// Also exit with 1 if there are only warnings
    #[arg(long)]
    strict: bool,
}

impl Exit {
    pub(crate) const fn refused_unless(is_good: bool) -> Self {
        if is_good { Self::Done } else { Self::Refused }
    }

    pub(crate) fn because(self, message: impl Into<String>) -> Error {
        Ended(self, message.into()).into()
    }
}

impl Strictness {
    pub(crate) fn judge(&self, worst: Option<Severity>) -> Exit {
        let limit = if self.strict { Severity::Warning } else { Severity::Refusal };
        Exit::refused_unless(worst < Some(limit))
    }
}

/// Returns the messages of an error and of its causes, without repetitions.
pub(crate) fn causes(error: &(dyn std::error::Error + 'static)) -> Vec<String> {
    let mut texts: Vec<String> = Vec::new();
    for cause in anyhow::Chain::new(error) {
        // Such an error would print all fields of the server's answer. Its source prints the message.
        let boxed = cause.downcast_ref::<Box<kube::Error>>().map(|error| &**error);
        let is_dump = matches!(boxed.or_else(|| cause.downcast_ref()), Some(kube::Error::Api(_)));
        // The flags of this program take the place of the library's names.
        let plain = cause.downcast_ref::<Stopped>().map(|stopped| format!("{stopped:#}"));
        let mut text = plain.unwrap_or_else(|| cause.to_string());
        if cause.is::<Box<kube::core::Status>>() || cause.is::<kube::core::Status>() {
            text = redact::text(&text).into_owned();
        }
        if !is_dump && !texts.iter().any(|earlier| earlier.contains(&text)) {
            texts.push(text);
        }
    }
    texts
}

/// Prints an error with its causes, and returns its code. `selected` is the cluster that the
/// command line has only selected by its labels.
pub(crate) fn report(error: &Error, selected: Option<&str>) -> Exit {
    let text = format!("error: {}", causes(&**error).join("\n  because "));
    let mut actions = NextAction::of_error(&**error);
    // A loss has hints with the exact moment.
    actions.retain(|action| *action != NextAction::NameMoment || data_loss(error).is_none());
    let mut text = with_hints(text, &actions);
    let refusal = of_plain_restore(error);
    text.extend(
        refusal.iter().flat_map(|hints| hints.iter()).flat_map(|hint| ["\n  hint: ", hint]),
    );
    let stopped = error.downcast_ref::<Stopped>();
    if let Some(Stopped { unfinished: Some(state), error, .. }) = stopped {
        text = format!("{text}\nwarning: {state}. {}", hint_after(error, &actions));
    }
    match selected {
        Some(cluster) => {
            note(ShellCommand::replace_in(&text, |command| command.fill(CLUSTER, &[cluster])));
        }
        None => note(text),
    }
    if let Some(Ended(exit, _)) = error.downcast_ref() {
        return *exit;
    }
    if error.is::<WrongName>() {
        return Exit::Usage;
    }
    if matches!(backup_error(error), Some(BackupError::DataLost(_) | BackupError::Refused(_))) {
        return Exit::Refused;
    }
    if let Some(SetRestoreError::CannotStart { .. } | SetRestoreError::SetDeleted { .. }) =
        error.downcast_ref()
    {
        return Exit::Refused;
    }
    if error.downcast_ref().is_some_and(ReplacementError::is_refusal) {
        return Exit::Refused;
    }
    // As for the commands that read a backup.
    if stopped.is_some_and(|stopped| stopped.has("unknown-backup")) {
        return Exit::Failed;
    }
    let runbook = stopped.map(|stopped| &stopped.error);
    match (runbook, error.downcast_ref()) {
        (Some(RunbookError::Refused(_) | RunbookError::Taken { .. }), _)
        | (_, Some(PauseError::Refused(_))) => Exit::Refused,
        _ => Exit::Failed,
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

impl fmt::Display for Ended {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.1)
    }
}

impl std::error::Error for Ended {}

impl fmt::Display for WrongName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for WrongName {}
