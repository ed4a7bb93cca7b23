//! The Deployment of the real external DNS, and its provider `webhook`.

use bytes::Bytes;
use http::{Method, Response, StatusCode};
use http_body_util::Full;
use serde_json::{Value, json};
use tower::BoxError;

use super::instances::SharedWorld;

const MEDIA_TYPE: &str = "application/external.dns.webhook+json;version=1";

/// Answers a request of the provider.
pub(super) fn answer(
    world: &SharedWorld,
    method: &Method,
    path: &str,
    body: Bytes,
) -> Result<Response<Full<Bytes>>, BoxError> {
    let network = &mut world.lock().network;
    let zone = network.zone.as_mut().ok_or("no zone")?;
    let (status, body) = match path {
        "/adjustendpoints" => (StatusCode::OK, body),
        "/records" if *method == Method::GET => {
            zone.reads += 1;
            let records = zone.records.iter().map(|([name, kind], targets)| {
                json!({ "dnsName": name, "recordType": kind, "targets": targets })
            });
            (StatusCode::OK, Bytes::from(records.collect::<Value>().to_string()))
        }
        "/records" => {
            let fits = zone.change(&serde_json::from_slice::<Value>(&body)?);
            // External DNS would exit after a client error.
            let status =
                if fits { StatusCode::NO_CONTENT } else { StatusCode::INTERNAL_SERVER_ERROR };
            network.named = zone.side();
            eprintln!("a change of the zone got {status}; the API points at {:?}", network.named);
            (status, Bytes::new())
        }
        _ => (StatusCode::OK, Bytes::from(r#"{"include": ["lab.test"]}"#)),
    };
    Ok(Response::builder()
        .status(status)
        .header("Content-Type", MEDIA_TYPE)
        .body(Full::new(body))?)
}

/// Returns what `hypershift install` creates, for the management cluster with this number.
pub(super) fn deployment(number: u8) -> Value {
    let name = "external-dns";
    let owner = format!("--txt-owner-id=side-{}", number + 1);
    let arguments = [
        "--source=service",
        "--source=openshift-route",
        "--domain-filter=lab.test",
        "--provider=webhook",
        "--webhook-provider-url=https://127.0.0.1/dns",
        "--registry=txt",
        "--txt-suffix=-external-dns",
        owner.as_str(),
        "--label-filter=hypershift.openshift.io/route-visibility!=private",
        "--interval=1m",
        "--txt-cache-interval=1h",
    ];
    let container = json!({
        "name": name, "image": "registry.lab.test/external-dns:latest",
        "command": ["/external-dns"], "args": arguments,
    });
    json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": { "name": name, "namespace": "hypershift" },
        "spec": {
            "selector": { "matchLabels": { "name": name } },
            "template": {
                "metadata": { "labels": { "name": name, "app": name } },
                "spec": { "containers": [container] },
            },
        },
    })
}
