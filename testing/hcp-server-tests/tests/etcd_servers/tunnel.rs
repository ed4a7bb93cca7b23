//! Reaches real members through the port-forward of a real API server, and through Kubernetes' own code in the kubelet.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use hcp_etcd::backup::{BackupStore, Moment, Recorder};
use hcp_etcd::health::ProbeErrorKind as Kind;
use hcp_etcd::kube::{Access, HostedEtcd};
use hcp_etcd::recovery::{Depth, RecoveryPolicy, plan};
use hcp_etcd::{
    Client, ClusterState, DiagnosisPolicy, History, Topology, TopologyMember, diagnose,
};
use hcp_testkit::{Harm, KubeEnv, KubeFault, eventually, faulty_client};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

const NAMESPACE: &str = "clusters-prod";
const TIMEOUT: Duration = Duration::from_secs(90);
/// The variable that tells the test to act as a user's program.
const AS_PROGRAM: &str = "HCP_TEST_AS_PROGRAM";

#[tokio::test(flavor = "multi_thread")]
async fn hidden_members_are_reached() {
    if std::env::var_os(AS_PROGRAM).is_some() {
        let etcd = HostedEtcd::of_namespace(&kube::Client::try_default().await.unwrap(), NAMESPACE)
            .await
            .unwrap();
        return expect(&etcd.client().unwrap(), &[None; 3]).await;
    }
    let env = KubeEnv::builder().with_controller_manager().start().await.unwrap();
    let pods = hcp_testkit::HostedEtcd::start(&env, "prod", 3).await.unwrap();
    let etcd = HostedEtcd::of_namespace(&env.client(), NAMESPACE).await.unwrap();
    let only = |access| etcd.clone().with_access(access).client().unwrap();
    expect(&only(Access::PortForward), &[Some(Kind::Tunnel); 3]).await;
    let kubelet = pods.hide_pods().await.unwrap();
    expect(&only(Access::Direct), &[Some(Kind::ConnectionRefused); 3]).await;
    expect(&only(Access::PortForward), &[None; 3]).await;

    for (url, expected) in [
        ("https://etcd-0.other.svc:2379", Kind::ServerNameMismatch),
        ("https://etcd-0.etcd-discovery.clusters-prod.svc:1", Kind::ConnectionRefused),
    ] {
        let topology =
            Topology::new([TopologyMember::parse("etcd-0", url, "https://peer:2380").unwrap()]);
        expect(&etcd.client_of(topology.unwrap()).unwrap(), &[Some(expected)]).await;
    }
    let client = etcd.client().unwrap();
    pods.client("etcd-0").await.unwrap().put("large", vec![7; 1_000_000], None).await.unwrap();
    let store = BackupStore::directory(env.dir().join("backups")).unwrap();
    assert_eq!(store.take("clusters/prod", &client).await.unwrap().keys, 1);
    Box::pin(records_changes(&pods, &store, &client)).await;
    Box::pin(names_a_missing_permission(&env, &store)).await;
    honours_proxy_variables(&env).await;
    Box::pin(leaves_a_member_behind_a_broken_tunnel_alone(&env)).await;

    // The first probe meets open tunnels, and the second one tries new ones.
    kubelet.freeze().unwrap();
    for _ in 0..2 {
        assert_eq!(errors(&client).await, [Some(Kind::Tunnel); 3]);
    }
    drop(kubelet);
    assert_eq!(errors(&client).await, [Some(Kind::Tunnel); 3]);
    let seen = client.observe(Depth::Status).await;
    let diagnosis = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
    assert_eq!(diagnosis.cluster, ClusterState::Unknown);
    let advice = plan(&diagnosis, None, &RecoveryPolicy::default(), seen.at).to_string();
    let no_backup = store.take("clusters/prod", &client).await.unwrap_err().to_string();
    for text in [diagnosis.to_string(), advice, no_backup] {
        assert!(text.contains("pods/portforward") && !text.contains("quorum"), "{text}");
    }
    let _kubelet = pods.hide_pods().await.unwrap();
    expect(&client, &[None; 3]).await;
}

async fn errors(client: &Client) -> Vec<Option<Kind>> {
    let members = client.observe(Depth::Status).await.members;
    members.into_iter().map(|member| Some(member.status.err()?.kind)).collect()
}

