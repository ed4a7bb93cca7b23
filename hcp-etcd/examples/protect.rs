//! Backs up your etcd every hour, and records each change, until you press Ctrl-C.
//! The daily drill needs `etcd` on `PATH`. For TLS, add `ClientOptions::with_tls`.
//!
//! `cargo run -p hcp-etcd --features backup --example protect -- 127.0.0.1:2379 backups`
#![expect(clippy::print_stdout, reason = "an example prints")]

use std::error::Error;

use hcp_etcd::ClientOptions;
use hcp_etcd::backup::{BackupStore, Protection, Protector};
use hcp_etcd::tokio_util::sync::CancellationToken;

async fn protect(endpoints: &str, directory: &str) -> Result<(), Box<dyn Error>> {
    let store = BackupStore::directory(directory)?;
    let protector = Protector::new(store, "main", endpoints.split(','), ClientOptions::default());
    let mut state = protector.subscribe();
    let stop = CancellationToken::new();
    let mut run = Box::pin(protector.run(stop.clone()));
    loop {
        tokio::select! {
            result = &mut run => return Ok(result?),
            Ok(()) = state.changed() => show(&state.borrow()),
            // The protector stores the last writes before `run` ends.
            Ok(()) = tokio::signal::ctrl_c() => stop.cancel(),
        }
    }
}

fn show(protection: &Protection) {
    println!(
        "{}",
        if protection.is_ready { "ready: changes reach the store" } else { "not ready" }
    );
    for problem in &protection.problems {
        println!("  {}: {}", problem.reason.id(), problem.text);
    }
}

const USAGE: &str = "usage: protect HOST:PORT[,HOST:PORT...] DIRECTORY";

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    match arguments.as_slice() {
        [flag] if flag == "--help" => println!("{USAGE}"),
        [endpoints, directory] if endpoints.contains(':') && !directory.starts_with('-') => {
            protect(endpoints, directory).await?;
        }
        _ => return Err(USAGE.into()),
    }
    Ok(())
}
