//! Sends a backup through the API server to the pods in which `restore_member.sh` waits for it.

use std::io::{self, Write as _};
use std::ops::Range;

use flate2::Compression;
use flate2::write::GzEncoder;
use futures_util::future::{join_all, try_join};
use futures_util::{StreamExt as _, stream};
use hcp_etcd::backup::Backup;
use tokio::io::{AsyncRead, AsyncReadExt as _, copy, duplex, sink};
use tokio::task::spawn_blocking;

use super::connection::Connection;
use super::exec::{BUFFER, Container};
use crate::runbooks::effect::Outcome;
use crate::runbooks::error::Fault;
use crate::runbooks::timing::POLL_INTERVAL;
use crate::runbooks::view::object::items;
use crate::runbooks::view::workloads::RESTORE;

const LOG_TARGET: &str = "hcp::runbooks::adapter::send";

/// A link to the incomplete file. It leads nowhere unless the script waits.
const INBOX: &str = "/etc/restore-scratch/inbox";
/// The size of the hash at the end of a snapshot, with which `etcdutl` checks all other bytes.
const TRAILER: u64 = 32;
/// The number of bytes that are compressed at once. Each piece starts a process in the pod.
const PIECE: u64 = 2_000_000;

pub(super) async fn to_pods(
    at: Connection<'_>,
    backup: &Backup,
    pods: &[String],
) -> Result<Outcome, Fault> {
    let transfers: Vec<_> =
        pods.iter().map(|pod| to_container(Container { at, pod, name: RESTORE }, backup)).collect();
    let sent: Vec<bool> = join_all(transfers).await.into_iter().collect::<Result<_, _>>()?;
    Ok(if sent.contains(&true) { Outcome::Changed } else { Outcome::Unchanged })
}

/// Sends the bytes that are missing. Returns `false` if there are none.
///
/// The trailer goes only after the store has verified the whole backup. So `etcdutl` accepts
/// nothing but this backup, and the pod need not hash the file a second time.
async fn to_container(container: Container<'_>, backup: &Backup) -> Result<bool, Fault> {
    let arrived = match container.ask(&format!("if [ -e {INBOX} ]; then wc -c <{INBOX}; fi")).await
    {
        Ok(arrived) => arrived,
        Err(fault) => return if still_runs(container).await? { Err(fault) } else { Ok(false) },
    };
    let Some(arrived) = arrived.parse::<u64>().ok().filter(|arrived| *arrived < backup.size) else {
        return Ok(false);
    };
    tracing::info!(target: LOG_TARGET, pod = container.pod, arrived, size = backup.size, "sending the backup");
    let body = backup.size.saturating_sub(TRAILER);
    let arrived = arrived.min(body);
    let (mut writer, mut reader) = duplex(BUFFER);
    let reading = async move { Ok(container.at.all.store.copy_to(backup, &mut writer).await?) };
    let sending = async {
        let skipped = copy(&mut (&mut reader).take(arrived), &mut sink()).await;
        skipped.map_err(|error| container.failed(error))?;
        write(container, INBOX, arrived..body, &mut reader).await?;
        let mut trailer = Vec::new();
        let read = (&mut reader).take(TRAILER).read_to_end(&mut trailer).await;
        read.map(|_| trailer).map_err(|error| container.failed(error))
    };
    let ((), trailer) = try_join(reading, sending).await?;
    write(container, INBOX, body..backup.size, &mut &*trailer).await.map(|()| true)
}

/// Returns `false` if the script has just ended. The kubelet reports that a moment later.
async fn still_runs(container: Container<'_>) -> Result<bool, Fault> {
    tokio::time::sleep(2 * POLL_INTERVAL).await;
    let pod = container.at.in_plane("v1", "Pod").get(container.pod).await?;
    let mut scripts =
        pod.iter().flat_map(|pod| items(&pod.data["status"]["initContainerStatuses"]));
    Ok(scripts.any(|script| script["name"] == RESTORE && script["state"]["running"].is_object()))
}

/// Sends a few bytes in the same way, and drops them.
pub(super) async fn try_out(container: Container<'_>) -> Result<(), Fault> {
    write(container, "/dev/null", 0..5, &mut &b"trial"[..]).await
}

/// Writes a part of a file. Each byte has its place, so the script of a killed process does no harm
/// if it still runs.
///
/// The way through the API server is the slowest part, so the bytes go compressed if the image has
/// `gzip`. Each piece follows a line with its length, and an empty line ends them.
async fn write(
    container: Container<'_>,
    file: &str,
    Range { start, end }: Range<u64>,
    input: &mut (dyn AsyncRead + Unpin + Send),
) -> Result<(), Fault> {
    let is_packed =
        end - start > TRAILER && !container.ask("command -v gzip || :").await?.is_empty();
    let unpack = if is_packed { "gzip -dc |" } else { "" };
    // The script in the pod removes the link when the file is complete.
    let script = format!(
        r#"while read -r length && [ -n "$length" ]; do head -c "$length"; done | {unpack}
dd of={file} bs=1M seek={start} oflag=seek_bytes conv=notrunc,nocreat status=none
! [ "$(wc -c <{file})" -lt {end} ] || ! [ -f {file} ]"#
    );
    let pieces = stream::try_unfold(input.take(end - start), move |mut input| async move {
        let mut piece = Vec::new();
        if (&mut input).take(PIECE).read_to_end(&mut piece).await? == 0 {
            return Ok(None);
        } else if is_packed {
            piece = spawn_blocking(move || gzip(&piece)).await??;
        }
        Ok(Some(([format!("{}\n", piece.len()).into_bytes(), piece].concat(), input)))
    });
    container.upload(&script, pieces.chain(stream::iter([Ok(b"\n".to_vec())])).boxed()).await
}

fn gzip(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes)?;
    encoder.finish()
}