async fn expect(client: &Client, expected: &[Option<Kind>]) {
    let mut seen = Vec::new();
    let waited = eventually("the probe", TIMEOUT, async || {
        seen = errors(client).await;
        (seen == expected).then_some(())
    });
    assert!(waited.await.is_ok(), "{seen:?}, not {expected:?}");
}

async fn names_a_missing_permission(env: &KubeEnv, store: &BackupStore) {
    for line in [
        "create clusterrole reader --verb=get --resource=pods,statefulsets,secrets,configmaps",
        "create clusterrolebinding reader --clusterrole=reader --user=reader",
    ] {
        assert!(env.kubectl().args(line.split(' ')).output().unwrap().status.success());
    }
    let reader = env.client_for("reader", &[]).unwrap();
    let find = async || HostedEtcd::of_namespace(&reader, NAMESPACE).await.ok();
    let client = eventually("the role", TIMEOUT, find).await.unwrap().client().unwrap();
    let error = store.take("clusters/prod", &client).await.unwrap_err();
    assert!(error.is_forbidden() && !error.is_retryable(), "{error}");
}

async fn leaves_a_member_behind_a_broken_tunnel_alone(env: &KubeEnv) {
    let (client, _) = faulty_client(&env.client(), |call| {
        assert!(call.write.is_none() || call.path.contains("/leases"), "{call:?}");
        call.path.contains("etcd-2/portforward").then_some(KubeFault::Before(Harm::Status(403)))
    });
    let mut policy = RecoveryPolicy::default();
    (policy.hung_after, policy.replace_after) = (Duration::from_secs(1), Duration::from_secs(1));
    let etcd = HostedEtcd::of_namespace(&client, NAMESPACE).await.unwrap();
    let mut executor = etcd
        .executor(env.dir())
        .unwrap()
        .with_policy(policy)
        .with_deadline(Duration::from_secs(30));
    let outcome = executor.run(&CancellationToken::new(), |_| {}).await.unwrap();
    assert!(outcome.to_string().contains("the port-forward does not work"), "{outcome}");
}

async fn honours_proxy_variables(env: &KubeEnv) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let connections = AtomicUsize::new(0);
    let programs = async {
        run_as_program(env.kubeconfig(), &url, "127.0.0.1").await;
        assert_eq!(connections.load(Ordering::SeqCst), 0);
        run_as_program(env.kubeconfig(), &url, "example.com").await;
        assert!(connections.load(Ordering::SeqCst) >= 3);
    };
    tokio::select! {
        () = proxy(listener, env.uri().port_u16().unwrap(), &connections) => unreachable!("a proxy never ends"),
        () = programs => {}
    }
}

async fn run_as_program(kubeconfig: &Path, proxy: &str, no_proxy: &str) {
    let mut program = Command::new(std::env::current_exe().unwrap());
    program.args(["--exact", "tunnel::hidden_members_are_reached"]);
    program.env_clear().env("KUBECONFIG", kubeconfig);
    let output = program
        .envs([(AS_PROGRAM, "1"), ("HTTPS_PROXY", proxy), ("NO_PROXY", no_proxy)])
        .output()
        .await
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
}

/// Answers each `CONNECT` with a connection to the API server.
async fn proxy(listener: TcpListener, port: u16, connections: &AtomicUsize) {
    let mut tasks = JoinSet::new();
    loop {
        let mut client = BufReader::new(listener.accept().await.unwrap().0);
        connections.fetch_add(1, Ordering::SeqCst);
        tasks.spawn(async move {
            while client.read_line(&mut String::new()).await? > 2 {}
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
            copy_bidirectional(&mut client, &mut TcpStream::connect(("127.0.0.1", port)).await?)
                .await
        });
    }
}

async fn records_changes(pods: &hcp_testkit::HostedEtcd, store: &BackupStore, client: &Client) {
    let recorder = Recorder::new(store.clone(), "clusters/prod", client.clone());
    let mut state = recorder.subscribe();
    let writing = async {
        state.wait_for(|state| state.proved.is_some()).await.unwrap();
        let written = pods.client("etcd-0").await.unwrap().put("later", "", None).await.unwrap();
        let revision = written.header().unwrap().revision().unsigned_abs();
        state.wait_for(|state| state.revision >= revision).await.unwrap();
    };
    tokio::select! {
        () = recorder.run(CancellationToken::new()) => unreachable!("nobody has stopped it"),
        written = tokio::time::timeout(TIMEOUT, writing) => written.unwrap(),
    }
    assert_eq!(store.fold("clusters/prod", Moment::Latest).await.unwrap().keys, 2);
}
