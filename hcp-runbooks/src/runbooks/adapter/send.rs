//! Sends a backup through the API server to the pods in which `restore_member.sh` waits for it.
//!
//! A preparer gets a finished data directory. Any other pod gets the snapshot, and runs `etcdutl`.

use std::collections::BTreeMap;

use futures_util::future::{join_all, try_join};
use hcp_etcd::backup::Backup;
use hcp_etcd::internal::data_directory::{ClusterSettings, DataDirectory};
use hcp_etcd::internal::sender::{self, Encoding, Receiver};
use hcp_etcd::internal::shell::ShellError;
use tokio::io::{AsyncRead, AsyncReadExt as _, copy, duplex, sink};

use super::connection::Connection;
use super::exec::{BUFFER, Container};
use crate::runbooks::data::effect::Outcome;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::timing::POLL_INTERVAL;
use crate::runbooks::data::view::object::items;
use crate::runbooks::data::view::workloads::RESTORE;

/// A link to the incomplete snapshot. It leads nowhere unless the script waits.
const INBOX: &str = "/etc/restore-scratch/inbox";
/// A link to the folder for a finished data directory.
const FOLDER: &str = "/etc/restore-scratch/folder";
/// The member and its arguments for `etcdutl`. The scripts of 0.1.4 and of etcd's own pods make no such offer.
const OFFER: &str = "/etc/restore-scratch/offer";
/// A mark that `gzip` has checked all bytes before the trailer. A restart of the container removes the mark.
const UNZIPPED: &str = "/etc/restore-scratch/unzipped";
/// The name that this mark gets once the store has verified the same bytes.
const CHECKED: &str = "/etc/restore-scratch/checked";
/// The size of the hash at the end of a snapshot, with which `etcdutl` checks all other bytes.
const TRAILER: u64 = 32;

/// The data that a container lacks, and the form in which it can take them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Need {
    /// The number of the snapshot's bytes that have arrived.
    snapshot_from: u64,
    encoding: Encoding,
    /// The cluster for a finished data directory, if the container takes one.
    cluster: Option<ClusterSettings>,
}

/// A container that waits.
struct Recipient<'a> {
    container: Container<'a>,
    member: String,
    /// The number of the database's bytes that have arrived.
    database_from: u64,
}

pub(super) async fn to_pods(
    connection: Connection<'_>,
    backup: &Backup,
    pods: &[String],
) -> Result<Outcome, Fault> {
    let containers = pods.iter().map(|pod| Container { connection, pod, name: RESTORE });
    let questions: Vec<_> = containers.map(|container| need_of(container, backup)).collect();
    // Pods with the same need share one download and one compression.
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    let mut failure = None;
    for answer in join_all(questions).await {
        match answer {
            Ok(Some((need, recipient))) => groups.entry(need).or_default().push(recipient),
            Ok(None) => {}
            Err(fault) => failure = Some(fault),
        }
    }
    let transfers: Vec<_> =
        groups.iter().map(|(need, group)| to_group(group, need, backup)).collect();
    join_all(transfers).await.into_iter().collect::<Result<(), _>>()?;
    failure.map_or(Ok(if groups.is_empty() { Outcome::Unchanged } else { Outcome::Changed }), Err)
}

/// Returns `None` if the container lacks no bytes.
async fn need_of<'a>(
    container: Container<'a>,
    backup: &Backup,
) -> Result<Option<(Need, Recipient<'a>)>, Fault> {
    let question = format!(
        r#"if ! [ -e {INBOX} ] || [ -e {FOLDER}/data ]; then exit 0; fi
wc -c <{INBOX}; echo "$({probe})"
if [ -e {OFFER} ]; then WORK={FOLDER}; {arrived}; cat {OFFER}; fi"#,
        probe = Encoding::PROBE,
        arrived = DataDirectory::ARRIVED,
    );
    let answer = match container.ask(&question).await {
        Ok(answer) => answer,
        Err(fault) => return if still_runs(container).await? { Err(fault) } else { Ok(None) },
    };
    let mut lines = answer.lines().map(str::trim);
    let arrived = lines.next().and_then(|line| line.parse::<u64>().ok());
    let Some(arrived) = arrived.filter(|arrived| *arrived < backup.size) else { return Ok(None) };
    tracing::info!(pod = container.pod, arrived, size = backup.size, "sending the backup");
    let body = backup.size.saturating_sub(TRAILER);
    let probed = lines.next().filter(|_| arrived < body).unwrap_or_default();
    let database_from = lines.next().and_then(|line| line.parse().ok()).unwrap_or(0);
    // A snapshot that has begun to arrive is finished.
    let offer = lines.next().filter(|_| arrived == 0).and_then(|line| read_offer(line, backup));
    let (member, cluster) = offer.unzip();
    let encoding = Encoding::of_probe(probed);
    let need = Need { snapshot_from: arrived.min(body), encoding, cluster };
    Ok(Some((need, Recipient { container, member: member.unwrap_or_default(), database_from })))
}

fn read_offer(line: &str, backup: &Backup) -> Option<(String, ClusterSettings)> {
    let words: Vec<_> = line.split(' ').collect();
    let [member, token, bump, etcd_version, initial_cluster] = words[..] else { return None };
    let cluster = ClusterSettings {
        initial_cluster: initial_cluster.to_owned(),
        token: token.to_owned(),
        revision: backup.revision.checked_add(bump.parse().ok()?)?,
        etcd_version: etcd_version.to_owned(),
    };
    Some((member.to_owned(), cluster))
}

