//! Streams a snapshot of one member into a verified file, or to any writer.

use std::path::Path;
use std::time::Duration;

use etcd_client::{SnapshotResponse, SnapshotStreaming};
use tokio::io::{AsyncWrite, AsyncWriteExt, BufWriter};
use tokio::task::spawn_blocking;

use crate::diagnosis::{DiagnosisPolicy, History, diagnose};
use crate::health::ProbeError;
use crate::recovery::{ApiError, ApiErrorKind, Depth};
use crate::snapshot::writer::SnapshotWriter;
use crate::snapshot::{Incoming, Sha256Digest, SnapshotError, VerifiedSnapshot};
use crate::topology::{ClusterId, MemberName};

use super::link::Deadline;
use super::via::{Via, session_in};
use super::{Client, Inner};

/// The number of bytes that are collected before they are written. A message has only 32 KiB, and separate writes would
/// cost more.
const BATCH: usize = 2 << 20;
const CALL: &str = "Snapshot";

/// A snapshot that was streamed completely.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedSnapshot {
    /// The member that the snapshot comes from.
    pub from: MemberName,
    /// The size in bytes, including the 32-byte digest at the end.
    pub size: u64,
    /// The SHA-256 digest of everything before these 32 bytes.
    pub sha256: Sha256Digest,
}

impl Client {
    /// Streams a snapshot to `output`, and shuts `output` down.
    /// [`Diagnosis::snapshot_source`](crate::Diagnosis::snapshot_source) chooses the member that
    /// sends the snapshot.
    ///
    /// The digest is checked, and written last. After an error, `output` is incomplete, and not
    /// shut down. Keep a snapshot only if [`verify`](crate::snapshot::verify) accepts the stored
    /// file.
    ///
    /// Pass a fast `output`, such as a local file. If the member is defragmented during the
    /// snapshot, the member does not answer until the stream ends.
    ///
    /// # Errors
    /// [`ApiError`] if no member can be used, the stream breaks off, or `output` fails.
    pub async fn save_snapshot(
        &self,
        output: impl AsyncWrite + Unpin,
    ) -> Result<SavedSnapshot, ApiError> {
        let observation = self.observe(Depth::Status).await;
        let now = self.inner.clock.now();
        let policy = DiagnosisPolicy::default();
        let diagnosis = diagnose(&observation, &History::default(), &policy, now);
        let source = diagnosis.snapshot_source().and_then(|source| {
            let status = observation.member(&source.name)?.status.as_ref().ok()?;
            Some((&source.name, status.cluster_id))
        });
        let Some((from, cluster)) = source else {
            if let Some((member, error)) = observation.denied_access() {
                return Err(ApiError::new(
                    CALL,
                    member.clone(),
                    ApiErrorKind::Fatal,
                    error.to_string(),
                ));
            }
            // A topology has at least one member.
            let asked = self.topology().members()[0].name.clone();
            let states = diagnosis.members.iter().map(|member| {
                let why = member.evidence.first().map(|evidence| format!(" ({evidence})"));
                format!("{} is {}{}", member.name, member.state, why.unwrap_or_default())
            });
            let message =
                format!("no member can be used: {}", states.collect::<Vec<_>>().join(", "));
            return Err(ApiError::new(CALL, asked, ApiErrorKind::Retry, message));
        };
        save(&self.inner, from, cluster, output).await
    }

    /// Returns the value of a key, or `None` if the key does not exist. Fails if no member can read it.
    #[cfg(feature = "backup")]
    pub(crate) async fn value(&self, key: &str) -> Result<Option<Vec<u8>>, ApiError> {
        self.ask_any("Range", |session| async move {
            let reading = async { session.quorum().await?.kv_client().get(key, None).await };
            let found =
                Deadline::after(self.inner.options.call_timeout()).bound("Range", reading).await?;
            Ok(found.kvs().first().map(|found| found.value().to_vec()))
        })
        .await
    }

    /// Streams a snapshot of this member into an empty file without a name. See [`SnapshotWriter::finish_unnamed`].
    #[cfg(feature = "backup")]
    pub(crate) async fn snapshot_into(
        &self,
        from: &MemberName,
        cluster: ClusterId,
        writer: SnapshotWriter,
    ) -> Result<(VerifiedSnapshot, u32), ApiError> {
        write_file(&self.inner, from, cluster, || Ok(writer), SnapshotWriter::finish_unnamed).await
    }
}

