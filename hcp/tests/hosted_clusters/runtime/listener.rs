//! The address for metrics and probes.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use hcp::runtime::{Config, Runtime};
use hcp_testkit::{KubeEnv, eventually};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;

use super::http::{PATIENCE, Served, get};

/// Starts a runtime with these further keys of `metrics`. Also returns the port of the metrics.
async fn start(env: &KubeEnv, keys: &str) -> (Served, u16) {
    let address = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    let config = Config::from_yaml(&format!("metrics: {{listen: '{address}', {keys}}}")).unwrap();
    let served = Served::start(Runtime::from_config(env.client(), &config).unwrap()).await;
    let connect = async || TcpStream::connect(address).await.ok();
    eventually("the listener", PATIENCE, connect).await.unwrap();
    (served, address.port())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_address_for_metrics_has_no_page() {
    let env = KubeEnv::builder().start().await.unwrap();
    env.install_crds(&hcp_core::api::crds()).await.unwrap();
    let (served, port) = start(&env, "").await;
    let is_ready = async || get(port, "/readyz").await.starts_with("HTTP/1.1 200").then_some(());
    eventually("readiness", PATIENCE, is_ready).await.unwrap();
    for port in [port, served.port] {
        assert!(get(port, "/livez").await.starts_with("HTTP/1.1 200"));
        let metrics = get(port, "/metrics").await;
        assert!(
            metrics.contains(r#"hcp_api_requests_total{method="GET",code="200"}"#),
            "{metrics}"
        );
        assert!(metrics.contains("hcp_api_request_limit 100\n"), "{metrics}");
    }
    for path in ["/", "/status.json", "/clusters/clusters/prod", "/metrics/../status.json"] {
        let answer = get(port, path).await;
        assert!(answer.ends_with("try /metrics, /livez or /readyz\n"), "{path}: {answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_runtime_is_not_ready_while_its_store_is_gone() {
    let env = KubeEnv::builder().start().await.unwrap();
    env.install_crds(&hcp_core::api::crds()).await.unwrap();
    let (store, volume) = (env.dir().join("store"), env.dir().join("volume"));
    let config = Config::from_yaml(&format!("store: {{url: '{}'}}", store.display())).unwrap();
    let served = Served::start(Runtime::from_config(env.client(), &config).unwrap()).await;
    let is_ready = async || get(served.port, "/readyz").await.contains("200 OK").then_some(());
    eventually("readiness", PATIENCE, is_ready).await.unwrap();
    fs::rename(&store, &volume).unwrap();
    assert!(is_ready().await.is_none() && !store.exists());
    fs::rename(&volume, &store).unwrap();
    assert!(is_ready().await.is_some());
}

/// Returns the status code, or `None` if this CA has not signed the certificate.
async fn code_over_tls(port: u16, ca: &Path, path: &str, token: &str) -> Option<u16> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(ca).unwrap()).unwrap();
    let config = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();
    let connector = TlsConnector::from(Arc::new(config));
    let stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let mut stream = connector.connect("127.0.0.1".try_into().unwrap(), stream).await.ok()?;
    let request = format!("GET {path} HTTP/1.0\r\nauthorization: Bearer {token}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    Some(answer.split(' ').nth(1).unwrap().parse().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
#[expect(clippy::disallowed_methods, reason = "the test is the host")]
async fn the_metrics_need_the_present_token_and_the_probes_need_none() {
    let _ = rustls::crypto::ring::default_provider().install_default();
    let env = KubeEnv::builder().start().await.unwrap();
    let serving = env.pki().server_cert("metrics", "metrics").unwrap();
    let file = env.dir().join("metrics-token");
    let [old, new] = ["a", "b"].map(|letter| letter.repeat(32));
    fs::write(&file, format!("{old}\n\n")).unwrap();
    let [token, certificate, key] = [&file, &serving.cert, &serving.key].map(|path| path.display());
    let keys = format!("token_file: {token}, certificate_file: {certificate}, key_file: {key}");
    let (_served, port) = start(&env, &keys).await;
    let ca = env.pki().ca();
    let scrape = async |token: &str| code_over_tls(port, ca, "/metrics", token).await;
    assert_eq!(code_over_tls(port, ca, "/livez", "").await, Some(200));
    for (token, code) in [(&*old, 200), (&new, 401), (&old[1..], 401), ("", 401)] {
        assert_eq!(scrape(token).await, Some(code), "{token}");
    }

    // An invalid file keeps the last good token.
    for text in [&*new, "short"] {
        fs::write(&file, text).unwrap();
        for (token, code) in [(&*new, 200), (&old, 401), ("short", 401)] {
            assert_eq!(scrape(token).await, Some(code), "{text} {token}");
        }
    }
    let other = env.pki().other_ca().unwrap();
    let renewed = other.server_cert("renewed", "metrics").unwrap();
    fs::copy(renewed.cert, &serving.cert).unwrap();
    assert_eq!(scrape(&new).await, Some(200));
    fs::copy(renewed.key, &serving.key).unwrap();
    assert_eq!(code_over_tls(port, other.ca(), "/metrics", &new).await, Some(200));
}
