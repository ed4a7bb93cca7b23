//! Repairs the etcd of every hosted cluster of a management cluster, and serves `/metrics`.
//!
//! ```text
//! cargo run -p hcp-examples --example etcd_guard -- 127.0.0.1:9379    # the cluster of your kubeconfig
//! ```
//!
//! Without an argument, the example starts its own Kubernetes API and hosted cluster, and destroys the volume of a
//! member.
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use hcp_etcd::kube::{HostedEtcd, Repairer};
use hcp_etcd::recovery::RecoveryPolicy;
use hcp_etcd::{EtcdMetrics, Monitor};
use hcp_testkit::KubeEnv;
use hyper::{Response, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use prometheus_client::{encoding::text::encode, registry::Registry};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

#[tokio::main]
#[expect(clippy::disallowed_methods, reason = "this program is the host, and chooses")]
async fn main() -> Result<(), Box<dyn Error>> {
    rustls::crypto::ring::default_provider().install_default().map_err(|_| "installed twice")?;
    let stop = CancellationToken::new();
    let arguments = usage::arguments(include_str!("etcd_guard.rs"), |words| {
        words.len() < 2 && words.iter().all(|address| address.contains(':'))
    });
    if let Some(address) = arguments.first() {
        let (client, listener) =
            (kube::Client::try_default().await?, TcpListener::bind(address).await?);
        return guard(client, listener, None, &stop).await;
    }

    eprintln!("This run uses sample data. See --help.");
    let environment = KubeEnv::builder().with_controller_manager().start().await?;
    let etcd = hcp_testkit::HostedEtcd::start(&environment, "prod", 3).await?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    // A member of a real cluster gets half an hour to recover by itself. The example does not wait that long.
    let mut policy = RecoveryPolicy::default();
    policy.replace_after = Duration::from_secs(10);
    let story = async {
        etcd.destroy_volume("etcd-2").await?;
        println!("etcd-2 has lost its volume");
        etcd.wait_ready().await?;
        println!("etcd-2 is back");
        stop.cancel();
        Ok(())
    };
    tokio::try_join!(guard(environment.client(), listener, Some(policy), &stop), story).map(drop)
}

/// Runs a monitor for each hosted cluster, including those that are created later.
async fn guard(
    client: kube::Client,
    listener: TcpListener,
    policy: Option<RecoveryPolicy>,
    stop: &CancellationToken,
) -> Result<(), Box<dyn Error>> {
    let mut registry = Registry::default();
    let metrics = EtcdMetrics::register(registry.sub_registry_with_prefix("hcp_etcd"));
    let registry = Arc::new(registry);
    let (mut monitors, mut known) = (JoinSet::new(), BTreeMap::new());
    let mut search = tokio::time::interval(Duration::from_secs(300));
    loop {
        tokio::select! {
            () = stop.cancelled() => break,
            _ = search.tick() => {
                let found = HostedEtcd::all(&client).await;
                let (found, failed) = found.unwrap_or_else(|error| (Vec::new(), vec![error]));
                for error in failed { println!("not guarded: {error}") }
                for etcd in found {
                    if known.contains_key(etcd.namespace()) { continue }
                    println!("{}: {}", etcd.namespace(), etcd.repairer().await.unwrap_or(Repairer::Unknown));
                    let mut executor = etcd.executor("/var/tmp/etcd-guard")?;
                    if let Some(policy) = &policy { executor = executor.with_policy(policy.clone()) }
                    let monitor = Monitor::recovering(executor).with_metrics(&metrics);
                    known.insert(etcd.namespace().to_owned(), monitors.spawn(monitor.run(stop.clone())));
                }
            }
            accepted = listener.accept() => {
                let registry = Arc::clone(&registry);
                let answer = service_fn(move |_| {
                    let mut text = String::new();
                    let _ = encode(&mut text, &registry);
                    std::future::ready(Ok::<_, Infallible>(Response::new(text)))
                });
                // One scraper at a time is enough here. The search waits for it, so it must not keep the connection.
                let (stream, mut server) = (TokioIo::new(accepted?.0), http1::Builder::new());
                let serving = server.keep_alive(false).serve_connection(stream, answer);
                let _ = tokio::time::timeout(Duration::from_secs(10), serving).await;
            }
        }
    }
    while monitors.join_next().await.is_some() {}
    Ok(())
}
