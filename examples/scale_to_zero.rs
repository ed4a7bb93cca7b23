//! Scales the node pools of a namespace to zero nodes, and restores their sizes.
//!
//! ```sh
//! cargo run -p hcp-examples --example scale_to_zero -- KUBECONFIG NAMESPACE zero
//! cargo run -p hcp-examples --example scale_to_zero -- KUBECONFIG NAMESPACE restore
//! cargo run -p hcp-examples --example scale_to_zero # with a kube-apiserver of its own
//! ```
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;

use hcp_core::api::{NodePool, crds};
use hcp_nodepool::scale;
use hcp_testkit::KubeEnv;
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use kube::config::{Config, KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

#[tokio::main]
async fn main() -> Result {
    let arguments = usage::arguments(include_str!("scale_to_zero.rs"), |words| {
        matches!(words, [] | [_, _, "zero" | "restore"])
    });
    let words: Vec<_> = arguments.iter().map(String::as_str).collect();
    match words.as_slice() {
        [] => alone().await,
        [kubeconfig, namespace, action @ ("zero" | "restore")] => {
            let kubeconfig = Kubeconfig::read_from(kubeconfig)?;
            let options = KubeConfigOptions::default();
            let config = Config::from_custom_kubeconfig(kubeconfig, &options).await?;
            scale_all(&Api::namespaced(Client::try_from(config)?, namespace), action).await
        }
        _ => Err("give a kubeconfig, a namespace, and zero or restore; or nothing".into()),
    }
}

/// Scales every pool. If a pool changes in between, the API server refuses the patch. Run the example again then.
async fn scale_all(pools: &Api<NodePool>, action: &str) -> Result {
    for pool in pools.list(&ListParams::default()).await? {
        let patch = if action == "zero" { scale::to_zero(&pool) } else { scale::restore(&pool)? };
        let (name, before) = (pool.name_any(), size(&pool));
        let mut after = before.clone();
        if let Some(patch) = patch {
            let patch = Patch::Merge(patch.merge_patch());
            after = size(&pools.patch(&name, &PatchParams::default(), &patch).await?);
        }
        if after == before {
            println!("NodePool {name} keeps its size of {before}");
        } else {
            println!("NodePool {name} is scaled from {before} to {after}");
        }
    }
    Ok(())
}

/// The number of nodes that somebody wants, and not of those that exist.
fn size(pool: &NodePool) -> String {
    match (pool.annotations().get(scale::REPLICAS), &pool.spec.auto_scaling) {
        (Some(number), _) => format!("{number} nodes"),
        (None, Some(it)) => format!("{}-{} nodes (the autoscaler decides)", it.min, it.max),
        (None, None) => format!("{} nodes", pool.spec.replicas.unwrap_or_default()),
    }
}

/// Runs the example on its own server, with a pool of three nodes and a pool with autoscaling.
async fn alone() -> Result {
    eprintln!("This run uses sample data. See --help.");
    let env = KubeEnv::builder().start().await?;
    env.install_crds(&crds()).await?;
    let namespace = env.create_namespace("clusters").await?.name_any();
    let pools = Api::namespaced(env.client(), &namespace);
    for (name, numbers) in [
        ("workers", json!({ "replicas": 3 })),
        ("elastic", json!({ "autoScaling": { "min": 2, "max": 8 } })),
    ] {
        let mut pool = json!({
            "metadata": { "name": name },
            "spec": {
                "clusterName": "prod",
                "release": { "image": "quay.io/openshift-release-dev/ocp-release:4.16.2-x86_64" },
                "platform": { "type": "None" },
                "management": { "upgradeType": "Replace" },
            },
        });
        json_patch::merge(&mut pool["spec"], &numbers);
        pools.create(&PostParams::default(), &serde_json::from_value(pool)?).await?;
    }
    scale_all(&pools, "zero").await?;
    scale_all(&pools, "restore").await
}
