//! The errors of runbooks.

use std::error::Error;
use std::fmt;

use hcp_core::pause::PauseError;
use hcp_core::{NameError, kube_error};
use hcp_etcd::backup::BackupError;
use hcp_etcd::kube::{KubeError, api_remedy};
use hcp_etcd::recovery::{ApiError, ApiErrorKind, LogbookError, RecoveryError};

use super::location::{Location, Side};
use super::reason::{Reason, Refusal, Remedy, Wait};
use crate::NextAction;

/// The end of a refusal that can pass by itself. The released variant has only room for text.
const TRY_LATER: &str = " (try again later)";

/// The reason why a runbook did not begin, or stopped.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum RunbookError {
    /// The runbook must not begin, or not go on. [`is_retryable`](Self::is_retryable) says
    /// whether the cause can end by itself.
    #[error("{0}")]
    Refused(String),
    /// Another process works on the cluster.
    #[error(
        "{holder} holds the runbook lock (for restores, moves and recoveries) of {namespace}; wait until that process has finished"
    )]
    Taken {
        /// The control-plane namespace.
        namespace: String,
        /// The name of the process.
        holder: String,
    },
    /// A step has made no progress for 15 minutes, or has lasted for an hour.
    #[error(
        "cannot {step}: {missing}{}once the cause is fixed, try again, or undo the operation if \
         an undo is still possible",
        if ends_with_command(missing) { "\n" } else { "; " }
    )]
    Stuck {
        /// The step.
        step: &'static str,
        /// The part of the goal that is missing.
        missing: String,
    },
    /// The Kubernetes API refused a request, or did not answer.
    #[error("cannot {what}; {}", api_remedy(source))]
    Api {
        /// The request.
        what: String,
        /// The answer of the API.
        source: Box<kube::Error>,
    },
    /// The backup cannot be used.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The cluster cannot be paused or unpaused.
    #[error(transparent)]
    Pause(#[from] Box<PauseError>),
    /// The members of etcd cannot be reached, or are not as expected.
    #[error(transparent)]
    Etcd(Box<dyn Error + Send + Sync>),
}

impl RunbookError {
    /// Returns `true` if a new plan and run can succeed later, without the help of a person.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Refused(text) => text.ends_with(TRY_LATER),
            Self::Stuck { .. } => false,
            Self::Taken { .. } => true,
            Self::Api { source, .. } => kube_error::is_retryable(source),
            Self::Backup(error) => error.is_retryable(),
            Self::Pause(error) => error.is_retryable(),
            Self::Etcd(error) => {
                !self.is_forbidden()
                    && error.downcast_ref().is_none_or(KubeError::is_retryable)
                    && error
                        .downcast_ref::<ApiError>()
                        .is_none_or(|error| error.kind != ApiErrorKind::Fatal)
            }
        }
    }

    /// Returns `true` if a request was forbidden. [`Stopped::is_forbidden`] also knows the permissions that a plan misses.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        match self {
            Self::Refused(_) | Self::Taken { .. } | Self::Stuck { .. } => false,
            Self::Api { source, .. } => kube_error::is_forbidden(source),
            Self::Backup(error) => error.is_forbidden(),
            Self::Pause(error) => error.is_forbidden(),
            Self::Etcd(error) => {
                error.downcast_ref().is_some_and(KubeError::is_forbidden)
                    || error.downcast_ref().is_some_and(ApiError::is_forbidden)
                    || error.downcast_ref().is_some_and(LogbookError::is_forbidden)
                    || error.downcast_ref().is_some_and(RecoveryError::is_forbidden)
            }
        }
    }
}

