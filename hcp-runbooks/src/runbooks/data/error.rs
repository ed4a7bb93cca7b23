//! The errors of runbooks.

use std::error::Error;
use std::fmt;

use hcp_core::pause::PauseError;
use hcp_core::{NameError, kube_error};
use hcp_etcd::backup::BackupError;
use hcp_etcd::internal::api_remedy;
use hcp_etcd::kube::KubeError;
use hcp_etcd::recovery::{ApiError, ApiErrorKind, LogbookError, RecoveryError};

use super::location::{Location, Side};
use super::reason::{Reason, Refusal, Remedy, Wait};
use crate::NextAction;

/// The kind of a [`Stopped`], with the cause of a failed request.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum RunbookError {
    /// The runbook must not begin, or not go on. [`Stopped::reasons`] says why.
    #[error("the operation is refused")]
    Refused,
    /// An argument names something that does not exist.
    #[error("{0}")]
    BadArgument(String),
    /// etcd does not answer between two steps. [`Stopped::reasons`] has the wait.
    #[error("etcd does not answer")]
    Waiting,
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
    /// A step has made no progress for 15 minutes, or has lasted for an hour. [`Stopped::reasons`] has the wait.
    #[error("cannot {step}")]
    Stuck {
        /// The step.
        step: &'static str,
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
    /// The reasons of a refusal decide about that refusal.
    pub(crate) fn is_retryable(&self) -> bool {
        match self {
            Self::Refused | Self::BadArgument(_) | Self::Stuck { .. } => false,
            Self::Taken { .. } | Self::Waiting => true,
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

    pub(crate) fn is_forbidden(&self) -> bool {
        match self {
            Self::Refused
            | Self::BadArgument(_)
            | Self::Waiting
            | Self::Taken { .. }
            | Self::Stuck { .. } => false,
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

/// The reason why a runbook did not begin, or stopped.
///
/// As for a [`Reason`], `{:#}` leaves out the names of Rust items.
#[non_exhaustive]
#[derive(Debug)]
pub struct Stopped {
    /// All refusals, or the wait of a step that is stuck. Empty if a request has failed, or if another
    /// process has the run.
    pub reasons: Vec<Reason>,
    /// The kind, and the cause of a failed request.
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
        let may_pass = |reason: &Reason| reason.next.contains(&NextAction::Wait);
        match &self.error {
            RunbookError::Refused => self.reasons.iter().all(may_pass),
            cause => cause.is_retryable(),
        }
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
        Self { reasons, error: RunbookError::Refused, unfinished: None }
    }

    fn stuck(step: &'static str, reason: Reason) -> Self {
        Self { reasons: vec![reason], error: RunbookError::Stuck { step }, unfinished: None }
    }
}

/// A command must keep its line to itself, so that the line can be pasted.
fn ends_with_command(text: &str) -> bool {
    text.rsplit_once('\n').is_some_and(|(_, last)| last.starts_with("    "))
}

impl fmt::Display for Stopped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = |reason: &Reason| {
            if f.alternate() { format!("{reason:#}") } else { reason.to_string() }
        };
        let text = match &self.reasons.iter().map(words).collect::<Vec<_>>()[..] {
            [] => return write!(f, "{}", self.error),
            [only] => only.clone(),
            lines => format!("{} obstacles:\n- {}", lines.len(), lines.join("\n- ")),
        };
        let has_command = ends_with_command(&text);
        match &self.error {
            stuck @ RunbookError::Stuck { .. } => write!(
                f,
                "{stuck}: {text}{}once the cause is fixed, try again, or undo the operation if an \
                 undo is still possible",
                if has_command { "\n" } else { "; " }
            ),
            RunbookError::Refused if self.is_retryable() => {
                write!(f, "{text}{} (try again later)", if has_command { "\n" } else { "" })
            }
            _ => f.write_str(&text),
        }
    }
}

impl Error for Stopped {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.error.source()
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
                RunbookError::Refused
                | RunbookError::BadArgument(_)
                | RunbookError::Taken { .. }
                | RunbookError::Stuck { .. }
                | RunbookError::Backup(
                    BackupError::Config(_)
                    | BackupError::NoRecipients
                    | BackupError::NoSigningKey
                    | BackupError::Key { .. }
                    | BackupError::Unprotected(_)
                    | BackupError::OtherHistory { .. },
                ) => true,
                RunbookError::Pause(error) => !error.is_retryable(),
                RunbookError::Waiting
                | RunbookError::Api { .. }
                | RunbookError::Backup(_)
                | RunbookError::Etcd(_) => false,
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
            Self::Waiting(wait) => Stopped {
                reasons: vec![wait.describe(location)],
                error: RunbookError::Waiting,
                unfinished: None,
            },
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
