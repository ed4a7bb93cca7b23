//! Rolls out the node pools of a hosted cluster, and prints the progress. A revision such as `4.16.2-5a6bc361-34f27db3` is a release, a
//! hash of the nodes' configuration, and one of their machines' settings.
//!
//! ```sh
//! cargo run -p hcp-examples --example node_pool_controller MANAGEMENT.kubeconfig HOSTED.kubeconfig clusters prod
//! cargo run -p hcp-examples --example node_pool_controller # on a kube-apiserver of its own, with played machines
//! ```
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;

use futures_util::{StreamExt as _, TryStreamExt as _};
use hcp_core::api::{NodePool, crds};
use hcp_core::conditions::find;
use hcp_core::control_plane_namespace;
use hcp_nodepool::kube::{ClusterApi, Controller, PROGRESSING, STALLED};
use hcp_testkit::{KubeEnv, PlayedNodes};
use kube::api::{Api, Patch, PatchParams, PostParams};
use kube::config::{Config, KubeConfigOptions, Kubeconfig};
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Client, ResourceExt as _};
use serde_json::json;

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

#[tokio::main]
async fn main() -> Result {
    let arguments = usage::arguments(include_str!("node_pool_controller.rs"), |words| {
        matches!(words, [] | [_, _, _, _])
    });
    let [management, hosted, namespace, name] = &*arguments else { return alone().await };
    let clients = [client(management).await?, client(hosted).await?];
    let (pools, mut last) = (Api::namespaced(clients[0].clone(), namespace), String::new());
    tokio::select! {
        () = controller(clients, namespace, name)?.run() => Ok(()),
        shown = show(&pools, "no release", &mut last) => shown,
    }
}

fn controller(clients: [Client; 2], namespace: &str, cluster: &str) -> Result<Controller> {
    let [management, hosted] = clients;
    let machines = control_plane_namespace(namespace, cluster)?;
    let machines = ClusterApi::new(management.clone(), hosted.clone(), machines);
    Ok(Controller::new(management, hosted, namespace, cluster, machines))
}

/// Prints what the controller reports, until a pool has this release. `last` is the text that was printed last.
async fn show(pools: &Api<NodePool>, release: &str, last: &mut String) -> Result {
    let mut changes = watcher(pools.clone(), watcher::Config::default()).applied_objects().boxed();
    while !(last.contains(release) && last.contains("finished")) {
        let Some(pool) = changes.try_next().await? else { break };
        let conditions = pool.status.as_ref().map_or(&[][..], |status| status.conditions());
        let message = |kind| find(conditions, kind).map_or("", |condition| condition.message());
        let (name, progress) = (format!("{}: ", pool.name_any()), message(PROGRESSING));
        let progress = progress.strip_prefix(&name).unwrap_or(progress);
        let problem = Some(message(STALLED)).filter(|it| !it.is_empty() && *it != progress);
        let problem = problem.map_or_else(String::new, |it| format!("\n  needs help: {it}"));
        let text = format!("NodePool {name}{progress}{problem}");
        if !progress.is_empty() && text != *last {
            println!("{text}");
        }
        *last = text;
    }
    Ok(())
}

async fn client(kubeconfig: &str) -> Result<Client> {
    let kubeconfig = Kubeconfig::read_from(kubeconfig)?;
    let config = Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?;
    Ok(Client::try_from(config)?)
}

/// Creates a pool with three nodes, and takes it from 4.15.9 to 4.16.2.
async fn alone() -> Result {
    eprintln!("This run uses sample data. See --help.");
    let env = KubeEnv::builder().start().await?;
    env.install_crds(&[crds(), PlayedNodes::definitions()?].concat()).await?;
    env.create_namespace("clusters").await?;
    env.create_namespace("clusters-prod").await?;
    let (client, pools) = (env.client(), Api::namespaced(env.client(), "clusters"));
    let pool: NodePool =
        hcp_core::input::Input::from_text(include_str!("data/workers.yaml")).single()?.parse()?;
    pools.create(&PostParams::default(), &pool).await?;
    let nodes = PlayedNodes::new(client.clone(), "clusters-prod", "clusters/workers", 3);
    let upgrade = async {
        let mut last = String::new();
        for release in ["4.15.9", "4.16.2"] {
            println!("NodePool workers gets release {release}");
            nodes.set_release(release, 0).await?;
            let image = format!("quay.io/openshift-release-dev/ocp-release:{release}-x86_64");
            let patch = Patch::Merge(json!({ "spec": { "release": { "image": image } } }));
            pools.patch("workers", &PatchParams::default(), &patch).await?;
            show(&pools, release, &mut last).await?;
        }
        Result::Ok(())
    };
    tokio::select! {
        () = controller([client.clone(), client], "clusters", "prod")?.run() => Ok(()),
        ended = nodes.run() => Ok(ended?),
        done = upgrade => done,
    }
}
