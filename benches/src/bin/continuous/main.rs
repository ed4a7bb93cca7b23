//! `cargo xtask bench continuous`: records and folds on one core, beside the etcd that has the same work.
//!
//! Arguments choose parts: `promises`, `deletion`, `recorder`, `fold`, `requests`, `stalls`. The first two use all
//! cores, and need the path of `hcpctl` as the last argument. With `small`, they only show that they work.
#![expect(clippy::print_stdout, reason = "a benchmark prints its table")]

mod promises;
mod recorders;
mod requests;
mod stalls;

use std::error::Error;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd_client::{Txn, TxnOp};
use fastrand::Rng;
use futures_util::future::try_join_all;
use hcp_benches::{Better, Figure, Report, Row, pin, processor_seconds};
use hcp_etcd::backup::{BackupStore, Identities, Moment};
use hcp_etcd::{Client, ClientOptions};
use hcp_testkit::EtcdCluster;

use self::promises::Size;
use self::recorders::{CLUSTER, IDLE, RECORD, Recording};

type Failure = Box<dyn Error + Send + Sync>;

const USAGE: &str = "usage: continuous [promises] [deletion] [small] [recorder] [fold] [requests] [stalls] [PATH/hcpctl]";
/// This key protects nothing.
const IDENTITY: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../hcp-etcd/tests/data/released/store-2/test-key.txt");
const WRITERS: u64 = 64;
const WRITING: Duration = Duration::from_secs(20);
/// A million events, in transactions of about the largest size that etcd accepts by default.
const TRANSACTIONS: usize = 8_000;
const EVENTS_EACH: usize = 125;

fn main() -> Result<(), Failure> {
    // This installs the crypto provider, which then hashes the snapshots, as in `hcpctl`.
    let _ = rustls::ClientConfig::builder();
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build();
    let mut parts: Vec<_> = std::env::args().skip(1).collect();
    match parts.split_first() {
        Some((first, rest)) if first == RECORD => {
            return runtime()?.block_on(recorders::record(rest));
        }
        Some((first, rest)) if first == IDLE => return runtime()?.block_on(recorders::idle(rest)),
        _ => {}
    }
    let hcpctl = parts.pop_if(|last| last.contains('/'));
    let is_named = |word: &str| parts.iter().any(|part| part == word);
    let is_chosen = |part: &str| parts.is_empty() || is_named(part);
    let mut report = Report::new("continuous");
    let size = if is_named("small") { Size::SMALL } else { Size::FULL };
    let program = || hcpctl.as_deref().map(Path::new).ok_or(USAGE);
    if is_chosen("promises") {
        report.rows.extend(runtime()?.block_on(promises::measure(program()?, size))?);
    }
    if is_chosen("deletion") {
        report.rows.extend(runtime()?.block_on(promises::measure_deletion(program()?, size))?);
    }
    pin()?;
    report.rows.extend(runtime()?.block_on(on_one_core(is_chosen))?);
    if report.rows.is_empty() {
        return Err(USAGE.into());
    }
    println!("{report}");
    println!("written to {}", report.write()?.display());
    Ok(())
}

async fn on_one_core(is_chosen: impl Fn(&str) -> bool) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    if is_chosen("recorder") {
        rows.extend(Box::pin(idle()).await?);
        rows.extend(Box::pin(busy()).await?);
    }
    if is_chosen("fold") {
        rows.push(Box::pin(fold()).await?);
    }
    if is_chosen("requests") {
        rows.extend(Box::pin(requests::measure()).await?);
    }
    if is_chosen("stalls") {
        rows.extend(Box::pin(stalls::measure()).await?);
    }
    Ok(rows)
}

/// Starts an etcd that has one backup.
async fn start() -> Result<(EtcdCluster, BackupStore), Failure> {
    let cluster =
        EtcdCluster::builder().members(1).plaintext().quota_bytes(8 << 30).start().await?;
    let store = open(&cluster.dir().join("store"))?;
    cluster.client(0).await?.put("compact_rev_key", "", None).await?;
    let client = Client::new(cluster.topology().clone(), ClientOptions::default())?;
    store.take(CLUSTER, &client).await?;
    Ok((cluster, store))
}

