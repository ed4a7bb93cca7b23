//! A cluster gets its backups, whatever its neighbours create.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use hcp::etcd::backup::{BackupStore, Identities, Schedule};
use hcp::runtime::Runtime;
use hcp_testkit::{KubeEnv, eventually, faulty_client};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::version::Info;
use kube::api::{Api, PostParams};
use serde_json::{Value, from_value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::deploy::kubectl;
use super::http::{PATIENCE, Served, get};
use crate::two_sides::World;

/// With an annotation of this size, these nodes have 2 GB.
const NODES: usize = 8_000;
const NODE_BYTES: usize = 250_000;

/// Gives a `HostedCluster` a time that the API server accepts, and `kube` does not.
pub(super) fn give_odd_time(env: &KubeEnv, name: &str) {
    let time = "9999-12-31T00:00:00Z";
    // The server ignores a patch that changes only times.
    let patch = json!([{ "op": "replace", "path": "/metadata/managedFields/0/time", "value": time }, { "op": "add", "path": "/metadata/labels", "value": { "odd": "time" } }]);
    let patched = format!(
        "-n clusters patch hostedcluster {name} --type=json -p {patch} -o json --show-managed-fields"
    );
    assert!(kubectl(env, &patched).contains(time));
}

/// Plays the API server of a tenant who has created huge Nodes. Counts the bytes that were read.
async fn play_tenant(listener: TcpListener, sent: Arc<AtomicUsize>) {
    let mut connections = JoinSet::new();
    loop {
        connections.spawn(answer(listener.accept().await.unwrap().0, Arc::clone(&sent)));
    }
}

async fn answer(client: TcpStream, sent: Arc<AtomicUsize>) -> std::io::Result<()> {
    let (mut client, mut head) = (BufReader::new(client), String::new());
    while client.read_line(&mut head).await? > 2 {}
    client.write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n").await?;
    if head.contains("watch=true") {
        std::future::pending::<()>().await;
    }
    if head.starts_with("GET /version") {
        return client.write_all(json!(Info::default()).to_string().as_bytes()).await;
    }
    let number =
        |key: &str| head.split(['&', ' ']).find_map(|it| it.strip_prefix(key)?.parse().ok());
    let start = number("continue=").unwrap_or(0);
    let end = NODES.min(start + number("limit=").unwrap_or(NODES));
    let metadata =
        json!({ "resourceVersion": "1", "continue": (end < NODES).then(|| end.to_string()) });
    client.write_all(format!(r#"{{"metadata":{metadata},"items":["#).as_bytes()).await?;
    let filling = "x".repeat(NODE_BYTES);
    for index in start..end {
        let comma = if index == start { "" } else { "," };
        let node = format!(
            r#"{comma}{{"metadata":{{"name":"n{index}","annotations":{{"a":"{filling}"}}}}}}"#
        );
        client.write_all(node.as_bytes()).await?;
        sent.fetch_add(node.len(), Ordering::SeqCst);
    }
    client.write_all(b"]}").await
}

async fn create_secret(env: &KubeEnv, namespace: &str, name: &str, data: Value) {
    let secret = from_value(json!({ "metadata": { "name": name }, "stringData": data })).unwrap();
    let secrets = Api::<Secret>::namespaced(env.client(), namespace);
    secrets.create(&PostParams::default(), &secret).await.unwrap();
}

/// Creates `clusters/neighbour`, with a pool that the runtime rolls out.
async fn create_tenant(world: &World, listener: &TcpListener) {
    let (env, operator) = (&world.source.env, &world.source.operator);
    let mut kinds = hcp_testkit::PlayedNodes::definitions().unwrap();
    kinds.retain(|kind| kind.spec.names.kind == "AgentMachineTemplate");
    env.install_crds(&kinds).await.unwrap();
    env.create_namespace("clusters-neighbour").await.unwrap();
    let server = format!("http://{}", listener.local_addr().unwrap());
    let kubeconfig = json!({
        "clusters": [{ "name": "a", "cluster": { "server": server } }], "users": [{ "name": "a", "user": {} }],
        "contexts": [{ "name": "a", "context": { "cluster": "a", "user": "a" } }], "current-context": "a",
    });
    create_secret(env, "clusters", "admin", json!({ "kubeconfig": kubeconfig.to_string() })).await;
    let status = json!({ "status": { "kubeconfig": { "name": "admin" } } });
    kubectl(
        env,
        &format!(
            "-n clusters patch hostedcluster neighbour --subresource=status --type=merge -p {status}"
        ),
    );
    give_odd_time(env, "neighbour");
    let mut spec = operator.api("NodePool").get("workers").await.unwrap().data["spec"].take();
    (spec["clusterName"], spec["replicas"]) = ("neighbour".into(), 0.into());
    let metadata =
        json!({ "name": "theirs", "annotations": { hcp::nodepool::scale::REPLICAS: "1" } });
    operator.create("NodePool", json!({ "metadata": metadata, "spec": spec })).await.unwrap();
    let nodes =
        hcp_testkit::PlayedNodes::new(env.client(), "clusters-neighbour", "clusters/theirs", 0);
    nodes.set_release("4.15.9", 0).await.unwrap();
}

fn peak_mib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    peak.trim_end_matches("kB").trim().parse::<u64>().unwrap() / 1024
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn gigabytes_of_nodes_and_secrets_stop_no_backup() {
    let world = Box::pin(World::new()).await;
    let env = &world.source.env;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    create_tenant(&world, &listener).await;
    let large = async |index| {
        create_secret(
            env,
            "clusters",
            &format!("large-{index}"),
            json!({ "a": "x".repeat(1_000_000) }),
        )
        .await;
    };
    stream::iter(0..1_000).for_each_concurrent(2, large).await;

    let (client, _) = faulty_client(&env.client(), |call| {
        let accept = call.headers.get("accept").map_or("", |it| it.to_str().unwrap());
        let lists_data =
            call.path == "/api/v1/namespaces/clusters/secrets" && !accept.contains("Metadata");
        assert!(!lists_data && !call.path.contains("large-"), "{call:?}");
        None
    });
    let directory = tempfile::tempdir().unwrap();
    let key: Identities =
        include_str!("../../../../hcp-runbooks/tests/data/released/bundle/test-identity.txt")
            .parse()
            .unwrap();
    let store = BackupStore::directory(&directory).unwrap().with_recipients(key.recipients());
    let runtime = Runtime::new(client)
        .with_whole_backups(store.clone(), Schedule::every(Duration::from_secs(60)))
        .with_node_pools();
    let (served, sent) = (Served::start(runtime).await, Arc::new(AtomicUsize::new(0)));
    let test = async {
        let mut status = String::new();
        let is_named = eventually("the limit", PATIENCE, async || {
            status = get(served.port, "/clusters/clusters/neighbour/status.json").await;
            status.contains("exceed the limit of 64 MiB; the largest one so far is n").then_some(())
        });
        assert!(is_named.await.is_ok(), "{status}");
        let has_three = async || {
            let backups = store.list("clusters/prod").await.unwrap();
            (backups.len() >= 3 && sent.load(Ordering::SeqCst) > NODES * NODE_BYTES)
                .then_some(backups)
        };
        eventually("three backups", 2 * PATIENCE, has_three).await.unwrap()
    };
    let backups = tokio::select! {
        () = play_tenant(listener, Arc::clone(&sent)) => unreachable!(),
        backups = Box::pin(test) => backups,
    };
    let minutes: Vec<_> = backups.iter().map(|backup| backup.time.as_second() / 60).collect();
    println!(
        "peak: {} MiB; backups: {:?}",
        peak_mib(),
        backups.iter().map(|it| it.time).collect::<Vec<_>>()
    );
    assert!(backups.iter().all(hcp::etcd::backup::Backup::has_attachment));
    assert!(
        minutes.windows(2).all(|pair| pair[0] - pair[1] <= 1),
        "a backup was missed: {minutes:?}"
    );
    assert!(peak_mib() < 1024);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn the_control_plane_of_a_neighbour_with_the_same_namespace_is_left_alone() {
    let world = Box::pin(World::new()).await;
    let (env, directory) = (&world.source.env, tempfile::tempdir().unwrap());
    let (client, store) = (env.client(), BackupStore::directory(&directory).unwrap());
    let (name, access) = ("clusters/prod".parse().unwrap(), hcp::etcd::kube::Access::Auto);
    hcp::back_up_etcd(&client, &name, &store, access).await.unwrap();
    let mut plane: Value =
        kubectl(env, "-n clusters-prod get hostedcontrolplane prod -o json").parse().unwrap();
    plane["metadata"] = json!({ "name": "other" });
    let planes = world.source.objects("hypershift.openshift.io/v1beta1", "HostedControlPlane");
    let plane = planes.create(&PostParams::default(), &from_value(plane).unwrap()).await.unwrap();
    let owner = json!({ "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "HostedControlPlane", "name": "other", "uid": plane.metadata.uid });
    let patch = json!({ "metadata": { "ownerReferences": [owner] } });
    kubectl(env, &format!("-n clusters-prod patch statefulset etcd --type=merge -p {patch}"));

    let error = hcp::back_up_etcd(&client, &name, &store, access).await.unwrap_err();
    assert!(error.to_string().contains("belongs to the hosted cluster other"), "{error}");
    let stopped =
        Box::pin(hcp::restore(&client, "clusters/prod", &store).plan()).await.unwrap_err();
    assert!(stopped.has("namespace-of-neighbour"), "{stopped}");
}
