//! Pauses a hosted cluster and its node pools, and waits until every level is paused. Prints the proof, or what is
//! missing, and ends the pause.
//!
//! ```sh
//! cargo run -p hcp-examples --example pause_and_wait KUBECONFIG NAMESPACE NAME
//! cargo run -p hcp-examples --example pause_and_wait # with a kube-apiserver of its own, and played operators
//! ```
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::time::Duration;

use hcp_core::pause::{
    PauseProof, PauseRequest, PausedUntil, Target, WaitError, WaitOptions, pause, unpause,
    wait_paused, wait_unpaused,
};
use hcp_testkit::KubeEnv;
use hcp_testkit::played::{PlayedOperator, Specs, definitions};
use jiff::{SignedDuration, Timestamp};
use kube::Client;
use kube::config::{Config, Kubeconfig};

type Result<T = (), E = Box<dyn Error>> = std::result::Result<T, E>;

#[tokio::main]
async fn main() -> Result {
    let arguments = usage::arguments(include_str!("pause_and_wait.rs"), |words| {
        matches!(words, [] | [_, _, _])
    });
    match arguments.as_slice() {
        [] => alone().await,
        [kubeconfig, namespace, name] => {
            let kubeconfig = Kubeconfig::read_from(kubeconfig)?;
            let config = Config::from_custom_kubeconfig(kubeconfig, &<_>::default()).await?;
            hold(&Client::try_from(config)?, &Target::new(namespace, name)).await
        }
        _ => Err("give a kubeconfig, a namespace and a name, or nothing".into()),
    }
}

/// Pauses, shows the proof, and ends the pause in any case.
async fn hold(client: &Client, target: &Target) -> Result {
    // The pause has an end. If this program is killed, it does not last much longer.
    let until = PausedUntil::Until(now() + SignedDuration::from_mins(30));
    let request = PauseRequest::new("pause-and-wait".parse()?, until);
    let proof = pause_and_prove(client, target, &request).await;
    match &proof {
        Ok(proof) => show(proof),
        Err(error) => println!("no proof: {error}"),
    }
    let unpaused = unpause(client, target, &request.owner).await?;
    println!("unpaused: {}", unpaused.written.join(", "));
    unpaused.left.iter().for_each(|left| println!("still paused: {left}"));
    wait_unpaused(client, target, &WaitOptions::default(), now).await?;
    proof.map(drop)
}

async fn pause_and_prove(
    client: &Client,
    target: &Target,
    request: &PauseRequest,
) -> Result<PauseProof> {
    let paused = pause(client, target, request, now).await?;
    println!("paused until {}: {}", request.until, paused.written.join(", "));
    let expectation = paused.expectation().with_lasting(SignedDuration::from_mins(10));
    let options = WaitOptions::default().with_timeout(Duration::from_secs(120));
    wait_paused(client, target, &expectation, &options, now).await.map_err(|error| match error {
        WaitError::TimedOut { missing, .. } | WaitError::Hopeless { missing } => missing.into(),
        other => other.into(),
    })
}

fn show(proof: &PauseProof) {
    println!("{} ({}) stands still:", proof.hosted_cluster(), proof.uid());
    proof.evidence().iter().for_each(|row| println!("  {}: {}", row.object, row.says));
    proof.warnings().iter().for_each(|warning| println!("  {warning}"));
}

/// Runs the example on its own server.
async fn alone() -> Result {
    eprintln!("This run uses sample data. See --help.");
    let env = KubeEnv::builder().start().await?;
    env.install_crds(&definitions()).await?;
    env.create_namespace("clusters").await?;
    env.create_namespace("clusters-prod").await?;
    let client = env.client();
    let operator = PlayedOperator::new(client.clone(), "clusters", "prod", now());
    operator.create_cluster(&Specs::full(), &["workers", "infra"]).await?;
    let target = Target::new("clusters", "prod");
    tokio::select! {
        result = hold(&client, &target) => result,
        () = operator.run() => Err("the operators have ended".into()),
    }
}

#[expect(clippy::disallowed_methods, reason = "the host's clock is the host's to read")]
fn now() -> Timestamp {
    Timestamp::now()
}
