//! The memory of one runtime with 200 recorders. Each gets 20 KB of writes a second.

use std::time::Duration;

use hcp::etcd::{Clock as _, SystemClock};
use hcp::runtime::FleetStatus;
use hcp_benches::Row;
use tokio::time::{interval, sleep, timeout};

use crate::process::{Failure, Process};
use crate::{ROUND, fleet};

const CLUSTERS: u32 = 200;
const SETTINGS: &str = "{store: {compression: true}, backups: [{selector: {}, schedule: every 8000h, continuous: 24h}]}";
/// The limit in `deploy/base/deployment.yaml`.
const LIMIT_MIB: f64 = 1024.0;
/// Segments are merged within a minute after each multiple of these seconds.
const MERGE: i64 = 600;

pub(crate) async fn measure() -> Result<Vec<Row>, Failure> {
    let ((env, etcd), store) = (Box::pin(fleet(CLUSTERS, 1)).await?, tempfile::tempdir()?);
    let runtime = Process::start(env.kubeconfig(), store.path(), SETTINGS).await?;
    timeout(ROUND, caught_up(&runtime)).await??;
    // At least two minutes of segments, and their merge.
    let end = ((SystemClock.now().as_second() + 120) / MERGE + 1) * MERGE + 80;
    let (mut client, mut pace) =
        (etcd.client("etcd-0").await?, interval(Duration::from_millis(200)));
    while SystemClock.now().as_second() < end {
        pace.tick().await;
        let mut value = vec![b'a'; 4_000];
        fastrand::fill(&mut value[..1_000]);
        client.put(format!("/busy/{}", fastrand::u8(..)), value, None).await?;
    }
    timeout(ROUND, caught_up(&runtime)).await??;
    Ok(vec![Row::within(
        "peak memory with 200 busy recorders",
        "MiB",
        runtime.peak_mib()?,
        LIMIT_MIB,
    )])
}

/// Waits until all recorders have stored the earlier writes.
async fn caught_up(runtime: &Process) -> Result<(), Failure> {
    let since = Some(SystemClock.now());
    loop {
        sleep(Duration::from_secs(10)).await;
        let status: FleetStatus = serde_json::from_str(&runtime.get("/status.json").await?)?;
        let backups = status.clusters.iter().filter_map(|cluster| cluster.backups.as_ref());
        let count = backups.filter(|backups| backups.recovery_point > since).count();
        println!("{count} recorders have caught up, in {:.0} MiB", runtime.peak_mib()?);
        if count >= CLUSTERS as usize {
            return Ok(());
        }
    }
}
