//! `cargo xtask bench disaster`: the time from the command to the first write, for 1 GB without a
//! quorum, on real nodes. The backup goes through the API server. Each figure is the median of three rounds.
#![expect(clippy::print_stdout, reason = "a benchmark prints its table")]

use std::error::Error;
use std::path::PathBuf;
use std::{fs, thread};

use etcd_client::{Certificate, ConnectOptions, Identity, TlsOptions, Txn, TxnOp};
use hcp::etcd::backup::BackupStore;
use hcp::etcd::kube::HostedEtcd;
use hcp::runbooks::Planned;
use hcp_benches::{Report, Row};
use hcp_testkit::{RealControlPlane, RealNodes};
use tokio::process::Command;
use tokio::time::Instant;

type Result<T = ()> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const CLUSTER: &str = "clusters/prod";
const SIZE: i64 = 1_000_000_000;

fn main() -> Result {
    // `RealNodes` starts this program again, and expects the named thread of a test.
    let work = || tokio::runtime::Runtime::new()?.block_on(Box::pin(measure()));
    let thread = thread::Builder::new().name("disaster".to_owned()).stack_size(8 << 20);
    thread.spawn(work)?.join().map_err(|_| "the benchmark has panicked")?
}

async fn measure() -> Result {
    let Some(nodes) = RealNodes::builder().workers(3).enter().await? else { return Ok(()) };
    let mut volumes = Vec::new();
    for node in ["node-1", "node-2", "node-3"] {
        volumes.push(nodes.add_volume(node, node).await?);
    }
    let plane = Box::pin(RealControlPlane::start(&nodes)).await?;
    Box::pin(fill(&plane)).await?;
    let directory = tempfile::tempdir()?;
    let store = BackupStore::directory(directory.path())?;
    let etcd =
        Box::pin(HostedEtcd::of_namespace(&nodes.client(), RealControlPlane::NAMESPACE)).await?;
    let backup = Box::pin(store.take(CLUSTER, &etcd.client()?)).await?;

    let mut rounds = Vec::new();
    for round in 0..3 {
        lose_quorum(&nodes, &volumes).await?;
        // This resets the peak of resident memory.
        fs::write("/proc/self/clear_refs", "5")?;
        let (ours, estimate) =
            first_write(&plane, &format!("ours-{round}"), Box::pin(restore(&nodes, &store)))
                .await?;
        let memory = peak_megabytes()?;

        lose_quorum(&nodes, &volumes).await?;
        let mut script = Command::new("bash");
        script.args(["-c", include_str!("baseline.sh"), "baseline"]);
        script
            .arg(directory.path().join(CLUSTER).join(&backup.file))
            .arg(RealControlPlane::ETCD_IMAGE);
        let baseline = async {
            if script.status().await?.success() {
                Ok(())
            } else {
                Err("the baseline has failed".into())
            }
        };
        let (theirs, ()) = first_write(&plane, &format!("theirs-{round}"), baseline).await?;
        println!("round {round}: {ours:.0} s and {memory:.0} MB; the script {theirs:.0} s");
        rounds.push([ours, theirs, estimate, memory]);
    }
    let [ours, theirs, estimate, memory] = std::array::from_fn(|column| {
        rounds.sort_by(|one, other| one[column].total_cmp(&other[column]));
        rounds[1][column]
    });

    let mut report = Report::new("disaster");
    report.rows = vec![
        Row::at_most("command to first write", "s", ours, "script", theirs, 0.8),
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

/// Returns the seconds from the start of `work` until the API accepts a write.
async fn first_write<T>(
    plane: &RealControlPlane,
    name: &str,
    work: impl Future<Output = Result<T>>,
) -> Result<(f64, T)> {
    let begun = Instant::now();
    let written = async { Ok(plane.write(name).await.map(|()| begun.elapsed().as_secs_f64())?) };
    tokio::try_join!(Box::pin(written), work)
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
        let database = volume.join("data/member/snap/db");
        fs::remove_file(&database)?;
        fs::write(database, vec![0xff; 1 << 16])?;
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
    tokio::time::sleep(std::time::Duration::from_secs(20)).await;
    Ok(RealControlPlane::wait_ready(nodes, "statefulset/etcd", 0).await?)
}

/// The API server does not read these keys, so its own start does not grow with them. A quarter
/// of each value is random, which limits what compression gains.
async fn fill(plane: &RealControlPlane) -> Result {
    let files = plane.etcd_tls();
    let tls = TlsOptions::new()
        .ca_certificate(Certificate::from_pem(fs::read(&files.ca)?))
        .identity(Identity::from_pem(fs::read(&files.cert)?, fs::read(&files.key)?));
    let member = ["https://etcd-0.etcd-discovery.clusters-prod.svc:2379"];
    let mut etcd =
        etcd_client::Client::connect(member, Some(ConnectOptions::new().with_tls(tls))).await?;
    let mut random = fastrand::Rng::with_seed(1);
    let mut puts = (0_u32..).map(|number| {
        let size = random.usize(500..8_000);
        let mut value = vec![b'a'; size];
        random.fill(&mut value[..size / 4]);
        TxnOp::put(format!("/filler/{number}"), value, None)
    });
    while etcd.status().await?.db_size() < SIZE {
        etcd.txn(Txn::new().and_then(puts.by_ref().take(125).collect::<Vec<_>>())).await?;
    }
    Ok(())
}

fn peak_megabytes() -> Result<f64> {
    let status = fs::read_to_string("/proc/self/status")?;
    let peak = status.split_whitespace().skip_while(|word| *word != "VmHWM:").nth(1);
    Ok(peak.ok_or("no VmHWM")?.parse::<f64>()? * 1024.0 / 1e6)
}