async fn to_group(group: &[Recipient<'_>], need: &Need, backup: &Backup) -> Result<(), Fault> {
    if let Some(cluster) = &need.cluster {
        let store = &group[0].container.connection.shared.store;
        if let Some(directory) = Box::pin(DataDirectory::of_backup(store, backup, cluster)).await? {
            return send_directory(group, need.encoding, &directory).await;
        }
        tracing::info!(
            "the etcd members restore the snapshot with etcdutl themselves; this program does not build \
             their data directory, because its scratch directory is too small, or it is untested with \
             their etcd version or settings"
        );
    }
    send_snapshot(group, need, backup).await
}

async fn send_directory(
    group: &[Recipient<'_>],
    encoding: Encoding,
    directory: &DataDirectory,
) -> Result<(), Fault> {
    let from = group.iter().map(|recipient| recipient.database_from).min().unwrap_or(0);
    let members = group.iter().map(|it| (it.container.shell(), it.member.as_str())).collect();
    let prologue = format!("WORK={FOLDER}; DATA=$WORK");
    let sent = directory.send(members, &prologue, (from, encoding), drop).await;
    let sent = sent.map_err(|error| group[0].container.failed(error))?;
    for (Recipient { container, .. }, result) in group.iter().zip(sent) {
        // The end of the container can cut off the answer.
        if let Err(error) = result
            && still_runs(*container).await?
        {
            return Err(container.fault(error));
        }
    }
    Ok(())
}

/// Sends the bytes that are missing. The failure of one container does not stop the others.
///
/// The trailer goes only after the store has verified the whole backup. So `etcdutl` accepts
/// nothing but this backup. After one whole compressed transfer, `etcdutl` skips its hash.
async fn send_snapshot(group: &[Recipient<'_>], need: &Need, backup: &Backup) -> Result<(), Fault> {
    let containers: Vec<_> = group.iter().map(|recipient| recipient.container).collect();
    let first = containers[0];
    let body = backup.size.saturating_sub(TRAILER);
    let part = FilePart { file: INBOX, from: need.snapshot_from, end: body };
    let (mut writer, mut reader) = duplex(BUFFER);
    let reading =
        async move { Ok(first.connection.shared.store.copy_to(backup, &mut writer).await?) };
    let sending = async {
        let failed = |error| first.failed(error);
        copy(&mut (&mut reader).take(part.from), &mut sink()).await.map_err(failed)?;
        let input = (&mut reader).take(body - part.from);
        let mut sent = part.write(&containers, need.encoding, input).await?;
        if sent.iter().all(Result::is_err) {
            sent.swap_remove(0)?;
        }
        let mut trailer = Vec::new();
        (&mut reader).take(TRAILER).read_to_end(&mut trailer).await.map_err(failed)?;
        Ok::<_, Fault>((sent, trailer))
    };
    let ((), (sent, trailer)) = try_join(reading, sending).await?;
    let mut result = Ok(());
    for (container, upload) in containers.iter().zip(sent) {
        result = result.and(match upload {
            Ok(()) => finish(*container, need, body, &trailer).await,
            failed => failed,
        });
    }
    result
}

async fn finish(
    container: Container<'_>,
    need: &Need,
    body: u64,
    trailer: &[u8],
) -> Result<(), Fault> {
    if need.encoding.checks_whole_file(need.snapshot_from) {
        container.ask(&format!("if [ -e {UNZIPPED} ]; then mv {UNZIPPED} {CHECKED}; fi")).await?;
    }
    write_at(container, INBOX, body, trailer).await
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
    let part = FilePart { file, from, end: from + bytes.len() as u64 };
    part.write(&[container], Encoding::Plain, bytes).await?.into_iter().collect()
}

/// A range of bytes in a file of the containers.
#[derive(Clone, Copy)]
struct FilePart<'a> {
    file: &'a str,
    from: u64,
    end: u64,
}

impl FilePart<'_> {
    /// Each byte has its place, so the script of a killed process does no harm if it still runs.
    async fn write(
        self,
        containers: &[Container<'_>],
        encoding: Encoding,
        input: impl AsyncRead + Unpin + Send,
    ) -> Result<Vec<Result<(), Fault>>, Fault> {
        let Self { file, from, end } = self;
        let decoder = encoding.decoder(end - from);
        let mark =
            if encoding.checks_whole_file(from) { format!(": >{UNZIPPED}") } else { String::new() };
        // The script in the pod removes the link when the file is complete. Opening the file through
        // a descriptor cannot create it again. The first `dd` only seeks, so that `gzip` writes directly.
        // Descriptor 4 keeps the old output open, because containerd ends the input when the output closes.
        let script = format!(
            r#"exec 3<{file} 4>&1 1<>/dev/fd/3
rm -rf {FOLDER}/part.*
dd seek={from} count=0 oflag=seek_bytes conv=notrunc status=none
{decoder} || exit 1
! [ "$(wc -c <{file})" -lt {end} ] || ! [ -f {file} ] || exit 1
{mark}"#
        );
        let receiver = |container: &Container<'_>| Receiver {
            shell: container.shell(),
            script: script.clone(),
            preamble: Vec::new(),
        };
        let receivers = containers.iter().map(receiver).collect();
        let sent = sender::send(input, encoding, receivers, drop).await;
        let sent = sent.map_err(|error| containers[0].failed(error))?;
        let explained = |(container, result): (&Container<'_>, Result<(), ShellError>)| {
            result.map_err(|error| container.fault(error))
        };
        Ok(containers.iter().zip(sent).map(explained).collect())
    }
}
