//! Diagnoses and backs up any etcd: `any_etcd ENDPOINT DIRECTORY [CA CERT KEY]`.
#![expect(clippy::print_stdout, reason = "this program is the host")]

use hcp_etcd::{Client, ClientOptions, Tls, backup::BackupStore};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let _ = rustls::ClientConfig::builder(); // installs the crypto provider of your features
    let args: Vec<String> = std::env::args().skip(1).collect();
    let options = match args.get(2..) {
        Some([]) => ClientOptions::default(),
        Some([ca, cert, key]) => ClientOptions::default().with_tls(Tls::from_files(ca, cert, key)?),
        _ => return Err("usage: any_etcd ENDPOINT DIRECTORY [CA CERT KEY]".into()),
    };
    let client = Client::discover(args[0].split(','), options).await?;
    println!("{}", client.diagnose().await);
    println!("{}", BackupStore::directory(&args[1])?.take("main", &client).await?);
    Ok(())
}
