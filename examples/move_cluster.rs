//! Moves a hosted cluster to another management cluster, while its nodes keep running.
//!
//! ```text
//! cargo run -p hcp-examples --example move_cluster # between two kube-apiservers of its own
//! # between two contexts of your kubeconfig, with an S3 bucket for the data of etcd, and an age key
//! cargo run -p hcp-examples --example move_cluster -- old new clusters/prod my-bucket eu-central-1 key.txt age1…
//! ```
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;

use hcp::etcd::backup::{BackupStore, S3Config};
use hcp::runbooks::{MoveChoices, Planned, RunOptions};
use hcp_testkit::played::TwoSides;
use kube::config::KubeConfigOptions;
use kube::{Client, Config};

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

#[tokio::main]
async fn main() -> Result {
    let arguments = usage::arguments(include_str!("move_cluster.rs"), |words| {
        matches!(words, [] | [_, _, _, _, _, _, _])
    });
    let [source, destination, cluster, bucket, region, identity, recipient] = arguments.as_slice()
    else {
        return alone().await;
    };
    // With recipients, the move takes whole backups, from which a lost side can be recovered.
    let store = BackupStore::s3(&S3Config::new(bucket, region))?
        .with_recipients(recipient.parse()?)
        .with_identities(std::fs::read_to_string(identity)?.parse()?);
    let (source, destination) = (client(source).await?, client(destination).await?);
    let choices = MoveChoices::default().with_max_outage_seconds(600);
    let request = hcp::move_cluster(&source, &destination, cluster, &store).choices(choices);
    if let Planned::Ready(plan) = request.plan().await? {
        println!("{plan}");
        // If this program is killed, run it again.
        plan.run(|progress| println!("{progress}")).await?;
    }
    Ok(())
}

async fn client(context: &str) -> Result<Client> {
    let options = KubeConfigOptions { context: Some(context.to_owned()), ..Default::default() };
    Ok(Client::try_from(Config::from_kubeconfig(&options).await?)?)
}

/// Moves a cluster with two nodes, while a client writes through its API.
async fn alone() -> Result {
    eprintln!("This run uses sample data. See --help.");
    let world = Box::pin(TwoSides::create()).await;
    let (source, destination) = (world.source.env.client(), world.destination.env.client());
    let options = RunOptions::default().with_store_ca(std::fs::read_to_string(world.s3.ca())?);
    // The sample store has no key.
    let request = hcp::move_cluster(&source, &destination, "clusters/prod", &world.store)
        .choices(MoveChoices::default().without_whole_backup(true));
    let moved = async {
        world.is_ready().await;
        let Planned::Ready(plan) = request.options(options).plan().await? else {
            return Err("there is nothing to move".into());
        };
        println!("{plan}\n");
        plan.run(|progress| println!("{progress}")).await?;
        Result::Ok(())
    };
    let (moved, written) = world.with_operators(moved).await;
    moved?;
    println!("{} writes were acknowledged meanwhile", written.len());
    let cloud = world.cloud.lock().map_err(|error| error.to_string())?;
    println!("the computers: {}", cloud.log.join(", "));
    Ok(())
}
