//! Repairs and restores a real etcd cluster.
//!
//! ```text
//! cargo xtask demo
//! ```
//!
//! The examples `quickstart` and `backup_restore` show each part in full.
#![expect(clippy::print_stdout, reason = "an example prints")]

#[path = "../usage.rs"]
mod usage;

use std::time::Duration;

use hcp_etcd::Client;
use hcp_etcd::recovery::{Depth, Executor, Outcome, Progress, RecoveryPolicy};
use hcp_etcd::snapshot::{self, RestoreMember, RestoreOptions};
use hcp_testkit::{EtcdCluster, Ledger};
use tokio_util::sync::CancellationToken;

type Result<T = (), E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::main]
async fn main() -> Result {
    usage::arguments(include_str!("main.rs"), |words| matches!(words, []));
    eprintln!("This demo starts servers of its own, on loopback.");
    heading("One of three real etcd members loses its data while a client writes");
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let ledger = Box::pin(repair(&cluster)).await?;
    verify(&cluster, &ledger).await?;

    heading("After a snapshot, all members lose their data");
    Box::pin(restore(&cluster)).await?;
    verify(&cluster, &ledger).await?;

    heading("More, also without a cluster");
    println!("cargo run -p hcp-examples --example preflight_upgrade   # is an upgrade allowed?");
    println!(
        "cargo run -p hcp-examples --example simulate_rollout    # five ways to update a pool"
    );
    Ok(())
}

fn heading(text: &str) {
    println!("\n== {text} ==");
}

fn connect(cluster: &EtcdCluster) -> Result<Client> {
    Ok(Client::new(cluster.topology().clone(), cluster.client_options()?)?)
}

/// Wipes a follower and replaces it. Returns the writes that were acknowledged meanwhile.
async fn repair(cluster: &EtcdCluster) -> Result<Ledger> {
    let writer = cluster.writer().await?;
    writer.wait_acknowledged(1_000, TIMEOUT).await?;
    cluster.wipe_data(cluster.follower().await?).await?;

    // A real cluster gets five minutes to recover by itself. The demo does not wait that long.
    let mut policy = RecoveryPolicy::default();
    policy.replace_after = Duration::ZERO;
    let directory = cluster.dir().join("guard");
    let mut executor =
        Executor::new(connect(cluster)?, cluster.control().clone(), directory).with_policy(policy);
    let turn = executor.look(Depth::Everyone).await;
    println!("{}", turn.observation.table(&turn.diagnosis));

    let report = |progress: &Progress<'_>| {
        if let Progress::Done { member, step, number, took, .. } = progress {
            println!("  {number:2} {member}: {step} ({took:.1?})");
        }
    };
    let outcome = executor.run(&CancellationToken::new(), report).await?;
    println!("{outcome}");
    if !matches!(outcome, Outcome::Healthy(_)) {
        return Err("the recovery did not finish".into());
    }
    Ok(writer.stop().await)
}

async fn restore(cluster: &EtcdCluster) -> Result {
    let file = cluster.dir().join("snapshot.db");
    let saved = connect(cluster)?.save_snapshot(tokio::fs::File::create(&file).await?).await?;
    println!("{} bytes from {}, with a verified digest", saved.size, saved.from);

    let mut members = Vec::new();
    for (index, member) in cluster.topology().members().iter().enumerate() {
        cluster.wipe_data(index).await?;
        let peer_url = member.peer_url.to_string();
        members.push(RestoreMember::new(member.name.as_str(), &peer_url, cluster.data_dir(index))?);
    }
    let mut options = RestoreOptions::default();
    options.etcdutl.clone_from(&cluster.assets().etcdutl);
    println!("{}", snapshot::restore_with(&file, &members, &options)?);
    for member in cluster.topology().members() {
        cluster.control().start(&member.name).await?;
    }
    cluster.wait_healthy(TIMEOUT).await?;
    Ok(())
}

async fn verify(cluster: &EtcdCluster, ledger: &Ledger) -> Result {
    let lost = ledger.verify(cluster).await?.lost.len();
    println!("{} acknowledged writes, {lost} lost", ledger.acknowledged());
    if lost == 0 { Ok(()) } else { Err("acknowledged writes were lost".into()) }
}
