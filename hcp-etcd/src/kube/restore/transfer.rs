//! Sends the data to the helper pods.

use futures_util::future::join_all;
use futures_util::{StreamExt as _, stream};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use tokio::fs::File;
use tokio::io::AsyncReadExt as _;
use tokio::time::sleep;

use super::SetRestore;
use super::helper::{self, Helper};
use super::place::SetPlace;
use super::waiting::{POLL, Reporter};
use crate::kube::shell::{PodShell, ShellError};

const PIECE: u64 = 1 << 20;

impl SetRestore {
    /// Returns one result for each pod.
    pub(super) async fn send(
        &self,
        pods: &[&Pod],
        reporter: &Reporter<'_>,
    ) -> Vec<Result<(), ShellError>> {
        reporter.set("the helpers receive the data");
        join_all(pods.iter().map(|pod| self.send_to(pod)).collect::<Vec<_>>()).await
    }

    /// Sends the snapshot, and waits until the container that has received it has ended.
    async fn send_to(&self, pod: &Pod) -> Result<(), ShellError> {
        let snapshot = &self.source.snapshot;
        let pieces = stream::try_unfold(File::open(&snapshot.path).await?, async |mut file| {
            let mut piece = Vec::new();
            let length = (&mut file).take(PIECE).read_to_end(&mut piece).await?;
            Ok((length > 0).then_some((piece, file)))
        });
        let place = SetPlace::of(&self.etcd);
        let name = pod.name_any();
        let sent = PodShell::new(place.api(), &name, helper::RECEIVE)
            .upload(&helper::receive(snapshot.size), pieces.boxed())
            .await;
        // The end of the container can cut off the answer, also for the transfer of an earlier process.
        let receives = |pod: Pod| Helper::of(&pod, &self.journal.run.token()) == Helper::Receiving;
        for _ in 0..20 {
            if place.get(&name).await.is_ok_and(|pod| !pod.is_some_and(receives)) {
                return Ok(());
            }
            sleep(POLL).await;
        }
        sent
    }
}