/// A [`RunbookError`] together with its reasons as values.
///
/// As for a [`Reason`], `{:#}` leaves out the names of Rust items.
#[non_exhaustive]
#[derive(Debug)]
pub struct Stopped {
    /// All refusals, or the wait of a step that is stuck. Empty if a request has failed, or if another
    /// process has the run.
    pub reasons: Vec<Reason>,
    /// The error that `plan`, `run` or `undo` returns in this case.
    pub error: RunbookError,
    /// What is down or paused, if this process leaves a run unfinished. To resume the run, make the same request again.
    pub unfinished: Option<&'static str>,
}

impl Stopped {
    /// Returns `true` if one of the reasons has this id.
    #[must_use]
    pub fn has(&self, id: &str) -> bool {
        self.reasons.iter().any(|reason| reason.id == id)
    }

    /// Returns `true` if a new plan and run can succeed later, without the help of a person.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        self.error.is_retryable()
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        self.has("permissions") || self.error.is_forbidden()
    }

    /// Returns the choices that the reasons offer, each once.
    #[must_use]
    pub fn next_actions(&self) -> Vec<NextAction> {
        let mut actions = Vec::new();
        for action in self.reasons.iter().flat_map(|reason| &reason.next) {
            if !actions.contains(action) {
                actions.push(*action);
            }
        }
        actions
    }

    /// Adds a way out to a run that is stuck.
    pub(crate) fn or_if(mut self, condition: &str, remedy: &Remedy) -> Self {
        let RunbookError::Stuck { step, .. } = self.error else { return self };
        let Some(mut reason) = self.reasons.pop() else { return self };
        let first = reason.remedy.map(|first| format!("{first}; ")).unwrap_or_default();
        reason.remedy = Some(format!("{first}if {condition}, {remedy}"));
        for action in remedy.actions() {
            if !reason.next.contains(&action) {
                reason.next.push(action);
            }
        }
        Self::stuck(step, reason)
    }

    /// Refuses a name that is not `NAMESPACE/NAME`.
    pub(crate) fn bad_name(error: NameError) -> Self {
        let problem = match error {
            NameError::NoNamespace { value } => format!("{value:?} is not a valid cluster name"),
            other => other.to_string(),
        };
        Self::refused(vec![Reason {
            id: "bad-cluster-name",
            place: "the name of the cluster".to_owned(),
            problem,
            remedy: Some("write NAMESPACE/NAME".to_owned()),
            details: None,
            next: Vec::new(),
        }])
    }

    pub(crate) fn refused(reasons: Vec<Reason>) -> Self {
        let text = list(&reasons, Reason::to_string);
        Self { reasons, error: RunbookError::Refused(text), unfinished: None }
    }

    fn stuck(step: &'static str, reason: Reason) -> Self {
        let error = RunbookError::Stuck { step, missing: reason.to_string() };
        Self { reasons: vec![reason], error, unfinished: None }
    }
}

/// Returns the text of refusals.
fn list(reasons: &[Reason], word: fn(&Reason) -> String) -> String {
    let lines: Vec<_> = reasons.iter().map(word).collect();
    let may_pass = reasons.iter().all(|reason| reason.next.contains(&NextAction::Wait));
    let end = if may_pass { TRY_LATER } else { "" };
    let text = match lines.as_slice() {
        [only] => only.clone(),
        _ => format!("{} obstacles:\n- {}", lines.len(), lines.join("\n- ")),
    };
    let line_break = if may_pass && ends_with_command(&text) { "\n" } else { "" };
    format!("{text}{line_break}{end}")
}

/// A command must keep its line to itself, so that the line can be pasted.
fn ends_with_command(text: &str) -> bool {
    text.rsplit_once('\n').is_some_and(|(_, last)| last.starts_with("    "))
}

impl fmt::Display for Stopped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plain: fn(&Reason) -> String = |reason| format!("{reason:#}");
        match &self.error {
            error if !f.alternate() || self.reasons.is_empty() => write!(f, "{error}"),
            RunbookError::Stuck { step, .. } => {
                let missing = list(&self.reasons, plain);
                write!(f, "{}", RunbookError::Stuck { step, missing })
            }
            _ => f.write_str(&list(&self.reasons, plain)),
        }
    }
}