async fn save(
    inner: &Inner,
    from: &MemberName,
    cluster: ClusterId,
    output: impl AsyncWrite + Unpin,
) -> Result<SavedSnapshot, ApiError> {
    let via = session_in(inner, CALL, from, cluster).await?;
    let idle = inner.options.idle_timeout;
    let refused = |error| via.error(kind(&error), describe(&error));
    let unwritten = |error: std::io::Error| {
        via.error(ApiErrorKind::Fatal, format!("the snapshot cannot be written: {error}"))
    };
    let mut stream = open(&via, idle).await?;
    let mut incoming = Incoming::new(Path::new("snapshot"));
    let mut output = BufWriter::with_capacity(BATCH, output);
    while let Some(message) = next(&mut stream, idle).await.map_err(|error| via.failed(&error))? {
        let database = incoming.take(message.blob(), message.remaining_bytes()).map_err(refused)?;
        // While the snapshot is open, a defragmentation blocks the member.
        let written = tokio::time::timeout(idle, output.write_all(database)).await;
        written.unwrap_or_else(|late| Err(late.into())).map_err(unwritten)?;
    }
    let sha256 = incoming.finish().map_err(refused)?;
    output.write_all(sha256.as_bytes()).await.map_err(unwritten)?;
    output.shutdown().await.map_err(unwritten)?;
    Ok(SavedSnapshot { from: from.clone(), size: incoming.received(), sha256 })
}

pub(super) async fn snapshot(
    inner: &Inner,
    from: &MemberName,
    cluster: ClusterId,
    file: &Path,
) -> Result<VerifiedSnapshot, ApiError> {
    let path = file.to_owned();
    write_file(inner, from, cluster, move || SnapshotWriter::create(&path), SnapshotWriter::finish)
        .await
}

async fn write_file<T: Send + 'static>(
    inner: &Inner,
    from: &MemberName,
    cluster: ClusterId,
    create: impl FnOnce() -> Result<SnapshotWriter, SnapshotError> + Send + 'static,
    finish: fn(SnapshotWriter) -> Result<T, SnapshotError>,
) -> Result<T, ApiError> {
    let via = session_in(inner, CALL, from, cluster).await?;
    let idle = inner.options.idle_timeout;
    let mut writer = off_thread(&via, create).await?;
    let mut stream = open(&via, idle).await?;
    let (mut batch, mut ended) = (Vec::new(), false);
    while !ended {
        // If the writer is dropped before the end, on any thread, it removes its file.
        let writing = off_thread(&via, move || write(writer, &batch));
        let (written, received) = tokio::join!(writing, next_batch(&mut stream, idle));
        writer = written?;
        (batch, ended) = received.map_err(|error| via.failed(&error))?;
    }
    off_thread(&via, move || finish(write(writer, &batch)?)).await
}

async fn open(via: &Via<'_>, idle: Duration) -> Result<SnapshotStreaming, ApiError> {
    let opening = async { via.session.authorized().await?.maintenance_client().snapshot().await };
    let opened = Deadline::after(idle).bound(CALL, opening).await;
    via.session.after_login(opened).await.map_err(|error| via.failed(&error))
}

/// Returns the next message of the stream. Only the pause before it has a time limit.
async fn next(
    stream: &mut SnapshotStreaming,
    idle: Duration,
) -> Result<Option<SnapshotResponse>, ProbeError> {
    Deadline::after(idle).bound(CALL, stream.message()).await
}

/// Returns some messages of the stream, and `true` if the stream has ended.
async fn next_batch(
    stream: &mut SnapshotStreaming,
    idle: Duration,
) -> Result<(Vec<SnapshotResponse>, bool), ProbeError> {
    let mut batch = Vec::new();
    let mut bytes = 0;
    while bytes < BATCH {
        let Some(message) = next(stream, idle).await? else {
            return Ok((batch, true));
        };
        bytes += message.blob().len();
        let is_empty = message.blob().is_empty();
        batch.push(message);
        if is_empty {
            // A member that cannot read its database sends empty messages without end. The writer refuses the first.
            break;
        }
    }
    Ok((batch, false))
}

fn write(
    mut writer: SnapshotWriter,
    batch: &[SnapshotResponse],
) -> Result<SnapshotWriter, SnapshotError> {
    for message in batch {
        writer.write_chunk(message.blob(), message.remaining_bytes())?;
    }
    Ok(writer)
}

async fn off_thread<T: Send + 'static>(
    via: &Via<'_>,
    work: impl FnOnce() -> Result<T, SnapshotError> + Send + 'static,
) -> Result<T, ApiError> {
    match spawn_blocking(work).await {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(error)) => Err(via.error(kind(&error), describe(&error))),
        Err(error) => Err(via.error(ApiErrorKind::Fatal, error.to_string())),
    }
}

/// Returns `Retry` if the stream broke, because the next one may be complete. Other errors stay, such as a damaged
/// database or an existing file.
const fn kind(error: &SnapshotError) -> ApiErrorKind {
    match error {
        SnapshotError::StreamBroken { .. }
        | SnapshotError::StreamCut { .. }
        | SnapshotError::NoTrailer { .. }
        | SnapshotError::DigestMismatch { .. } => ApiErrorKind::Retry,
        _ => ApiErrorKind::Fatal,
    }
}

fn describe(error: &SnapshotError) -> String {
    let cause =
        std::error::Error::source(error).map_or_else(String::new, |cause| format!(": {cause}"));
    format!("{error}{cause}; {}", error.remedy())
}
