//! The errors of runbooks.

use std::error::Error;
use std::fmt;

use hcp_core::kube_error;
use hcp_core::pause::PauseError;
use hcp_etcd::backup::BackupError;
use hcp_etcd::kube::KubeError;
use hcp_etcd::recovery::{ApiError, ApiErrorKind, LogbookError, RecoveryError};

use super::location::{Location, Side};
use super::reason::{Reason, Refusal, Wait};

/// The reason why a runbook did not begin, or stopped.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum RunbookError {
    /// The runbook must not begin, or not go on. Another attempt changes nothing until the cause is removed.
    #[error("{0}")]
    Refused(String),
    /// Another process works on the cluster.
    #[error("{holder} works on {namespace}; wait for its end")]
    Taken {
        /// The control-plane namespace.
        namespace: String,
        /// The name of the process.
        holder: String,
    },
    /// A step has made no progress for 15 minutes, or has lasted for an hour.
    #[error(
        "cannot {step}: {missing}; repair this and try again, or undo the run if its plan allows that"
    )]
    Stuck {
        /// The step.
        step: &'static str,
        /// The part of the goal that is missing.
        missing: String,
    },
    /// The Kubernetes API refused a request, or did not answer.
    #[error("cannot {what}; if this lasts, check the connection and the permissions")]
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
            Self::Refused(_) | Self::Stuck { .. } => false,
            Self::Taken { .. } => true,
            Self::Api { source, .. } => {
                kube_error::is_retryable(source)
                    || matches!(&**source, kube::Error::Api(status) if status.code == 409)
            }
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
#[non_exhaustive]
#[derive(Debug)]
pub struct Stopped {
    /// All refusals, or the wait of a step that is stuck. Empty if a request has failed, or if another
    /// process has the run.
    pub reasons: Vec<Reason>,
    /// The error that `plan`, `run` or `undo` returns in this case.
    pub error: RunbookError,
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

    /// Refuses a name that is not `NAMESPACE/NAME`.
    pub(crate) fn bad_name(problem: String) -> Self {
        Self::refused(vec![Reason {
            id: "bad-cluster-name",
            place: "the name of the cluster".to_owned(),
            problem,
            remedy: Some("write NAMESPACE/NAME".to_owned()),
            details: None,
        }])
    }

    fn refused(reasons: Vec<Reason>) -> Self {
        let lines: Vec<_> = reasons.iter().map(Reason::to_string).collect();
        let text = match lines.as_slice() {
            [only] => only.clone(),
            _ => format!("{} obstacles:\n- {}", lines.len(), lines.join("\n- ")),
        };
        Self { reasons, error: RunbookError::Refused(text) }
    }
}

impl fmt::Display for Stopped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.error.fmt(f)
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
        move |source| RunbookError::Api { what, source: Box::new(source) }.into()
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
                | RunbookError::Backup(BackupError::Config(_) | BackupError::Key { .. }) => true,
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
                Stopped { reasons: vec![reason], error }
            }
            Self::Stuck(step, wait) => {
                let reason = wait.describe(location);
                let error = RunbookError::Stuck { step, missing: reason.to_string() };
                Stopped { reasons: vec![reason], error }
            }
            Self::Failed(error, _) => Stopped { reasons: Vec::new(), error: *error },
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
