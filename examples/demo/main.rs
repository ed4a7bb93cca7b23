//! Protects a real etcd cluster, repairs a member, and restores all members twice.
//!
//! ```text
//! cargo xtask demo
//! ```
//!
//! The examples `quickstart` and `backup_restore` show each part in full.
#![expect(clippy::print_stdout, reason = "an example prints")]

#[path = "../usage.rs"]
mod usage;

use std::os::unix::fs::MetadataExt as _;
use std::time::Duration;

use hcp_etcd::Client;
use hcp_etcd::backup::{
    BackupStore, HostOptions, HostRestore, Protection, Protector, RestoreRequest,
};
use hcp_etcd::recovery::{Depth, Executor, Outcome, Progress, RecoveryPolicy};
use hcp_testkit::{EtcdCluster, Ledger, eventually};
use tokio::sync::watch::Receiver;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

type Result<T = (), E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

/// The name of the cluster in the store.
const NAME: &str = "main";
const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::main]
async fn main() -> Result {
    usage::arguments(include_str!("main.rs"), |words| matches!(words, []));
    eprintln!("This demo starts servers of its own, on loopback.");
    heading("A protector backs up and records three real etcd members");
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let programs = cluster.assets().etcdutl.parent().ok_or("etcdutl has no directory")?;
    let store = BackupStore::directory(cluster.dir().join("store"))?.with_programs(programs);
    let endpoints = cluster.topology().members().iter().map(|member| member.client_url.to_string());
    let protector = Protector::new(store.clone(), NAME, endpoints, cluster.patient_options()?)
        .with_recording(Duration::from_secs(1), Duration::from_secs(60 * 60))
        .with_drills(None);
    let state = protector.subscribe();
    tokio::select! {
        ended = Box::pin(protector.run(CancellationToken::new())) => ended?,
        ended = Box::pin(bad_day(&cluster, &store, state)) => ended?,
    }

    heading("More, also without a cluster");
    println!("cargo run -p hcp-examples --example preflight_upgrade   # is an upgrade allowed?");
    println!(
        "cargo run -p hcp-examples --example simulate_rollout    # five ways to update a pool"
    );
    Ok(())
}

async fn bad_day(
    cluster: &EtcdCluster,
    store: &BackupStore,
    mut state: Receiver<Protection>,
) -> Result {
    timeout(TIMEOUT, state.wait_for(|now| now.is_ready)).await??;
    println!("the protector is ready");

    heading("One member loses its data while a client writes");
    let mut ledger = Box::pin(repair(cluster)).await?;
    verify(cluster, &ledger).await?;

    for title in ["All members lose their data", "All members lose their data again"] {
        heading(title);
        let writer = cluster.writer().await?;
        // Each writer begins with the same keys, so it must get further than the last one.
        writer.wait_acknowledged(ledger.acknowledged() + 300, TIMEOUT).await?;
        ledger = writer.stop().await;
        Box::pin(until_stored(cluster, store)).await?;
        for index in 0..3 {
            cluster.wipe_data(index).await?;
        }
        timeout(TIMEOUT, state.wait_for(|now| !now.is_ready)).await??;
        Box::pin(restore(cluster, store)).await?;
        verify(cluster, &ledger).await?;
        timeout(TIMEOUT, state.wait_for(|now| now.is_ready && now.problems.is_empty())).await??;
        println!("the same protector records the restored cluster");
    }
    Ok(())
}

fn heading(text: &str) {
    println!("\n== {text} ==");
}

fn connect(cluster: &EtcdCluster) -> Result<Client> {
    Ok(Client::new(cluster.topology().clone(), cluster.patient_options()?)?)
}

/// Wipes a follower and replaces it. Returns the writes that were acknowledged meanwhile.
async fn repair(cluster: &EtcdCluster) -> Result<Ledger> {
    let writer = cluster.writer().await?;
    writer.wait_acknowledged(1_000, TIMEOUT).await?;
    let writer = writer.paced();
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

/// A real disaster does not wait, and loses the writes of the last seconds.
async fn until_stored(cluster: &EtcdCluster, store: &BackupStore) -> Result {
    let position = connect(cluster)?.diagnose().await.position.ok_or("etcd does not serve")?;
    let revision = position.position.revision;
    let is_stored = async || {
        let backups = store.list(NAME).await.ok()?;
        let recorded = store.recorded(NAME, &backups).await.ok()?;
        recorded.spans.iter().any(|span| span.last_revision >= revision).then_some(())
    };
    eventually("the recording", TIMEOUT, is_stored).await?;
    println!("the last write before the disaster, revision {revision}, is recorded");
    Ok(())
}

/// Does what `hcpctl etcd restore` does on each host, and starts the members.
async fn restore(cluster: &EtcdCluster, store: &BackupStore) -> Result {
    let owner = cluster.dir().metadata()?;
    let members = cluster.topology().members();
    for (index, member) in members.iter().enumerate() {
        let mut host = HostOptions::new(member.name.clone(), cluster.data_dir(index));
        host.owner = Some((owner.uid(), owner.gid()));
        // A backup from the middle of the repair lists only two members.
        host.members = members.iter().map(|it| (it.name.clone(), it.peer_url.clone())).collect();
        let plan = HostRestore::plan(store, RestoreRequest::new(NAME), host).await?;
        if index == 0 {
            println!("{plan}");
        }
        let restored = plan.run().await?;
        println!("  {} is restored, at revision {}", restored.member, restored.revision);
    }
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
