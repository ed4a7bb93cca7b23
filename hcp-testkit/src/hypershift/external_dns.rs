//! The Deployment of the real external DNS, and the zone behind its provider `webhook`.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use bytes::Bytes;
use http::{Method, Response, StatusCode};
use http_body_util::Full;
use serde_json::{Value, json};
use tower::BoxError;

use super::instances::SharedWorld;
use super::objects::Tenant;

const MEDIA_TYPE: &str = "application/external.dns.webhook+json;version=1";

#[derive(Debug, Default)]
pub(super) struct Zone {
    /// The targets of each name and type.
    records: BTreeMap<[String; 2], Value>,
    /// The number of requests that have listed the records.
    pub(super) reads: usize,
}

impl Zone {
    /// Applies all changes, or none if one of them does not fit the present records.
    fn change(&mut self, changes: &Value) -> bool {
        let listed = |list: &str| changes[list].as_array().into_iter().flatten();
        let key = |record: &Value| {
            ["dnsName", "recordType"]
                .map(|field| record[field].as_str().unwrap_or_default().to_owned())
        };
        let mut records = self.records.clone();
        for old in listed("delete").chain(listed("updateOld")) {
            if records.remove(&key(old)).as_ref() != Some(&old["targets"]) {
                return false;
            }
        }
        for new in listed("create").chain(listed("updateNew")) {
            if records.insert(key(new), new["targets"].clone()).is_some() {
                return false;
            }
        }
        self.records = records;
        true
    }

    /// Returns the side at whose router the name of the API points.
    fn side(&self) -> Option<Ipv4Addr> {
        let targets = self.records.get(&["apiserver-prod.lab.test", "CNAME"].map(str::to_owned))?;
        let mut sides = (0..2).map(|number| Tenant::PROD.api_address(number));
        sides.find(|side| targets[0] == router_name(*side))
    }
}

/// Returns the host name of the load balancer of a side's router.
pub(super) fn router_name(side: Ipv4Addr) -> String {
    format!("router-{}.lab.test", side.octets()[3])
}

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
