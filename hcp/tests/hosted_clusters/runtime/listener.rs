//! The address for metrics and probes.

use hcp::runtime::{Config, Runtime};
use hcp_testkit::{KubeEnv, eventually};
use tokio::net::{TcpListener, TcpStream};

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
