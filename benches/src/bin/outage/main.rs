//! `cargo xtask bench outage`: the longest gap that a writer sees during a restore and a move, beside the real operators.
//!
//! It needs `HYPERSHIFT_ASSETS`. The backups go through the API server, as they do from a laptop.
#![expect(clippy::print_stdout, reason = "a benchmark prints its table")]

mod writer;

use std::error::Error;

use hcp::etcd::backup::BackupStore;
use hcp::etcd::kube::HostedEtcd;
use hcp::runbooks::{MoveChoices, Planned, Progress, RestoreChoices};
use hcp_benches::{Report, Row, fill_etcd};
use hcp_testkit::hypershift::{CONTROL_PLANE, Cloud, ManagementCluster, isolate};
use tokio::time::Instant;

use self::writer::Writer;

type Failure = Box<dyn Error + Send + Sync>;

const CLUSTER: &str = "clusters/prod";
/// The sizes of the database, in bytes.
const SMALL: i64 = 10_000_000;
const LARGE: i64 = 1_000_000_000;

/// The longest gaps in seconds.
struct Gaps {
    restore: f64,
    moving: f64,
}

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let Some(network) = isolate()? else { return Ok(()) };
    let cloud = Box::pin(Cloud::start(network)).await?;
    let first = Box::pin(ManagementCluster::start(&cloud)).await?;
    let second = Box::pin(ManagementCluster::start(&cloud)).await?;
    Box::pin(first.create_cluster()).await?;
    let directory = tempfile::tempdir()?;
    let store = BackupStore::directory(directory.path())?.with_compression();

    let small = Box::pin(measure(&first, &second, &store, SMALL)).await?;
    let large = Box::pin(measure(&second, &first, &store, LARGE)).await?;
    let mut report = Report::new("outage");
    report.rows = vec![
        Row::at_most("restore, 1 GB", "s", large.restore, "10 MB", small.restore, 1.3),
        Row::at_most("move, 1 GB", "s", large.moving, "10 MB", small.moving, 1.5),
    ];
    println!("{report}");
    println!("written to {}", report.write()?.display());
    Ok(())
}

/// Fills the cluster, restores it, and moves it.
async fn measure(
    source: &ManagementCluster,
    destination: &ManagementCluster,
    store: &BackupStore,
    size: i64,
) -> Result<Gaps, Failure> {
    fill(source, size).await?;
    let (from, to) = (source.env().client(), destination.env().client());
    let etcd = HostedEtcd::of_namespace(&from, CONTROL_PLANE).await?.client()?;
    let backup = store.take(CLUSTER, &etcd).await?;
    let servers = [source.hosted_client().await?, source.hosted_client_at(destination).await?];

    let writer = Writer::start(servers.clone()).await;
    let choices = RestoreChoices::default().with_backup(backup.id());
    run(hcp::restore(&from, CLUSTER, store).choices(choices).plan().await?).await?;
    let restore = writer.longest_gap().await.as_secs_f64();
    println!("The longest gap was {restore:.1} s.");
    source.wait_settled().await?;

    let writer = Writer::start(servers).await;
    let choices = MoveChoices::default().without_whole_backup(true);
    run(hcp::move_cluster(&from, &to, CLUSTER, store).choices(choices).plan().await?).await?;
    let moving = writer.longest_gap().await.as_secs_f64();
    println!("The longest gap was {moving:.1} s.");
    destination.wait_settled().await?;
    Ok(Gaps { restore, moving })
}

/// The API server does not read these keys, so its own start does not grow with them.
async fn fill(management: &ManagementCluster, size: i64) -> Result<(), Failure> {
    let mut etcd = management.etcd().client("etcd-0").await?;
    let mut megabyte = 0;
    while etcd.status().await?.db_size() < size {
        fill_etcd(etcd.clone(), megabyte..megabyte + 1).await?;
        megabyte += 1;
    }
    Ok(())
}

async fn run(planned: Planned) -> Result<(), Failure> {
    let Planned::Ready(plan) = planned else { return Err("the run has ended before".into()) };
    println!("{plan}");
    plan.run(printer()).await?;
    Ok(())
}

/// Returns a listener that prints the end of each step, with its time.
fn printer() -> impl FnMut(&Progress<'_>) + Send {
    let begun = Instant::now();
    move |progress| {
        if progress.missing.is_none() {
            println!("{:5.0} s  {progress}", begun.elapsed().as_secs_f64());
        }
    }
}
