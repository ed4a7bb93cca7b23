//! Finds all members of your etcd, and diagnoses them. Changes nothing. For TLS, add `ClientOptions::with_tls`.
//!
//! `cargo run -p hcp-etcd --example discover -- 127.0.0.1:2379`
#![expect(clippy::print_stdout, reason = "an example prints")]

use std::error::Error;

use hcp_etcd::{Client, ClientOptions, ClusterState};

async fn discover(endpoints: &str) -> Result<(), Box<dyn Error>> {
    let client = Client::discover(endpoints.split(','), ClientOptions::default()).await?;
    let diagnosis = client.diagnose().await;
    print!("{diagnosis}");
    if diagnosis.cluster != ClusterState::Healthy {
        return Err("etcd needs attention".into());
    }
    Ok(())
}

const USAGE: &str = "usage: discover HOST:PORT[,HOST:PORT...]";

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    match arguments.as_slice() {
        [flag] if flag == "--help" => println!("{USAGE}"),
        [endpoints] if endpoints.contains(':') => discover(endpoints).await?,
        _ => return Err(USAGE.into()),
    }
    Ok(())
}
