//! Sends a backup through the API server to the pods in which `restore_member.sh` waits for it.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::sync::Arc;

use flate2::Compression;
use flate2::write::GzEncoder;
use futures_util::future::{join, join_all, try_join};
use futures_util::stream::BoxStream;
use futures_util::{StreamExt as _, TryFutureExt as _, stream};
use hcp_etcd::backup::Backup;
use tokio::io::{AsyncReadExt as _, DuplexStream, copy, duplex, sink};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;

use super::connection::Connection;
use super::exec::{BUFFER, Container};
use crate::runbooks::data::effect::Outcome;
use crate::runbooks::data::error::{Fault, RunbookError};
use crate::runbooks::data::timing::POLL_INTERVAL;
use crate::runbooks::data::view::object::items;
use crate::runbooks::data::view::workloads::RESTORE;

const LOG_TARGET: &str = "hcp::runbooks::adapter::send";

/// A link to the incomplete file. It leads nowhere unless the script waits.
const INBOX: &str = "/etc/restore-scratch/inbox";
/// A mark that `gzip` has checked all bytes before the trailer. A restart of the container removes the mark.
const UNZIPPED: &str = "/etc/restore-scratch/unzipped";
/// The name that this mark gets once the store has verified the same bytes.
const CHECKED: &str = "/etc/restore-scratch/checked";
/// The size of the hash at the end of a snapshot, with which `etcdutl` checks all other bytes.
const TRAILER: u64 = 32;
/// The number of bytes that are compressed at once. Each piece starts a process in the pod.
const PIECE: u64 = 4_000_000;

/// The part of a file that a container lacks, and the form in which it can take that part.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Need {
    from: u64,
    is_packed: bool,
}

impl Need {
    /// Returns `true` if the checksums of `gzip` cover the file from its first byte.
    const fn is_checked_whole(self) -> bool {
        self.from == 0 && self.is_packed
    }
}

pub(super) async fn to_pods(
    connection: Connection<'_>,
    backup: &Backup,
    pods: &[String],
) -> Result<Outcome, Fault> {
    let containers: Vec<_> =
        pods.iter().map(|pod| Container { connection, pod, name: RESTORE }).collect();
    let questions: Vec<_> =
        containers.iter().map(|container| need_of(*container, backup)).collect();
    // Pods with the same need share one download and one compression.
    let (mut groups, mut failure) = (BTreeMap::<_, Vec<_>>::new(), None);
    for (need, container) in join_all(questions).await.into_iter().zip(containers) {
        match need {
            Ok(Some(need)) => groups.entry(need).or_default().push(container),
            Ok(None) => {}
            Err(fault) => failure = Some(fault),
        }
    }
    let transfers: Vec<_> =
        groups.iter().map(|(need, group)| to_group(group, *need, backup)).collect();
    join_all(transfers).await.into_iter().collect::<Result<(), _>>()?;
    failure.map_or(Ok(if groups.is_empty() { Outcome::Unchanged } else { Outcome::Changed }), Err)
}

/// Returns `None` if the container lacks no bytes.
async fn need_of(container: Container<'_>, backup: &Backup) -> Result<Option<Need>, Fault> {
    let arrived = match container.ask(&format!("if [ -e {INBOX} ]; then wc -c <{INBOX}; fi")).await
    {
        Ok(arrived) => arrived,
        Err(fault) => return if still_runs(container).await? { Err(fault) } else { Ok(None) },
    };
    let Some(arrived) = arrived.parse::<u64>().ok().filter(|arrived| *arrived < backup.size) else {
        return Ok(None);
    };
    tracing::info!(target: LOG_TARGET, pod = container.pod, arrived, size = backup.size, "sending the backup");
    let body = backup.size.saturating_sub(TRAILER);
    let is_packed = arrived < body && !container.ask("command -v gzip || :").await?.is_empty();
    Ok(Some(Need { from: arrived.min(body), is_packed }))
}

