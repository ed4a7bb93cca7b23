//! The age of the oldest unstored write when a connection or a member goes silent.

use std::time::Duration;

use hcp_benches::Row;
use hcp_etcd::backup::{BackupStore, Recorder, Recording};
use hcp_etcd::{Client, Clock as _, SystemClock};
use hcp_testkit::{EtcdCluster, S3Server};
use tokio::sync::watch::Receiver;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::recorders::CLUSTER;
use crate::{Failure, now};

pub(crate) async fn measure() -> Result<[Row; 2], Failure> {
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let server = S3Server::start().await?;
    let (link, config) = server.behind_link(100_000_000).await?;
    let client = Client::new(cluster.topology().clone(), cluster.client_options()?)?;
    let recorder = Recorder::new(BackupStore::s3(&config)?.allowing_unencrypted(), CLUSTER, client);
    let mut state = recorder.subscribe();
    let _task = JoinSet::from_iter([recorder.run(CancellationToken::new())]);
    let silence = || {
        link.silence();
        Ok(())
    };
    let (silent, mut frozen) = (unstored(&cluster, &mut state, silence).await?, 0.0_f64);
    // The recorder watches one of them.
    for member in 0..cluster.len() {
        frozen = frozen.max(unstored(&cluster, &mut state, || Ok(cluster.stop(member)?)).await?);
        cluster.cont(member)?;
        cluster.wait_healthy(Duration::from_secs(60)).await?;
    }
    Ok([
        Row::within("oldest unstored write, silent store connection", "s", silent, 15.0),
        Row::within("oldest unstored write, frozen member", "s", frozen, 10.0),
    ])
}

/// Returns the seconds until a write is stored. It comes at the worst time, right after a proof.
async fn unstored(
    cluster: &EtcdCluster,
    state: &mut Receiver<Recording>,
    strike: impl FnOnce() -> Result<(), Failure>,
) -> Result<f64, Failure> {
    let (mut etcd, since) = (cluster.client(0).await?, Some(SystemClock.now()));
    state.wait_for(|state| state.proved > since).await?;
    let (begun, written) = (now(), etcd.put("a", "", None).await?);
    let revision = written.header().ok_or("no header")?.revision().unsigned_abs();
    strike()?;
    state.wait_for(|state| state.revision >= revision).await?;
    Ok(begun.elapsed().as_secs_f64())
}
