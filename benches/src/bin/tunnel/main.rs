//! `cargo xtask bench tunnel`: backups through the API server, compared with `kubectl port-forward` and `etcdctl snapshot save`.
#![expect(clippy::print_stdout, reason = "a benchmark prints its table")]

use std::error::Error;
use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use hcp_benches::{Better, Figure, Report, Row, fill_etcd, median, peak_kib, spread};
use hcp_etcd::backup::BackupStore;
use hcp_etcd::kube::HostedEtcd;
use hcp_testkit::{ClientTls, EtcdAssets, KubeEnv};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;
use tokio::time::Instant;

type Failure = Box<dyn Error + Send + Sync>;

const NAMESPACE: &str = "clusters-prod";
/// The first argument of the process that saves a snapshot, and checks its digest.
const SAVE: &str = "save";
/// The first argument of the process that takes a whole backup: it also hashes the member, checks each page, and reads the copy back.
const BACK_UP: &str = "back-up";
const ROUNDS: usize = 3;
/// The sizes of the values in the database, in MB.
const SIZES: [usize; 2] = [50, 250];
const MEMORY_GOAL_MB: f64 = 100.0;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    // This installs the crypto provider, which then hashes the snapshots, as in `hcpctl`.
    let _ = rustls::ClientConfig::builder();
    if let [job, directory] = &*std::env::args().skip(1).collect::<Vec<_>>() {
        return work(job, Path::new(directory)).await;
    }
    let env = KubeEnv::builder().with_controller_manager().start().await?;
    let pods = hcp_testkit::HostedEtcd::start(&env, "prod", 1).await?;
    let _kubelet = pods.hide_pods().await?;
    let mut report = Report::new("tunnel");
    let mut written = 0;
    for size in SIZES {
        fill_etcd(pods.client("etcd-0").await?, written..size).await?;
        written = size;
        report.rows.extend(rows(&env, pods.client_tls(), size).await?);
    }
    println!("{report}");
    println!("written to {}", report.write()?.display());
    Ok(())
}

/// Does one job as a user's program would, and prints the peak of its memory.
async fn work(job: &str, directory: &Path) -> Result<(), Failure> {
    let client =
        HostedEtcd::of_namespace(&kube::Client::try_default().await?, NAMESPACE).await?.client()?;
    if job == SAVE {
        let file = tokio::fs::File::create(directory.join("snapshot.db")).await?;
        client.save_snapshot(file.try_clone().await?).await?;
        // `etcdctl` also syncs the file.
        file.sync_all().await?;
    } else {
        BackupStore::directory(directory)?.take("clusters/prod", &client).await?;
    }
    println!("{}", peak_kib()?);
    Ok(())
}

async fn rows(env: &KubeEnv, tls: &ClientTls, size: usize) -> Result<[Row; 3], Failure> {
    let [mut saves, mut backups, mut theirs] = [const { Vec::new() }; 3];
    let mut peak = 0.0_f64;
    for _ in 0..ROUNDS {
        for (job, times) in [(SAVE, &mut saves), (BACK_UP, &mut backups)] {
            let directory = tempfile::tempdir()?;
            let mut ours = Command::new(std::env::current_exe()?);
            let begun = Instant::now();
            let printed =
                run(ours.arg(job).arg(directory.path()).env("KUBECONFIG", env.kubeconfig()))
                    .await?;
            times.push(begun.elapsed());
            peak = peak.max(printed.trim().parse::<f64>()? / 1024.0);
        }
        theirs.push(by_hand(env, tls).await?);
    }
    let figure =
        |times: &[Duration]| Figure::new(median(times.to_vec()).as_secs_f64() * 1e3, spread(times));
    let row = |what: &str, ours: &[Duration]| {
        let peer = ("kubectl port-forward, etcdctl snapshot save", figure(&theirs));
        Row::faster(
            &format!("{what}, {size} MB"),
            ("ms", Better::Smaller),
            figure(ours),
            peer,
            Some(1.0 / 1.2),
        )
    };
    let memory = Row::within(&format!("peak memory, {size} MB"), "MB", peak, MEMORY_GOAL_MB);
    Ok([row("snapshot", &saves), row("verified backup", &backups), memory])
}

async fn by_hand(env: &KubeEnv, tls: &ClientTls) -> Result<Duration, Failure> {
    let mut etcdctl = Command::new(EtcdAssets::find()?.etcdctl);
    let file = env.dir().join("theirs.db");
    let begun = Instant::now();
    let mut kubectl = Command::from(env.kubectl());
    kubectl.args(["port-forward", "--namespace", NAMESPACE, "etcd-0", ":2379"]);
    let mut kubectl =
        kubectl.stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true).spawn()?;
    let mut lines = BufReader::new(kubectl.stdout.take().ok_or("no pipe")?).lines();
    let line = lines.next_line().await?.ok_or("kubectl port-forward has failed")?;
    let port = line.trim_end_matches(" -> 2379").rsplit(':').next().unwrap_or_default();
    etcdctl.arg(format!("--endpoints=https://localhost:{port}"));
    etcdctl.arg("--cacert").arg(&tls.ca).arg("--cert").arg(&tls.cert).arg("--key").arg(&tls.key);
    run(etcdctl.args(["snapshot", "save"]).arg(&file)).await?;
    let took = begun.elapsed();
    fs::remove_file(file)?;
    Ok(took)
}

async fn run(command: &mut Command) -> Result<String, Failure> {
    let output = command.stdin(Stdio::null()).output().await?;
    if output.status.success() {
        return Ok(String::from_utf8(output.stdout)?);
    }
    Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)).into())
}
