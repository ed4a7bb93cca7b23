//! The requests to a bucket with 40 signed backups, and as many files as a day of segments has.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use hcp_benches::{Row, median};
use hcp_etcd::backup::{BackupStore, Recorder, SigningKey, TrustedKeys};
use hcp_etcd::{Client, Clock as _};
use hcp_testkit::{EtcdCluster, Harm, KubeFault, S3Server, ShiftedClock};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::recorders::CLUSTER;
use crate::{Failure, now};

/// These keys protect nothing.
const KEYS: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../hcp-etcd/tests/data/released/store-signed/test");
const LATENCY: Duration = Duration::from_millis(80);
/// The time after which segments are merged, in seconds.
const MERGE: i64 = 600;

struct Bucket {
    cluster: EtcdCluster,
    server: S3Server,
    store: BackupStore,
    clock: Arc<ShiftedClock>,
    client: Client,
}

pub(crate) async fn measure() -> Result<[Row; 3], Failure> {
    let cluster = EtcdCluster::builder().members(1).plaintext().start().await?;
    let (server, clock) = (S3Server::start().await?, Arc::new(ShiftedClock::default()));
    let store = BackupStore::s3(server.config())?
        .allowing_unencrypted()
        .with_signing_key(SigningKey::read(format!("{KEYS}.key"))?)
        .with_trusted_keys(TrustedKeys::read(format!("{KEYS}.pub"))?);
    let client = Client::new(cluster.topology().clone(), cluster.client_options()?)?;
    clock.step(-150 * MERGE);
    let bucket = Bucket { cluster, server, store, client: client.with_clock(clock.clone()), clock };
    bucket.add(4, 14).await?;
    let few = (bucket.status().await?, bucket.history().await?);
    bucket.add(36, 126).await?;
    let many = (bucket.status().await?, bucket.history().await?);
    Ok([
        Row::within(
            "requests for each stored segment, with upkeep",
            "",
            bucket.upkeep().await?,
            2.5,
        ),
        Row::at_most("history at 80 ms, 140 files", "s", many.1, "14 files", few.1, 2.0),
        Row::at_most("requests of status, 40 backups", "", many.0, "4 backups", few.0, 2.0),
    ])
}

impl Bucket {
    fn recorder(&self, period: Duration) -> Recorder {
        Recorder::new(self.store.clone(), CLUSTER, self.client.clone()).with_period(period)
    }

    /// Adds backups, and files with one segment that are ten minutes apart.
    async fn add(&self, backups: u32, files: u32) -> Result<(), Failure> {
        self.server.harm(|_| None);
        let mut etcd = self.cluster.client(0).await?;
        etcd.put("compact_rev_key", "", None).await?;
        self.store.take(CLUSTER, &self.client).await?;
        for _ in 0..files {
            self.clock.step(MERGE);
            etcd.put("a", "", None).await?;
            let recorder = self.recorder(Duration::from_secs(5));
            let mut state = recorder.subscribe();
            let _task = JoinSet::from_iter([recorder.run(CancellationToken::new())]);
            state.wait_for(|state| state.proved.is_some()).await?;
        }
        for _ in 1..backups {
            self.store.take(CLUSTER, &self.client).await?;
        }
        Ok(())
    }

    /// Counts all further requests, and the writes of segments.
    fn count(&self) -> Arc<[AtomicU32; 2]> {
        let counts = Arc::<[AtomicU32; 2]>::default();
        let shared = Arc::clone(&counts);
        self.server.harm(move |call| {
            shared[0].fetch_add(1, Ordering::SeqCst);
            shared[1].fetch_add((call.method == "PUT").into(), Ordering::SeqCst);
            None
        });
        counts
    }

    async fn status(&self) -> Result<f64, Failure> {
        let counts = self.count();
        self.store.recent_listing(CLUSTER, None).await?;
        Ok(counts[0].load(Ordering::SeqCst).into())
    }

    async fn history(&self) -> Result<f64, Failure> {
        self.server.harm(|_| Some(KubeFault::Before(Harm::Delay(LATENCY))));
        let mut times = Vec::new();
        for _ in 0..5 {
            let begun = now();
            self.store.changes(CLUSTER, |_| Some(())).await?;
            times.push(begun.elapsed());
        }
        Ok(median(times).as_secs_f64())
    }

    /// Runs ten times as fast as the default: 120 segments up to a merge, and 24 more.
    async fn upkeep(&self) -> Result<f64, Failure> {
        const PERIOD: Duration = Duration::from_millis(500);
        self.clock.step(2 * MERGE - 60 - self.clock.now().as_second() % MERGE);
        let (recorder, mut etcd) = (self.recorder(PERIOD), self.cluster.client(0).await?);
        let mut state = recorder.subscribe();
        let _task = JoinSet::from_iter([recorder.run(CancellationToken::new())]);
        state.wait_for(|state| state.proved.is_some()).await?;
        let (counts, begun) = (self.count(), now());
        while begun.elapsed() < PERIOD * 144 {
            etcd.put("a", vec![0; 300], None).await?;
            sleep(PERIOD / 5).await;
        }
        let [requests, writes] =
            counts.each_ref().map(|count| f64::from(count.load(Ordering::SeqCst)));
        // One write is that of the merge.
        Ok(requests / (writes - 1.0))
    }
}
