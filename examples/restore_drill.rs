//! Proves that the newest data can be restored: starts a real etcd with them, compares the data, and deletes this etcd
//! again.
//!
//! ```text
//! cargo run -p hcp-examples --example restore_drill
//! cargo run -p hcp-examples --example restore_drill -- /backups clusters/prod    # needs `etcd` on PATH
//! ```
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;

use hcp_etcd::Client;
use hcp_etcd::backup::{BackupStore, DataChoice};
use hcp_testkit::EtcdCluster;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut args =
        usage::arguments(include_str!("restore_drill.rs"), |words| matches!(words, [] | [_, _]))
            .into_iter();
    if let (Some(directory), Some(cluster)) = (args.next(), args.next()) {
        let store = BackupStore::directory(directory)?;
        let newest = Box::pin(store.choose(&cluster, &DataChoice::default())).await?;
        println!("{}", newest.store.drill(&newest.backup).await?);
        return Ok(());
    }
    eprintln!("This run uses sample data. See --help.");

    let etcd = EtcdCluster::builder().members(1).start().await?;
    let mut writer = etcd.client(0).await?;
    for number in 0..1000 {
        writer.put(format!("/registry/configmaps/prod/{number}"), "k8s\0…", None).await?;
    }
    // The API server encrypts Secrets. Nobody can read them without this key, so it must be saved, too.
    writer.put("/registry/secrets/prod/token", "k8s:enc:aescbc:v1:key1:…", None).await?;
    let client = Client::new(etcd.topology().clone(), etcd.client_options()?)?;

    let programs = etcd.assets().etcd.parent().ok_or("etcd is in a directory")?;
    let store = BackupStore::directory(etcd.dir().join("backups"))?.with_programs(programs);
    println!("{}\n", store.take("clusters/prod", &client).await?);

    // Somebody has saved the key in the meantime, so the drill accepts it.
    let store = store.with_saved_keys(["key1"]);
    for backup in store.listing("clusters/prod").await?.backups {
        println!("{}", store.drill(&backup).await?);
    }
    Ok(())
}
