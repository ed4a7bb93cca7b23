//! `cargo xtask bench disaster`: the time from the command until etcd serves, and until the first write, for
//! 1 GB without a quorum, on real nodes. The backup is encrypted, and goes through the API server. The script
//! gets a plain file. Each figure is the median of five rounds.
#![expect(clippy::print_stdout, reason = "a benchmark prints its table")]
#![expect(clippy::cast_precision_loss, reason = "a gigabyte fits")]

mod counted_store;

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use etcd_client::{Certificate, Client, ConnectOptions, Identity, TlsOptions};
use hcp::etcd::backup::{BackupStore, Identities};
use hcp::etcd::kube::HostedEtcd;
use hcp::runbooks::Planned;
use hcp_benches::disaster::{
    Result, baseline, damage, fill, first_write, medians, run, take_peak_megabytes,
};
use hcp_benches::{Report, Row};
use hcp_testkit::{RealControlPlane, RealNodes};
use tokio::time::{Instant, sleep, timeout};

use self::counted_store::CountedStore;

const CLUSTER: &str = "clusters/prod";
/// A key that was made for tests, and protects nothing.
const RECIPIENT: &str = "age1y9nwp56g0wsny8q5ma2mh47gk7xr7dlkxsdf0wqt5jmynr22hddsp00zdw";
const IDENTITY: &str = "AGE-SECRET-KEY-1TYLDKAJ6TMKVXTPS0E9T8WDTD4860EGMD4WFEKN0YM2L9MPL2AEQR6QSDL";

fn main() -> Result {
    run(measure)
}

async fn measure() -> Result {
    let Some(nodes) = RealNodes::builder().workers(3).enter().await? else { return Ok(()) };
    let mut volumes = Vec::new();
    for node in ["node-1", "node-2", "node-3"] {
        volumes.push(nodes.add_volume(node, node).await?);
    }
    let plane = Box::pin(RealControlPlane::start(&nodes)).await?;
    Box::pin(fill(Box::pin(connect(&plane)).await?)).await?;
    let directory = tempfile::tempdir()?;
    let files = Arc::new(CountedStore::new(directory.path())?);
    let store = BackupStore::new(files.clone())
        .with_recipients(RECIPIENT.parse()?)
        .with_identities(IDENTITY.parse::<Identities>()?);
    let etcd =
        Box::pin(HostedEtcd::of_namespace(&nodes.client(), RealControlPlane::NAMESPACE)).await?;
    let backup = Box::pin(store.take(CLUSTER, &etcd.client()?)).await?;

    let snapshot = directory.path().join("plain.db");
    Box::pin(store.fetch(&backup, &snapshot)).await?;

    let mut rounds = Vec::new();
    for round in 0..5 {
        lose_quorum(&nodes, &volumes).await?;
        take_peak_megabytes()?;
        files.take_bytes();
        let restoring = Box::pin(restore(&nodes, &store));
        let (our_etcd, ours, estimate) = times(&plane, &format!("ours-{round}"), restoring).await?;
        let memory = take_peak_megabytes()?;
        let read = files.take_bytes() as f64 / backup.stored_size() as f64;

        lose_quorum(&nodes, &volumes).await?;
        let script = baseline(include_str!("baseline.sh"), &snapshot, RealControlPlane::ETCD_IMAGE);
        let (their_etcd, theirs, ()) = times(&plane, &format!("theirs-{round}"), script).await?;
        println!(
            "round {round}: etcd after {our_etcd:.0} s, a write after {ours:.0} s, {memory:.0} MB; the script {their_etcd:.0} s and {theirs:.0} s"
        );
        rounds.push([our_etcd, their_etcd, ours, theirs, read, estimate, memory]);
    }
    let [our_etcd, their_etcd, ours, theirs, read, estimate, memory] = medians(&mut rounds);

    let mut report = Report::new("disaster");
    report.rows = vec![
        Row::at_most("command until etcd serves", "s", our_etcd, "script", their_etcd, 0.9),
        Row::at_most("command to first write", "s", ours, "script", theirs, 1.1),
        // The manifests and the records are read, too.
        Row::within("bytes read from the store ÷ the backup", "×", read, 1.001),
        Row::within("peak memory", "MB", memory, 100.0),
        Row::within(
            "error of the plan's estimate",
            "×",
            (estimate / ours).max(ours / estimate),
            2.0,
        ),
    ];
    println!("{report}");
    println!("written to {}", report.write()?.display());
    Ok(())
}

/// Returns the seconds until etcd answers a linearizable read, and until the first write through the API.
async fn times<T>(
    plane: &RealControlPlane,
    key: &str,
    work: impl Future<Output = Result<T>>,
) -> Result<(f64, f64, T)> {
    let begun = Instant::now();
    let read = async || -> Result { Ok(connect(plane).await?.get("key", None).await.map(drop)?) };
    let serving = async {
        while !matches!(timeout(Duration::from_secs(1), Box::pin(read())).await, Ok(Ok(()))) {
            sleep(Duration::from_millis(250)).await;
        }
        Ok(begun.elapsed().as_secs_f64())
    };
    let writing = Box::pin(first_write(Box::pin(plane.write(key)), work));
    let (served, (written, result)) = tokio::try_join!(serving, writing)?;
    Ok((served, written, result))
}

/// Returns the plan's estimate in seconds.
async fn restore(nodes: &RealNodes, store: &BackupStore) -> Result<f64> {
    let begun = Instant::now();
    let Planned::Ready(plan) = hcp::restore(&nodes.client(), CLUSTER, store).plan().await? else {
        return Err("the restore has ended before".into());
    };
    println!("{plan}\n{:5.0} s  planned", begun.elapsed().as_secs_f64());
    let estimate = plan.outage().ok_or("the plan has no estimate")?;
    plan.run(move |progress| println!("{:5.0} s  {progress}", begun.elapsed().as_secs_f64()))
        .await?;
    Ok(estimate.as_secs_f64())
}

/// Damages the databases of two members, and restarts all.
async fn lose_quorum(nodes: &RealNodes, volumes: &[PathBuf]) -> Result {
    for volume in &volumes[1..] {
        damage(&volume.join("data"))?;
    }
    // kubectl can mistake the new pod of the same name for the old pod, and wait forever.
    let restart = [
        "-n",
        RealControlPlane::NAMESPACE,
        "delete",
        "pods",
        "--selector=app=etcd",
        "--now",
        "--wait=false",
    ];
    nodes.kubectl(&restart).await?;
    sleep(Duration::from_secs(20)).await;
    Ok(RealControlPlane::wait_ready(nodes, "statefulset/etcd", 0).await?)
}

async fn connect(plane: &RealControlPlane) -> Result<Client> {
    let files = plane.etcd_tls();
    let tls = TlsOptions::new()
        .ca_certificate(Certificate::from_pem(fs::read(&files.ca)?))
        .identity(Identity::from_pem(fs::read(&files.cert)?, fs::read(&files.key)?));
    let member = ["https://etcd-0.etcd-discovery.clusters-prod.svc:2379"];
    Ok(Client::connect(member, Some(ConnectOptions::new().with_tls(tls))).await?)
}
