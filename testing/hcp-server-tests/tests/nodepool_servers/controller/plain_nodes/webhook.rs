//! An admission webhook that denies evictions, as that of an operator does.

use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use k8s_openapi::ByteString;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::*;

pub(super) const HANGS: &str = "webhook-hangs";
pub(super) const DENIAL: &str = "the operator will move this pod";

/// Denies the evictions in each namespace `denied-CODE-…` with that status code, until it is dropped.
pub(super) async fn start(env: &KubeEnv) -> Result<JoinSet<()>> {
    let files = env.pki().server_cert("webhook", "webhook")?;
    let tls = ServerConfig::builder().with_no_client_auth().with_single_cert(
        vec![CertificateDer::from_pem_file(files.cert)?],
        PrivateKeyDer::from_pem_file(files.key)?,
    )?;
    let tls = TlsAcceptor::from(Arc::new(tls));
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("https://{}", listener.local_addr()?);
    let mut running = JoinSet::new();
    running.spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((stream, _)) = listener.accept().await {
            let Ok(stream) = tls.accept(stream).await else { continue };
            let stream = TokioIo::new(stream);
            connections.spawn(http1::Builder::new().serve_connection(stream, service_fn(review)));
        }
    });
    register(env, &url, json!({})).await?;
    Ok(running)
}

/// Never answers for an eviction in a namespace with the label [`HANGS`], until it is dropped.
pub(super) async fn hang_in_labelled_namespaces(env: &KubeEnv) -> Result<TcpListener> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("https://{}", listener.local_addr()?);
    register(env, &url, json!({ "matchLabels": { HANGS: "yes" } })).await?;
    Ok(listener)
}

async fn register(env: &KubeEnv, url: &str, namespaces: Value) -> Result {
    let configuration = json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": { "name": "evictions" },
        "webhooks": [{
            "name": "evictions.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"],
            "clientConfig": { "url": url, "caBundle": ByteString(std::fs::read(env.pki().ca())?) },
            "namespaceSelector": namespaces,
            "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods/eviction"] }],
        }],
    });
    create(&env.client(), &configuration).await
}

/// Waits until the API server calls the webhook.
pub(super) async fn wait_for_denials(client: &Client, namespace: &str) -> Result {
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    let eviction =
        json!({ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": "none" } });
    let denied = eventually("the webhook", Duration::from_secs(120), async || {
        let answer =
            pods.create_subresource("eviction", "none", &PostParams::default(), &eviction).await;
        answer.map(|_: Value| ()).err()?.to_string().contains(DENIAL).then_some(())
    });
    Ok(denied.await?)
}

async fn review(request: Request<Incoming>) -> hyper::Result<Response<String>> {
    let body = request.collect().await?.to_bytes();
    let mut review: Value = serde_json::from_slice(&body).expect("a review");
    let request = review["request"].take();
    let code = request["namespace"].as_str().and_then(|name| name.strip_prefix("denied-"));
    let code = code.and_then(|rest| rest[..3].parse::<u16>().ok());
    let status = code.map(|code| json!({ "code": code, "message": DENIAL }));
    review["response"] =
        json!({ "uid": request["uid"], "allowed": code.is_none(), "status": status });
    Ok(Response::new(review.to_string()))
}
