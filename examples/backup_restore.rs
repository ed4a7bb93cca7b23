//! Backs up etcd while a writer runs, destroys all members, and restores them. Every write that was
//! acknowledged before the backup is still there.
//!
//! ```text
//! cargo run -p hcp-examples --example backup_restore
//! cargo run -p hcp-examples --example backup_restore -- clusters-prod /backups    # backs up a cluster of your kubeconfig
//! ```
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::time::Duration;

use hcp_etcd::Client;
use hcp_etcd::backup::BackupStore;
use hcp_etcd::kube::HostedEtcd;
use hcp_etcd::recovery::Depth;
use hcp_etcd::snapshot::RestoreMember;
use hcp_testkit::EtcdCluster;
use indicatif::{ProgressBar, ProgressStyle};

#[tokio::main]
#[expect(clippy::disallowed_methods, reason = "this program is the host, and chooses")]
async fn main() -> Result<(), Box<dyn Error>> {
    rustls::crypto::ring::default_provider().install_default().map_err(|_| "installed twice")?;
    let mut args =
        usage::arguments(include_str!("backup_restore.rs"), |words| matches!(words, [] | [_, _]))
            .into_iter();
    if let (Some(namespace), Some(directory)) = (args.next(), args.next()) {
        let kube = kube::Client::try_default().await?;
        let etcd = HostedEtcd::of_namespace(&kube, &namespace).await?.client()?;
        println!("{}", BackupStore::directory(directory)?.take(&namespace, &etcd).await?);
        return Ok(());
    }
    eprintln!("This run uses sample data. See --help.");

    let bar = ProgressBar::new(5);
    bar.set_style(ProgressStyle::with_template("{bar:30} {pos}/{len} {elapsed:>4} {msg}")?);
    bar.enable_steady_tick(Duration::from_millis(100));
    begin(&bar, "start three members and a writer");
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let writer = cluster.writer().await?;
    writer.wait_acknowledged(1_000, Duration::from_secs(60)).await?;
    let client = Client::new(cluster.topology().clone(), cluster.client_options()?)?;

    begin(&bar, "take a backup, and read it back");
    let programs = cluster.assets().etcdutl.parent().ok_or("etcdutl is in a directory")?;
    let store = BackupStore::directory(cluster.dir().join("backups"))?.with_programs(programs);
    let before = writer.ledger();
    let backup = store.take("clusters/prod", &client).await?;
    let all = writer.stop().await;

    begin(&bar, "destroy the data of all members");
    for member in 0..cluster.len() {
        cluster.wipe_data(member).await?;
    }

    begin(&bar, "restore all members as one new cluster");
    let declared = cluster.topology().members().iter().enumerate();
    let members = declared.map(|(i, member)| {
        RestoreMember::new(member.name.as_str(), &member.peer_url.to_string(), cluster.data_dir(i))
    });
    let restored = store.restore(&backup, &members.collect::<Result<Vec<_>, _>>()?).await?;

    begin(&bar, "start them, and look for every write");
    for member in cluster.topology().members() {
        cluster.control().start(&member.name).await?;
    }
    cluster.wait_healthy(Duration::from_secs(60)).await?;
    let lost = before.verify(&cluster).await?.lost.len();
    bar.finish_and_clear();

    println!("\n{backup}\n{restored}\n\n{}", client.observe(Depth::Everyone).await);
    println!("writes acknowledged before the backup  {:6}", before.acknowledged());
    println!("  of these lost                        {lost:6}");
    println!(
        "writes acknowledged after it began     {:6}",
        all.acknowledged() - before.acknowledged()
    );
    if lost == 0 { Ok(()) } else { Err("acknowledged writes were lost".into()) }
}

/// Moves the bar on a terminal, and prints a line elsewhere.
fn begin(bar: &ProgressBar, step: &'static str) {
    bar.inc(1);
    bar.set_message(step);
    if bar.is_hidden() {
        println!("{step}");
    }
}
