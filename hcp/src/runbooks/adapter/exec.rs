//! Runs a shell script in a container, through `pods/exec`.

use std::io;
use std::time::Duration;

use futures_util::future::{Either, select, try_join};
use k8s_openapi::api::core::v1::Pod;
use kube::api::AttachParams;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::{sleep, timeout};

use super::connection::Connection;
use crate::runbooks::error::Fault;
use crate::runbooks::timing::REQUEST_TIMEOUT;

/// The number of bytes that are buffered in each direction.
pub(super) const BUFFER: usize = 256 << 10;
/// The time after which a transfer without progress counts as broken.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

/// A container in the control-plane namespace.
#[derive(Clone, Copy)]
pub(super) struct Container<'a> {
    pub(super) at: Connection<'a>,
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
        self.run(script, Transfer::Download(output)).await
    }

    /// Runs a script with this input. The script must count its bytes: before Kubernetes 1.30, the
    /// end of the input would close the whole connection.
    pub(super) async fn upload(
        self,
        script: &str,
        input: &mut (dyn AsyncRead + Unpin + Send),
    ) -> Result<(), Fault> {
        self.run(script, Transfer::Upload(input)).await
    }

    async fn run(self, script: &str, transfer: Transfer<'_>) -> Result<(), Fault> {
        let is_upload = matches!(transfer, Transfer::Upload(_));
        let streams = AttachParams::default()
            .container(self.name)
            .stdin(is_upload)
            .stdout(!is_upload)
            .max_stdin_buf_size(BUFFER)
            .max_stdout_buf_size(BUFFER)
            .max_stderr_buf_size(BUFFER);
        let started =
            self.at.typed::<Pod>().exec(self.pod, ["/bin/sh", "-ec", script], &streams).await;
        let mut process = started.map_err(Fault::api(format!("exec in pod {}", self.pod)))?;
        let (stdin, stdout) = (process.stdin(), process.stdout());
        let exit = exit_of(&mut process);
        let result = match (transfer, stdin, stdout) {
            (Transfer::Upload(input), Some(mut stdin), _) => {
                let sending = async {
                    pump(input, &mut stdin).await?;
                    sleep(IDLE_TIMEOUT).await;
                    Err(io::ErrorKind::TimedOut.into())
                };
                // A script that fails stops reading, so its exit ends the transfer.
                let (Either::Left((result, _)) | Either::Right((result, _))) =
                    select(Box::pin(exit), Box::pin(sending)).await;
                result
            }
            (Transfer::Download(output), _, Some(mut stdout)) => {
                try_join(pump(&mut stdout, output), exit).await.map(drop)
            }
            _ => Err(io::ErrorKind::NotConnected.into()),
        };
        result.map_err(|error| self.failed(error))
    }

    pub(super) fn failed(self, source: io::Error) -> Fault {
        Fault::etcd(ExecError { pod: self.pod.to_owned(), source })
    }
}

enum Transfer<'a> {
    Upload(&'a mut (dyn AsyncRead + Unpin + Send)),
    Download(&'a mut (dyn AsyncWrite + Unpin + Send)),
}

/// Waits for the end of a script. Fails with its last complaint.
async fn exit_of(process: &mut kube::api::AttachedProcess) -> io::Result<()> {
    let status = process.take_status().ok_or(io::ErrorKind::NotConnected)?.await;
    let status = status.ok_or(io::ErrorKind::ConnectionAborted)?;
    if status.status.as_deref() == Some("Success") {
        return Ok(());
    }
    let mut complaints = String::new();
    if let Some(mut stderr) = process.stderr() {
        stderr.read_to_string(&mut complaints).await?;
    }
    Err(io::Error::other(
        complaints.lines().last().or(status.message.as_deref()).unwrap_or("no message"),
    ))
}

async fn pump(
    from: &mut (dyn AsyncRead + Unpin + Send),
    to: &mut (dyn AsyncWrite + Unpin + Send),
) -> io::Result<()> {
    let mut piece = Vec::with_capacity(BUFFER);
    while timeout(IDLE_TIMEOUT, from.read_buf(&mut piece)).await?? > 0 {
        timeout(IDLE_TIMEOUT, to.write_all(&piece)).await??;
        piece.clear();
    }
    to.flush().await
}