fn open(directory: &Path) -> Result<BackupStore, Failure> {
    let identities = Identities::read(IDENTITY)?;
    let store = BackupStore::directory(directory)?.with_compression();
    Ok(store.with_recipients(identities.recipients()).with_identities(identities))
}

async fn idle() -> Result<[Row; 2], Failure> {
    let (cluster, store) = start().await?;
    let kib = Recording::start(IDLE, &cluster)?.next_number().await?;
    let spans =
        u32::try_from(store.recorded(CLUSTER, &store.list(CLUSTER).await?).await?.spans.len())?;
    Ok([
        Row::within("memory of an idle recorder", "KiB", u32::try_from(kib)?.into(), 1024.0),
        Row::within("spans with its segments", "", spans.into(), 0.0),
    ])
}

async fn busy() -> Result<[Row; 3], Failure> {
    let (cluster, _) = start().await?;
    let mut recorder = Recording::start(RECORD, &cluster)?;
    let first = recorder.next_number().await?;
    let etcd = cluster.control().process(cluster.name(0))?.ok_or("etcd has ended")?.pid();
    let before = [processor_seconds(recorder.pid)?, processor_seconds(etcd)?];
    let (client, begun) = (cluster.client(0).await?, now());
    let write = async |seed| {
        let (mut client, mut random, mut count) = (client.clone(), Rng::with_seed(seed), 0_u32);
        while begun.elapsed() < WRITING {
            client.put(key(random.usize(..20_000)), value(&mut random, 1_000), None).await?;
            count += 1;
        }
        Ok::<_, Failure>(count)
    };
    let writes: u32 = try_join_all((0..WRITERS).map(write)).await?.into_iter().sum();
    let (rate, ended) = (f64::from(writes) / begun.elapsed().as_secs_f64(), now());
    while recorder.next_number().await? < first + u64::from(writes) {}
    let ours = processor_seconds(recorder.pid)? - before[0];
    let theirs = processor_seconds(etcd)? - before[1];
    Ok([
        Row::plain("writes of 1 KB that etcd accepts", "/s", rate),
        Row::within("until the last one is proved", "s", ended.elapsed().as_secs_f64(), 10.0),
        Row::at_most("processor time of the recorder", "s", ours, "etcd", theirs, 0.2),
    ])
}

/// The first writes stand for the replay. The recorder reads them afterwards, so it does not slow them down.
async fn fold() -> Result<Row, Failure> {
    let (cluster, store) = start().await?;
    let (mut etcd, mut random) = (cluster.client(0).await?, Rng::with_seed(1));
    let (mut replay, mut last) = (Duration::ZERO, 0);
    for number in 0..TRANSACTIONS {
        let put = |it| {
            TxnOp::put(key((number * EVENTS_EACH + it) % 20_000), value(&mut random, 200), None)
        };
        let (puts, begun) = ((0..EVENTS_EACH).map(put).collect::<Vec<_>>(), now());
        let written = etcd.txn(Txn::new().and_then(puts)).await?;
        replay += begun.elapsed();
        last = written.header().ok_or("no header")?.revision().unsigned_abs();
    }
    let mut recorder = Recording::start(RECORD, &cluster)?;
    while recorder.next_number().await? < last {}
    drop(recorder);
    cluster.kill(0).await?;
    let begun = now();
    let backup = store.fold(CLUSTER, Moment::Latest).await?;
    if backup.revision != last {
        return Err(format!("the fold ends at {}, and not at {last}", backup.revision).into());
    }
    let [ours, theirs] = [begun.elapsed(), replay].map(|it| Figure::new(it.as_secs_f64(), 0.0));
    let (name, against) = ("a million events into a stored backup", "into etcd, 125 at once");
    Ok(Row::faster(name, ("s", Better::Smaller), ours, (against, theirs), Some(7.0)))
}

fn key(number: usize) -> String {
    format!("/registry/pods/ns-{}/pod-{number}", number % 100)
}

/// Returns a value whose first quarter is random.
fn value(random: &mut Rng, size: usize) -> Vec<u8> {
    let mut value = vec![b'a'; size];
    random.fill(&mut value[..size / 4]);
    value
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
fn now() -> Instant {
    Instant::now()
}
