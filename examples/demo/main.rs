//! A short tour: repairs and restores a real etcd cluster, checks two upgrades, and simulates rollouts.
//!
//! ```text
//! cargo xtask demo
//! ```
//!
//! The examples `quickstart`, `backup_restore`, `preflight_upgrade` and `simulate_rollout` show each part in full.
#![expect(clippy::print_stdout, reason = "an example prints")]

#[path = "../usage.rs"]
mod usage;

use std::collections::BTreeMap;
use std::time::Duration;

use hcp_core::upgrade::{Fleet, Release, UpgradePolicy};
use hcp_etcd::backup::BackupStore;
use hcp_etcd::recovery::{Depth, Executor, Outcome, Progress, RecoveryPolicy};
use hcp_etcd::snapshot::RestoreMember;
use hcp_etcd::{Client, Clock as _, SystemClock};
use hcp_nodepool::rollout::Strategy;
use hcp_nodepool::simulate::{self, Event, Scenario};
use hcp_testkit::{EtcdCluster, Ledger};
use serde::Deserialize;
use tokio_util::sync::CancellationToken;

type Result<T = (), E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Deserialize)]
struct Rollouts {
    pool: Scenario,
    minutes: u32,
    runs: Vec<Rollout>,
}

#[derive(Deserialize)]
struct Rollout {
    name: String,
    strategy: Strategy,
    #[serde(default)]
    events: BTreeMap<u32, Vec<Event>>,
}

#[tokio::main]
async fn main() -> Result {
    usage::arguments(include_str!("main.rs"), |words| matches!(words, []));
    eprintln!("This tour uses sample data, and servers of its own.");
    heading("One of three real etcd members loses its data while a client writes");
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let ledger = Box::pin(repair(&cluster)).await?;
    verify(&cluster, &ledger).await?;

    heading("After a backup, all members lose their data");
    Box::pin(restore(&cluster)).await?;
    verify(&cluster, &ledger).await?;

    heading("Is this upgrade allowed?");
    check_upgrades()?;

    heading("Five ways to update a pool of 12 nodes, simulated");
    simulate_rollouts()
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
    let programs = cluster.assets().etcdutl.parent().ok_or("etcdutl is in a directory")?;
    let store = BackupStore::directory(cluster.dir().join("backups"))?.with_programs(programs);
    let backup = store.take("clusters/prod", &connect(cluster)?).await?;
    println!("{backup}");

    let mut members = Vec::new();
    for (index, member) in cluster.topology().members().iter().enumerate() {
        cluster.wipe_data(index).await?;
        let peer_url = member.peer_url.to_string();
        members.push(RestoreMember::new(member.name.as_str(), &peer_url, cluster.data_dir(index))?);
    }
    println!("{}", store.restore(&backup, &members).await?);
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

fn check_upgrades() -> Result {
    let fleet = Fleet::from_yaml(concat!(
        include_str!("../data/preflight.yaml"),
        include_str!("../data/preflight_etcd.yaml")
    ))?;
    let image = "quay.io/openshift-release-dev/ocp-release:4.17.12-x86_64";
    let target = Release::new("4.17.12", image)?;
    for cluster in fleet.clusters() {
        println!(
            "{}",
            cluster.check_upgrade(&target, &UpgradePolicy::default(), SystemClock.now())
        );
    }
    Ok(())
}

fn simulate_rollouts() -> Result {
    let Rollouts { mut pool, minutes, runs } =
        hcp_core::input::Input::from_text(include_str!("../data/rollout.yaml"))
            .single()?
            .parse()?;
    println!("{:<35} minutes  fewest in service  most machines", "strategy");
    for Rollout { name, strategy, events } in runs {
        pool.events = events;
        let timeline = simulate::run(&pool, &strategy, minutes);
        let took =
            if timeline.finished { timeline.minutes.len().to_string() } else { "-".to_owned() };
        println!(
            "{name:<35} {took:>7} {:>18} {:>14}",
            timeline.fewest_in_service(),
            timeline.most_machines()
        );
    }
    Ok(())
}
