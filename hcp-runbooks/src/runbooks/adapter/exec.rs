//! Runs a shell script in a container of the control plane.

use std::io;

use hcp_etcd::internal::shell::{PodShell, ShellError};
use tokio::io::AsyncWrite;
use tokio::time::timeout;

use super::connection::Connection;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::timing::REQUEST_TIMEOUT;

/// The number of bytes that are buffered between a script and this process.
pub(super) const BUFFER: usize = 256 << 10;

/// A container in the control-plane namespace.
#[derive(Clone, Copy)]
pub(super) struct Container<'a> {
    pub(super) connection: Connection<'a>,
    pub(super) pod: &'a str,
    pub(super) name: &'a str,
}

#[derive(Debug, thiserror::Error)]
#[error("a command in pod {pod} has failed")]
struct ExecError {
    pod: String,
    source: io::Error,
}

impl Container<'_> {
    /// Runs a quick script, and returns its output.
    pub(super) async fn ask(self, script: &str) -> Result<String, Fault> {
        let mut output = Vec::new();
        let ended = timeout(REQUEST_TIMEOUT, self.download(script, &mut output)).await;
        ended.map_err(|late| self.failed(late.into()))??;
        Ok(String::from_utf8_lossy(&output).trim().to_owned())
    }

    /// Runs a script, and writes its output.
    pub(super) async fn download(
        self,
        script: &str,
        output: &mut (dyn AsyncWrite + Unpin + Send),
    ) -> Result<(), Fault> {
        self.shell().download(script, output).await.map_err(|error| self.fault(error))
    }

    pub(super) fn shell(self) -> PodShell {
        PodShell::new(self.connection.typed(), self.pod, self.name)
    }

    pub(super) fn fault(self, error: ShellError) -> Fault {
        match error {
            ShellError::NotStarted(error) => {
                Fault::api(format!("exec in pod {}", self.pod))(*error)
            }
            ShellError::Failed(error) => self.failed(error),
        }
    }

    pub(super) fn failed(self, source: io::Error) -> Fault {
        Fault::etcd(ExecError { pod: self.pod.to_owned(), source })
    }
}
