//! Rolls out a pool of a cluster that can be reached only at its internal Service.

use futures_util::future::BoxFuture;
use hcp::runtime::Runtime;
use hcp_core::api::crds;
use hcp_core::jiff::Timestamp;
use hcp_testkit::played::{PlayedOperator, Specs};
use hcp_testkit::{KubeEnv, PlayedNodes};
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, PostParams};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::deploy::{deployed, kubectl};
use super::http::Served;

/// Plays the network of the management cluster: a proxy that knows only the name of the Service.
async fn play_service(listener: TcpListener, server: String) {
    let mut connections = JoinSet::new();
    loop {
        let (mut client, mut head) = (listener.accept().await.unwrap().0, String::new());
        while !head.ends_with("\r\n\r\n") {
            let Ok(byte) = client.read_u8().await else { break };
            head.push(byte.into());
        }
        if head.starts_with("CONNECT kube-apiserver.clusters-prod.svc:6443 ") {
            let mut server = TcpStream::connect(&server).await.unwrap();
            connections.spawn(async move {
                client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
                copy_bidirectional(&mut client, &mut server).await
            });
        }
    }
}

/// Lets the API server also play that of `clusters/prod`, while the returned future runs.
pub(super) async fn offer_as_hosted(env: &KubeEnv) -> BoxFuture<'static, ()> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut kubeconfig: Value =
        kubectl(env, "config view --raw --flatten -o json").parse().unwrap();
    let cluster = &mut kubeconfig["clusters"][0]["cluster"];
    cluster["server"] = "https://kube-apiserver:6443".into();
    cluster["tls-server-name"] = env.uri().host().into();
    cluster["proxy-url"] = format!("http://{}", listener.local_addr().unwrap()).into();
    let secret = json!({ "metadata": { "name": "service-network-admin-kubeconfig" }, "stringData": { "kubeconfig": kubeconfig.to_string() } });
    let secrets = Api::<Secret>::namespaced(env.client(), "clusters-prod");
    secrets.create(&PostParams::default(), &serde_json::from_value(secret).unwrap()).await.unwrap();
    Box::pin(play_service(listener, env.uri().authority().unwrap().to_string()))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_private_cluster_is_rolled_out_under_the_role_for_pools() {
    let env = KubeEnv::builder().start().await.unwrap();
    env.install_crds(&[crds(), PlayedNodes::definitions().unwrap()].concat()).await.unwrap();
    for name in ["clusters", "clusters-prod"] {
        env.create_namespace(name).await.unwrap();
    }
    let service = offer_as_hosted(&env).await;
    let operator = PlayedOperator::new(env.client(), "clusters", "prod", Timestamp::UNIX_EPOCH);
    operator
        .create(
            "HostedCluster",
            json!({ "metadata": { "name": "prod" }, "spec": Specs::full().hosted_cluster }),
        )
        .await
        .unwrap();
    kubectl(&env, "-n clusters create -f ../examples/data/workers.yaml");
    let nodes = PlayedNodes::new(env.client(), "clusters-prod", "clusters/workers", 0);
    nodes.set_release("4.15.9", 0).await.unwrap();

    let served =
        Served::start(Runtime::new(deployed(&env, &["pools", "limits"]).await).with_node_pools())
            .await;
    let test = async {
        for (count, reason) in [(2, "MachinesCreated"), (1, "MachineDeleted")] {
            kubectl(
                &env,
                &format!(
                    "-n clusters annotate --overwrite nodepool workers {}={count}",
                    hcp::nodepool::scale::REPLICAS
                ),
            );
            let done = served.until(|prod| {
                prod.node_pools.iter().any(|pool| {
                    (pool.wanted, pool.ready, pool.updated) == (count, count, Some(count))
                }) && prod.actions.iter().any(|action| action.reason == reason)
            });
            done.await;
        }
        let actions = served.until(|_| true).await.clusters.remove(0).actions;
        for reason in ["NodeDrainStarted", "NodeDrainEnded"] {
            let alike = actions.iter().filter(|action| action.reason == reason);
            assert_eq!(alike.count(), 1, "{actions:?}");
        }
    };
    tokio::select! {
        () = service => unreachable!(),
        ended = nodes.run() => unreachable!("{ended:?}"),
        () = Box::pin(test) => {}
    }
}