impl Error for Stopped {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.error.source()
    }
}

impl From<Stopped> for RunbookError {
    fn from(stopped: Stopped) -> Self {
        stopped.error
    }
}

/// The cause for which a request, an attempt or a run has ended, before it becomes text.
#[derive(Debug)]
pub(crate) enum Fault {
    Refused(Vec<Refusal>),
    Waiting(Wait),
    Stuck(&'static str, Wait),
    /// An error, and the side on which it has occurred.
    Failed(Box<RunbookError>, Option<Side>),
}

impl Fault {
    pub(crate) fn etcd(error: impl Error + Send + Sync + 'static) -> Self {
        RunbookError::Etcd(Box::new(error)).into()
    }

    pub(crate) fn api(what: impl Into<String>) -> impl FnOnce(kube::Error) -> Self {
        let what = what.into();
        move |source| {
            RunbookError::Api { what, source: Box::new(kube_error::redacted(source)) }.into()
        }
    }

    /// Returns `true` if another attempt cannot help.
    pub(crate) fn is_final(&self) -> bool {
        match self {
            Self::Refused(_) | Self::Stuck(..) => true,
            Self::Waiting(_) => false,
            Self::Failed(error, _) => match &**error {
                RunbookError::Refused(_)
                | RunbookError::Taken { .. }
                | RunbookError::Stuck { .. }
                | RunbookError::Backup(
                    BackupError::Config(_)
                    | BackupError::Key { .. }
                    | BackupError::Unprotected(_)
                    | BackupError::OtherHistory { .. },
                ) => true,
                RunbookError::Pause(error) => !error.is_retryable(),
                RunbookError::Api { .. } | RunbookError::Backup(_) | RunbookError::Etcd(_) => false,
            },
        }
    }

    /// Adds the side of a move to a failed request, unless it names one.
    pub(crate) fn on(mut self, side: Side) -> Self {
        if let Self::Failed(error, place @ None) = &mut self
            && let RunbookError::Api { what, .. } = &mut **error
            && side != Side::Only
        {
            *what = format!("{what} on the {side}");
            *place = Some(side);
        }
        self
    }

    pub(crate) fn describe(self, location: &Location) -> Stopped {
        match self {
            Self::Refused(refusals) => Stopped::refused(
                refusals.iter().map(|refusal| refusal.describe(location)).collect(),
            ),
            // Between steps, only an etcd that does not answer can cause a wait.
            Self::Waiting(wait) => {
                let reason = wait.describe(location);
                let error = RunbookError::Etcd(reason.to_string().into());
                Stopped { reasons: vec![reason], error, unfinished: None }
            }
            Self::Stuck(step, wait) => Stopped::stuck(step, wait.describe(location)),
            Self::Failed(error, _) => {
                Stopped { reasons: Vec::new(), error: *error, unfinished: None }
            }
        }
    }
}

impl From<Refusal> for Fault {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(vec![refusal])
    }
}

impl From<RunbookError> for Fault {
    fn from(error: RunbookError) -> Self {
        Self::Failed(Box::new(error), None)
    }
}

impl From<BackupError> for Fault {
    fn from(error: BackupError) -> Self {
        RunbookError::Backup(error).into()
    }
}

impl From<PauseError> for Fault {
    fn from(error: PauseError) -> Self {
        RunbookError::Pause(Box::new(error)).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remedy_fits_the_answer_of_the_api_server() {
        for (code, words) in
            [(401, "log in"), (403, "RBAC"), (422, "admission"), (503, "try again")]
        {
            let status = serde_json::from_value(serde_json::json!({ "code": code })).unwrap();
            let source = kube::Error::Api(status).into();
            let error = RunbookError::Api { what: "create a pod".to_owned(), source };
            assert!(error.to_string().contains(words), "{code}: {error}");
        }
    }
}