/// Sends the bytes that are missing. The failure of one container does not stop the others.
///
/// The trailer goes only after the store has verified the whole backup. So `etcdutl` accepts
/// nothing but this backup. After one whole compressed transfer, `etcdutl` skips its hash.
async fn to_group(group: &[Container<'_>], need: Need, backup: &Backup) -> Result<(), Fault> {
    let body = backup.size.saturating_sub(TRAILER);
    let (queues, uploads): (Vec<_>, Vec<_>) = group
        .iter()
        .map(|container| {
            let (queue, mut pieces) = mpsc::channel(1);
            let pieces = stream::poll_fn(move |context| pieces.poll_recv(context)).boxed();
            (queue, write(*container, INBOX, need, body, pieces))
        })
        .unzip();
    let (first, (mut writer, reader)) = (group[0], duplex(BUFFER));
    let reading =
        async move { Ok(first.connection.shared.store.copy_to(backup, &mut writer).await?) };
    let dealing = deal(reader, need, body, queues).map_err(|error| first.failed(error));
    let (dealt, uploaded) = join(try_join(reading, dealing), join_all(uploads)).await;
    let trailer = match dealt {
        Ok(((), trailer)) => trailer,
        // The store has not failed, so an upload has the cause.
        Err(Fault::Failed(error, side)) if !matches!(*error, RunbookError::Backup(_)) => {
            return uploaded
                .into_iter()
                .collect::<Result<(), _>>()
                .and(Err(Fault::Failed(error, side)));
        }
        Err(fault) => return Err(fault),
    };
    let mut result = Ok(());
    for (container, upload) in group.iter().zip(uploaded) {
        result = result.and(match upload {
            Ok(()) => finish(*container, need, body, &trailer).await,
            failed => failed,
        });
    }
    result
}

async fn finish(
    container: Container<'_>,
    need: Need,
    body: u64,
    trailer: &[u8],
) -> Result<(), Fault> {
    if need.is_checked_whole() {
        container.ask(&format!("if [ -e {UNZIPPED} ]; then mv {UNZIPPED} {CHECKED}; fi")).await?;
    }
    write_at(container, INBOX, body, trailer).await
}

/// Gives each open queue the needed pieces of the first `body` bytes. Returns the trailer.
async fn deal(
    mut input: DuplexStream,
    need: Need,
    body: u64,
    queues: Vec<mpsc::Sender<Arc<[u8]>>>,
) -> io::Result<Vec<u8>> {
    copy(&mut (&mut input).take(need.from), &mut sink()).await?;
    let mut rest = input.take(body - need.from);
    loop {
        let mut piece = Vec::new();
        if (&mut rest).take(PIECE).read_to_end(&mut piece).await? == 0 {
            return rest.into_inner().take(TRAILER).read_to_end(&mut piece).await.map(|_| piece);
        } else if need.is_packed {
            piece = spawn_blocking(move || gzip(&piece)).await??;
        }
        let piece = Arc::<[u8]>::from(piece);
        let sends: Vec<_> = queues.iter().map(|queue| queue.send(piece.clone())).collect();
        if join_all(sends).await.iter().all(Result::is_err) {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
    }
}

/// Returns `false` if the script has just ended. The kubelet reports that a moment later.
async fn still_runs(container: Container<'_>) -> Result<bool, Fault> {
    tokio::time::sleep(2 * POLL_INTERVAL).await;
    let pod = container.connection.in_plane("v1", "Pod").get(container.pod).await?;
    let mut scripts =
        pod.iter().flat_map(|pod| items(&pod.data["status"]["initContainerStatuses"]));
    Ok(scripts.any(|script| script["name"] == RESTORE && script["state"]["running"].is_object()))
}

/// Sends a few bytes in the same way, and drops them.
pub(super) async fn try_out(container: Container<'_>) -> Result<(), Fault> {
    write_at(container, "/dev/null", 0, b"trial").await
}

async fn write_at(
    container: Container<'_>,
    file: &str,
    from: u64,
    bytes: &[u8],
) -> Result<(), Fault> {
    let pieces = stream::iter([Arc::from(bytes)]).boxed();
    write(container, file, Need { from, is_packed: false }, from + bytes.len() as u64, pieces).await
}

/// Writes a part of a file. Each byte has its place, so the script of a killed process does no harm
/// if it still runs.
///
/// The way through the API server is the slowest part, so the bytes go compressed if the image has
/// `gzip`. Each piece follows a line with its length, and an empty line ends them.
async fn write(
    container: Container<'_>,
    file: &str,
    need: Need,
    end: u64,
    pieces: BoxStream<'_, Arc<[u8]>>,
) -> Result<(), Fault> {
    let start = need.from;
    let unpack = if need.is_packed { "| gzip -dc" } else { "" };
    let mark = if need.is_checked_whole() { format!(": >{UNZIPPED}") } else { String::new() };
    // The script in the pod removes the link when the file is complete. Opening the file through
    // a descriptor cannot create it again. The first `dd` only seeks, so that `gzip` writes directly.
    // Descriptor 4 keeps the old output open, because containerd ends the input when the output closes.
    let script = format!(
        r#"exec 3<{file} 4>&1 1<>/dev/fd/3
dd seek={start} count=0 oflag=seek_bytes conv=notrunc status=none
while read -r length && [ -n "$length" ]; do dd bs=64K count="$length" iflag=count_bytes,fullblock status=none; done {unpack} || exit 1
! [ "$(wc -c <{file})" -lt {end} ] || ! [ -f {file} ] || exit 1
{mark}"#
    );
    let pieces = pieces.map(|piece| Ok([format!("{}\n", piece.len()).as_bytes(), &piece].concat()));
    container.upload(&script, pieces.chain(stream::iter([Ok(b"\n".to_vec())])).boxed()).await
}

/// Level 1 has fixed Huffman codes, which are longer, and slower for `gzip` to decode.
fn gzip(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::new(2));
    encoder.write_all(bytes)?;
    encoder.finish()
}
