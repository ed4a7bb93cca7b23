//! A real API server whose own certificate is given as the CA.

use std::process::Command;

use hcp_testkit::{KubeEnv, SelfSigned};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::{ends, hcpctl};

/// Makes one request, whose answer is [`NOT_FOUND`].
const ASK: &str = "etcd status --statefulset default/kv --tls-secret kv";
const NOT_FOUND: &str = "\"kv\" not found";

/// Leads one connection to the server, and returns the head of its request.
async fn proxy(listener: TcpListener, port: u16) -> String {
    let mut client = BufReader::new(listener.accept().await.unwrap().0);
    let mut head = String::new();
    while client.read_line(&mut head).await.unwrap() > 2 {}
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
    let mut server = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    // The program may reset the connection when it exits.
    let _ = copy_bidirectional(&mut client, &mut server).await;
    head
}

#[tokio::test(flavor = "multi_thread")]
async fn a_self_signed_api_server_is_accepted_exactly_if_kubectl_accepts_it() {
    let dir = tempfile::tempdir().unwrap();
    let cases = SelfSigned::all(dir.path()).unwrap();
    let builder = cases.iter().fold(KubeEnv::builder(), |builder, case| {
        let (cert, key) = (case.server.cert.display(), case.server.key.display());
        let alias = if case.name == cases[0].name { ",localhost" } else { "" };
        builder.apiserver_arg(format!("--tls-sni-cert-key={cert},{key}:{}{alias}", case.name))
    });
    let env = builder.start().await.unwrap();
    let file = dir.path().join("kubeconfig");
    let ask = |case: &SelfSigned, proxy: &str| {
        let mut config: Value = std::fs::read_to_string(env.kubeconfig()).unwrap().parse().unwrap();
        let cluster = &mut config["clusters"][0]["cluster"];
        cluster["certificate-authority"] = case.ca.to_str().into();
        cluster["tls-server-name"] = case.name.into();
        cluster["proxy-url"] = proxy.into();
        std::fs::write(&file, config.to_string()).unwrap();
        ends(hcpctl(ASK).env("KUBECONFIG", &file), 3).1
    };
    for case in &cases {
        let ours = ask(case, "");
        let expected = if case.is_good { NOT_FOUND } else { "invalid peer certificate" };
        assert!(ours.contains(expected), "{}: {ours}", case.name);

        let mut kubectl = Command::new(env.kubectl().get_program());
        kubectl.env_clear().env("HOME", dir.path()).env("KUBECONFIG", &file);
        let theirs = ends(kubectl.args(["get", "--raw=/version"]), (!case.is_good).into()).1;
        assert_eq!(theirs.contains("x509:"), !case.is_good, "{}: {theirs}", case.name);
    }

    // The clients of Prometheus and of S3 get as far as this server's refusal.
    let server = format!("https://localhost:{}", env.uri().port_u16().unwrap());
    for (ca, expected) in [(&cases[0].ca, " 403"), (&cases[1].ca, "invalid peer certificate")] {
        let store = format!("backup list a/b --store s3://bucket --region a --endpoint {server}");
        let rules = format!(
            "metrics derive --payload etcd=benches/data/etcd.prom.gz --prometheus {server} --prometheus-ca-file {}",
            ca.display()
        );
        for line in [store, rules] {
            let keys = [("AWS_ACCESS_KEY_ID", "a"), ("AWS_SECRET_ACCESS_KEY", "b")];
            let error = ends(hcpctl(&line).envs(keys).env("AWS_CA_BUNDLE", ca), 3).1;
            assert!(error.contains(expected), "{line}: {error}");
        }
    }

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://a:b@{}", listener.local_addr().unwrap());
    let mut proxies = JoinSet::new();
    proxies.spawn(proxy(listener, env.uri().port_u16().unwrap()));
    assert!(ask(&cases[0], &url).contains(NOT_FOUND));
    let head = tokio::time::timeout(std::time::Duration::from_secs(60), proxies.join_all()).await;
    assert!(head.unwrap()[0].contains("Basic YTpi"));
}
