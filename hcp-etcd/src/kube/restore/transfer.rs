//! Gives the helper pods their data.

use std::fs::File;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use tokio::time::{sleep, timeout};

use super::SetRestore;
use super::helper::{self, Helper};
use super::place::SetPlace;
use super::waiting::{POLL, Reporter};
use crate::backup::BackupError;
use crate::kube::shell::{PodShell, ShellError};
use crate::kube::transfer::data_directory::DataDirectory;
use crate::kube::transfer::script::{FUNCTIONS, FileTransfer};
use crate::kube::transfer::sender::{self, Encoding, Receiver, Sent};
use crate::snapshot::new_cluster::NewCluster;

const PROBE_TIMEOUT: Duration = Duration::from_secs(60);
/// The room for the write-ahead logs of the new and of the running member, in bytes.
const LOGS: u64 = 256_000_000;

impl SetRestore {
    /// Returns `None` if the snapshot is of so new an etcd that the helpers must run `etcdutl`.
    pub(super) async fn write_database(&self) -> Result<Option<DataDirectory>, BackupError> {
        let run = &self.journal.run;
        let cluster =
            NewCluster::new(&run.members, &self.journal.cluster_token(), self.journal.revision);
        let path = self.source.snapshot.path.clone();
        let file = File::open(&path);
        let file = file.map_err(|source| BackupError::File { path: path.clone(), source })?;
        let contents = Some(self.source.snapshot.contents.clone());
        DataDirectory::write(&self.store, cluster, Arc::new(file), path, contents).await
    }

    /// Gives the data to pods that are receiving. An error comes with its pod.
    pub(super) async fn send<'p>(
        &self,
        pods: &[&'p Pod],
        reporter: &Reporter<'_>,
    ) -> Result<(), (&'p Pod, ShellError)> {
        let Some(&first) = pods.first() else { return Ok(()) };
        reporter.set("the transfer of the data has not begun");
        let encoding = self.encoding(first).await.map_err(|error| (first, error))?;
        let sent = self.upload(pods, encoding, reporter).await;
        let sent = sent.map_err(|error| (first, error.into()))?;
        let ended = join_all(pods.iter().map(|pod| self.has_received(pod)).collect::<Vec<_>>());
        for ((pod, result), has_ended) in pods.iter().zip(sent).zip(ended.await) {
            if !has_ended {
                result.map_err(|error| (*pod, error))?;
            }
        }
        Ok(())
    }

    fn receiver(&self, pod: &Pod) -> PodShell {
        PodShell::new(SetPlace::of(&self.etcd).api(), &pod.name_any(), helper::RECEIVE)
    }

    async fn encoding(&self, pod: &Pod) -> Result<Encoding, ShellError> {
        let mut answer = Vec::new();
        timeout(PROBE_TIMEOUT, self.receiver(pod).download(Encoding::PROBE, &mut answer))
            .await
            .map_err(io::Error::from)??;
        Ok(Encoding::of_probe(&String::from_utf8_lossy(&answer)))
    }

    async fn upload(&self, pods: &[&Pod], encoding: Encoding, reporter: &Reporter<'_>) -> Sent {
        let snapshot = &self.source.snapshot.path;
        let path = self.database.as_ref().map_or_else(|| snapshot.clone(), DataDirectory::database);
        let size = tokio::fs::metadata(&path).await?.len();
        let progress = |sent: u64| {
            reporter.set(format!(
                "the helper pods have received {} of {} MiB",
                sent >> 20,
                size >> 20
            ));
        };
        let Some(directory) = &self.database else {
            let transfer = FileTransfer::of(&path, 0, encoding).await?;
            let script = format!("{FUNCTIONS}\n{}\n{}", prologue(2 * size), transfer.of_snapshot());
            let receiver = |pod: &&Pod| Receiver {
                shell: self.receiver(pod),
                script: script.clone(),
                preamble: Vec::new(),
            };
            let receivers = pods.iter().map(receiver).collect();
            let file = tokio::fs::File::open(&path).await?;
            return sender::send(file, encoding, receivers, progress).await;
        };
        let mut members = Vec::new();
        for pod in pods {
            let mut names = self.journal.run.members.iter().map(|(member, _)| member.as_str());
            let member = names.find(|member| helper::name_of(member) == pod.name_any());
            let member = member.ok_or_else(|| {
                let known: Vec<_> =
                    self.journal.run.members.iter().map(|(name, _)| name.as_str()).collect();
                io::Error::other(format!(
                    "the helper pod {} belongs to none of the members with which this restore \
                     began ({}); make sure that the StatefulSet has exactly these pods",
                    pod.name_any(),
                    known.join(", ")
                ))
            })?;
            members.push((self.receiver(pod), member));
        }
        directory.send(members, &prologue(size), (0, encoding), progress).await
    }

    /// Waits for the end of the container that receives. That end can cut off the answer of the
    /// script, also for the transfer of an earlier process.
    async fn has_received(&self, pod: &Pod) -> bool {
        let name = pod.name_any();
        let receives = |pod: Pod| Helper::of(&pod, &self.journal.run.token()) == Helper::Receiving;
        for _ in 0..20 {
            if SetPlace::of(&self.etcd).get(&name).await.is_ok_and(|pod| !pod.is_some_and(receives))
            {
                return true;
            }
            sleep(POLL).await;
        }
        false
    }
}

/// The data must not fill the volume of a member that serves.
fn prologue(room: u64) -> String {
    let needed = (room + LOGS) >> 10;
    format!(
        r#"until [ -e /dev/shm/ready ]; do sleep 1; done
rm -rf "$WORK"/part.*
set -- $(df -Pk "$WORK" | tail -n 1)
[ "$4" -ge {needed} ] || fail "the volume has $4 KiB free, and the restore needs {needed} KiB free; expand the volume, or delete files that etcd does not use, such as member.old-N directories of earlier restores""#
    )
}
