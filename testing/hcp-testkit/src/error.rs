//! [`TestkitError`]: the error of all functions in this crate.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hcp_etcd::recovery::ControlError;
use hcp_etcd::{MemberName, TopologyError};

/// An error while a test environment is started, used or damaged.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum TestkitError {
    /// A program is missing or unusable.
    #[error(
        "no usable {name} in $KUBEBUILDER_ASSETS, PATH or target/assets ({looked}); run `cargo xtask assets`"
    )]
    AssetMissing {
        /// The program.
        name: String,
        /// The rejected files, each with its problem.
        looked: String,
    },
    /// An operation on a file or a process failed.
    #[error("cannot {what}: {path}")]
    Io {
        /// The operation, such as `read`.
        what: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A certificate cannot be created.
    #[error("cannot create a certificate")]
    Certificate(#[from] rcgen::Error),
    /// No port is free.
    #[error("no free port in {0:?}; stop the programs that use them")]
    NoPort(std::ops::Range<u16>),
    /// The members do not form a valid cluster.
    #[error(transparent)]
    Topology(#[from] TopologyError),
    /// A member cannot be started, stopped or inspected.
    #[error(transparent)]
    Control(#[from] ControlError),
    /// A call to a member failed.
    #[error("the call {call} to {member} failed")]
    Call {
        /// The name of the call, such as `MemberAdd`.
        call: &'static str,
        /// The member that received the call.
        member: MemberName,
        /// The error of the server or the connection.
        source: Box<etcd_client::Error>,
    },
    /// Not every member became healthy in time.
    #[error("not healthy after {waited_s} s: {}", members.join("; "))]
    Unhealthy {
        /// The time that the test waited, in seconds.
        waited_s: u64,
        /// The problem of each unhealthy member.
        members: Vec<String>,
    },
    /// A server ended unexpectedly.
    #[error("{program} ended with {status}:\n{log}")]
    Ended {
        /// The program.
        program: &'static str,
        /// The exit status.
        status: String,
        /// The end of its log.
        log: String,
    },
    /// A condition did not become true in time.
    #[error("gave up waiting for {what} after {waited_s} s: {state}")]
    NotReady {
        /// The name of the server, object or change that the test waited for.
        what: String,
        /// The time that the test waited, in seconds.
        waited_s: u64,
        /// The last known state.
        state: String,
    },
    /// A call to the Kubernetes API failed.
    #[cfg(feature = "kube")]
    #[error("cannot {call}")]
    Kube {
        /// The action, such as `create a namespace`.
        call: &'static str,
        /// The error of the server or the connection.
        source: Box<kube::Error>,
    },
    /// A certificate or a key cannot be used.
    #[error("cannot use this certificate or key: {path}")]
    Tls {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The cluster or a tool is not in the expected state.
    #[error("{0}")]
    Unexpected(String),
}

impl TestkitError {
    /// Returns `true` if the cluster refused a change that it may accept later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        const LATER: &[&str] = &[
            "unhealthy cluster",
            "in sync with leader",
            "not enough started members",
            "no leader",
            "leader changed",
            "timed out",
        ];
        match self {
            Self::Call { source, .. } => match source.as_ref() {
                etcd_client::Error::GRpcStatus(status) => {
                    LATER.iter().any(|text| status.message().contains(text))
                }
                _ => false,
            },
            _ => false,
        }
    }

    pub(crate) fn io(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Io { what, path, source }
    }

    #[cfg(feature = "kube")]
    pub(crate) fn kube(call: &'static str) -> impl FnOnce(kube::Error) -> Self {
        move |source| Self::Kube { call, source: Box::new(source) }
    }

    pub(crate) fn tls<E>(path: &Path) -> impl FnOnce(E) -> Self
    where
        E: std::error::Error + Send + Sync + 'static,
    {
        let path = path.to_owned();
        move |source| Self::Tls { path, source: Box::new(source) }
    }

    pub(crate) fn not_ready(
        what: impl Into<String>,
        waited: Duration,
        state: impl Into<String>,
    ) -> Self {
        Self::NotReady { what: what.into(), waited_s: waited.as_secs(), state: state.into() }
    }

    pub(crate) fn call(
        call: &'static str,
        member: &MemberName,
    ) -> impl FnOnce(etcd_client::Error) -> Self {
        let member = member.clone();
        move |source| Self::Call { call, member, source: Box::new(source) }
    }
}
