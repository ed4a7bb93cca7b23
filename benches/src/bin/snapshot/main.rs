//! `cargo xtask bench snapshot`: saves and verifies snapshots, compared with etcd's own tools.
#![expect(clippy::print_stdout, reason = "a benchmark prints its table")]

use std::error::Error;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use hcp_benches::{Better, Figure, Report, Row, fill_etcd, median, peak_kib, spread};
use hcp_etcd::snapshot::{inspect, verify};
use hcp_etcd::{Client, ClientOptions};
use hcp_testkit::EtcdCluster;

type Failure = Box<dyn Error + Send + Sync>;

/// The first argument of the processes whose time and memory are measured.
const VERIFY: &str = "verify";
const INSPECT: &str = "inspect";
/// The number of rounds. Both sides are measured in turns, so that other work on the machine affects them equally.
const ROUNDS: usize = 5;
/// The sizes of the databases, in MB.
const SIZES: [usize; 3] = [10, 100, 1000];
/// The goal for the peak memory while a snapshot is verified, in MB.
const MEMORY_MB: f64 = 64.0;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    if let [what @ (VERIFY | INSPECT), file] =
        [args.first(), args.get(1)].map(|arg| arg.map_or("", |arg| arg))
    {
        let file = Path::new(file);
        let hash = if what == VERIFY { verify(file)?.hash } else { inspect(file)?.hash };
        println!("{hash} {}", peak_kib()?);
        return Ok(());
    }
    let cluster =
        EtcdCluster::builder().members(1).plaintext().quota_bytes(8 << 30).start().await?;
    let client = Client::new(cluster.topology().clone(), ClientOptions::default())?;
    let (mut report, mut written) = (Report::new("snapshot"), 0);
    for size in SIZES {
        fill_etcd(cluster.client(0).await?, written..size).await?;
        written = size;
        report.rows.extend(rows(&cluster, &client, size).await?);
    }
    println!("{report}");
    println!("written to {}", report.write()?.display());
    Ok(())
}

async fn rows(cluster: &EtcdCluster, client: &Client, size: usize) -> Result<Vec<Row>, Failure> {
    let (ours, theirs) = (cluster.dir().join("ours.db"), cluster.dir().join("theirs.db"));
    let endpoint = cluster.declared(0).client_url.to_string();
    let (mut saves, mut inspects) = ([Vec::new(), Vec::new()], [Vec::new(), Vec::new()]);
    let (mut verifies, mut memory) = (Vec::new(), 0.0_f64);
    for _ in 0..ROUNDS {
        let begun = now();
        let file = tokio::fs::File::create(&ours).await?;
        client.save_snapshot(file.try_clone().await?).await?;
        // `etcdctl` also syncs the file.
        file.sync_all().await?;
        saves[0].push(begun.elapsed());
        let mut save = Command::new(&cluster.assets().etcdctl);
        save.args(["--endpoints", &endpoint, "snapshot", "save"]).arg(&theirs);
        saves[1].push(run(&mut save)?.0);

        let mut status = Command::new(&cluster.assets().etcdutl);
        let (took, text) = run(status.args(["snapshot", "status", "-w", "json"]).arg(&ours))?;
        inspects[1].push(took);
        for (what, times) in [(INSPECT, &mut inspects[0]), (VERIFY, &mut verifies)] {
            let mut own = Command::new(std::env::current_exe()?);
            let (took, answer) = run(own.arg(what).arg(&ours))?;
            times.push(took);
            let (hash, peak) = answer.trim().split_once(' ').ok_or("no answer")?;
            memory = memory.max(peak.parse::<f64>()? / 1024.0);
            if !text.contains(&format!("\"hash\":{hash},")) {
                return Err(format!("we say {hash}, etcdutl says {text}").into());
            }
        }
        fs::remove_file(&theirs)?;
    }
    let row = |what: &str, against, [ours, theirs]: [Vec<Duration>; 2], goal| {
        let figure = |times: Vec<Duration>| {
            let spread = spread(&times);
            Figure::new(median(times).as_secs_f64() * 1e3, spread)
        };
        let (name, unit) = (format!("{what} {size} MB"), ("ms", Better::Smaller));
        Row::faster(&name, unit, figure(ours), (against, figure(theirs)), goal)
    };
    let name = format!("peak memory, verify {size} MB");
    Ok(vec![
        row("save", "etcdctl snapshot save", saves, Some(1.0 / 1.1)),
        // Neither of them checks the digest of the whole file.
        row("inspect", "etcdutl snapshot status", inspects.clone(), Some(3.0)),
        row(
            "verify the digest, too,",
            "etcdutl snapshot status",
            [verifies, inspects[1].clone()],
            None,
        ),
        Row::within(&name, "MB", memory, MEMORY_MB),
    ])
}

fn run(command: &mut Command) -> Result<(Duration, String), Failure> {
    let begun = now();
    let output = command.stdin(Stdio::null()).output()?;
    let took = begun.elapsed();
    if output.status.success() {
        return Ok((took, String::from_utf8(output.stdout)?));
    }
    Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)).into())
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
fn now() -> Instant {
    Instant::now()
}
