//! Runs a shell script in a container, through `pods/exec`.

use std::io;
use std::time::Duration;

use futures_util::future::{Either, select, try_join};
use futures_util::stream::BoxStream;
use futures_util::{SinkExt as _, StreamExt as _, TryStreamExt as _};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use kube::api::{Api, AttachParams};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::{sleep, timeout};

use hcp_core::internal::denial::one_line;

/// The number of bytes that are buffered in each direction.
const BUFFER: usize = 256 << 10;
const FRAME: usize = 64 << 10;
/// The first byte of a frame is its channel.
const STDIN: u8 = 0;
const STDERR: u8 = 2;
const STATUS: u8 = 3;
/// The time after which a transfer without progress counts as broken.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

/// A container that has `/bin/sh`.
#[derive(Debug, Clone)]
pub struct PodShell {
    pods: Api<Pod>,
    pod: String,
    container: String,
}

/// The failure of a script.
#[derive(Debug, thiserror::Error)]
#[expect(clippy::exhaustive_enums, reason = "a script either starts or does not")]
pub enum ShellError {
    /// The API server has not started the script.
    #[error(transparent)]
    NotStarted(Box<kube::Error>),
    /// The script or its connection has failed.
    #[error(transparent)]
    Failed(#[from] io::Error),
}

impl PodShell {
    /// Creates the shell of a container. It does not connect yet.
    #[must_use]
    pub fn new(pods: Api<Pod>, pod: &str, container: &str) -> Self {
        Self { pods, pod: pod.to_owned(), container: container.to_owned() }
    }

    /// Runs a script, and writes its output.
    ///
    /// # Errors
    /// [`ShellError`] with the last complaint of the script.
    pub async fn download(
        &self,
        script: &str,
        output: &mut (dyn AsyncWrite + Unpin + Send),
    ) -> Result<(), ShellError> {
        let streams = AttachParams::default()
            .container(&self.container)
            .max_stdout_buf_size(BUFFER)
            .max_stderr_buf_size(BUFFER);
        let started = self.pods.exec(&self.pod, shell(script), &streams).await;
        let mut process = started.map_err(not_started)?;
        let result = match process.stdout() {
            Some(mut stdout) => {
                try_join(pump(&mut stdout, output), exit_of(&mut process)).await.map(drop)
            }
            None => Err(io::ErrorKind::NotConnected.into()),
        };
        Ok(result?)
    }

    /// Runs a script with this input. The script must count its bytes: before Kubernetes 1.30, the
    /// end of the input would close the whole connection.
    ///
    /// `Api::exec` sends frames of 4 KiB, and each frame costs time in three servers on the way.
    ///
    /// # Errors
    /// [`ShellError`] with the last complaint of the script.
    pub async fn upload(
        &self,
        script: &str,
        mut input: BoxStream<'_, io::Result<Vec<u8>>>,
    ) -> Result<(), ShellError> {
        let streams = AttachParams::default().container(&self.container).stdin(true).stdout(false);
        let pods = kube::core::Request::new(self.pods.resource_url());
        let request = pods.exec(&self.pod, shell(script), &streams);
        let request = request.map_err(kube::Error::BuildRequest).map_err(not_started)?;
        let connection =
            self.pods.clone().into_client().connect(request).await.map_err(not_started)?;
        let (mut outgoing, mut incoming) = connection.into_stream().split();
        let sending = async {
            while let Some(piece) = timeout(IDLE_TIMEOUT, input.try_next()).await?? {
                for frame in piece.chunks(FRAME) {
                    let frame = [&[STDIN], frame].concat();
                    if timeout(IDLE_TIMEOUT, outgoing.send(frame.into())).await?.is_err() {
                        // The other direction has the cause.
                        break;
                    }
                }
            }
            sleep(IDLE_TIMEOUT).await;
            Err(io::ErrorKind::TimedOut.into())
        };
        let exit = async {
            let mut complaints = String::new();
            while let Some(message) = incoming.try_next().await.map_err(io::Error::other)? {
                let data = if message.is_binary() { message.into_data() } else { continue };
                match &*data {
                    [STDERR, text @ ..] if complaints.len() < BUFFER => {
                        complaints += &String::from_utf8_lossy(text);
                    }
                    [STATUS, json @ ..] if !json.is_empty() => {
                        return verdict(&serde_json::from_slice(json)?, &complaints);
                    }
                    _ => {}
                }
            }
            Err(io::ErrorKind::ConnectionAborted.into())
        };
        // A script that fails stops reading, so its exit ends the transfer.
        let (Either::Left((result, _)) | Either::Right((result, _))) =
            select(Box::pin(exit), Box::pin(sending)).await;
        Ok(result?)
    }
}

fn not_started(error: kube::Error) -> ShellError {
    ShellError::NotStarted(Box::new(error))
}

const fn shell(script: &str) -> [&str; 3] {
    ["/bin/sh", "-ec", script]
}

/// Waits for the end of a script.
async fn exit_of(process: &mut kube::api::AttachedProcess) -> io::Result<()> {
    let status = process.take_status().ok_or(io::ErrorKind::NotConnected)?.await;
    let status = status.ok_or(io::ErrorKind::ConnectionAborted)?;
    let mut complaints = Vec::new();
    if let Some(mut stderr) = process.stderr() {
        stderr.read_to_end(&mut complaints).await?;
    }
    verdict(&status, &String::from_utf8_lossy(&complaints))
}

/// Fails with the last complaint of a script that has not succeeded.
fn verdict(status: &Status, complaints: &str) -> io::Result<()> {
    if status.status.as_deref() == Some("Success") {
        return Ok(());
    }
    Err(io::Error::other(one_line(
        complaints.lines().last().or(status.message.as_deref()).unwrap_or("no message"),
    )))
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
