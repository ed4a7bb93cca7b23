//! Reads a hosted cluster as its users see it. Each request is a `GET`.

use std::pin::pin;
use std::time::Duration;

use futures_util::{AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _};
use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::{Api, ListParams, LogParams};
use kube::{Client, ResourceExt as _};
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::objects::{api, each, resource};
use crate::causes::causes;
use crate::incidents::ObjectName;
use crate::incidents::api::FailedApi;
use crate::incidents::certificates::Certificate;
use crate::incidents::leaders::{CONTROLLERS, StalledController};
use crate::incidents::nodes::HostedNodes;
use crate::incidents::traffic::Traffic;
use crate::readers::Error;
use crate::status::{Seen, UserView};

/// The time between two readings of the request counters.
const SAMPLE: Duration = Duration::from_secs(3);
/// The limits for the metrics and for one of their lines, in bytes.
const METRICS_BYTES: u64 = 256 << 20;
const LINE_BYTES: usize = 64 << 10;
/// The namespaces with a pod of the platform on each node. No log of an application is read.
const PLATFORM_PODS: [&str; 2] = ["kube-system", "openshift-dns"];
pub(crate) const INGRESS: &str = "openshift-ingress";

/// `step` is the time for one request.
pub(crate) async fn read(hosted: &Client, expected_nodes: usize, step: Duration) -> UserView {
    // Requests that overlap open more connections, which may lead to other replicas.
    let traffic = within(step + SAMPLE, traffic(hosted)).await;
    let (readiness, failed_apis, ingress, stalled, nodes) = tokio::join!(
        within(step, readiness(hosted)),
        within(step, failed_apis(hosted)),
        within(step, ingress(hosted)),
        within(step, stalled(hosted)),
        within(step, nodes(hosted, expected_nodes)),
    );
    let tunnel = match nodes.get() {
        Some(nodes) => within(step * 2, tunnel(hosted, nodes, step / 2)).await,
        None => nodes.map(|_| Ok(())),
    };
    UserView { readiness, traffic, failed_apis, tunnel, ingress, stalled, nodes, read_at: None }
}

async fn within<T>(
    limit: Duration,
    reading: impl Future<Output = Result<Seen<T>, Error>>,
) -> Seen<T> {
    match timeout(limit, Box::pin(reading)).await {
        Ok(read) => read.unwrap_or_else(|error| Seen::of_error(&*error)),
        Err(_) => Seen::Failed(format!("no answer within {limit:?}")),
    }
}

async fn readiness(hosted: &Client) -> Result<Seen<String>, Error> {
    let answer =
        hosted.send(http::Request::get("/readyz?verbose").body(Vec::new().into())?).await?;
    let code = answer.status();
    let body = answer.into_body().collect_bytes().await?;
    let text = String::from_utf8_lossy(&body);
    let failed: String =
        text.split_inclusive('\n').filter(|line| line.starts_with("[-]")).collect();
    if !code.is_success() && failed.is_empty() {
        return Err(format!("/readyz answers {code}").into());
    }
    Ok(Seen::Read(failed))
}

async fn traffic(hosted: &Client) -> Result<Seen<Traffic>, Error> {
    let first = counters(hosted).await?;
    if !first.has_errors() {
        return Ok(Seen::Read(first));
    }
    sleep(SAMPLE).await;
    let other = || {
        Seen::Absent(
            "the two samples of the API server's metrics came from different \
        replicas, and cannot be compared"
                .to_owned(),
        )
    };
    Ok(counters(hosted).await?.since(&first).map_or_else(other, Seen::Read))
}

async fn counters(hosted: &Client) -> Result<Traffic, Error> {
    let text = hosted.request_stream(http::Request::get("/metrics").body(Vec::new())?).await?;
    read_counters(text).await
}

async fn read_counters(text: impl AsyncBufRead) -> Result<Traffic, Error> {
    let mut text = pin!(text.take(METRICS_BYTES));
    let (mut found, mut pending) = (Traffic::default(), Vec::new());
    while let piece @ [_, ..] = text.fill_buf().await? {
        let length = piece.len();
        pending.extend_from_slice(piece);
        text.consume_unpin(length);
        let used = found.add_lines(&pending);
        // The counters that matter have short lines.
        pending.drain(..if pending.len() - used > LINE_BYTES { pending.len() } else { used });
    }
    if text.limit() == 0 {
        return Err("the metrics are too large".into());
    }
    if pending.is_empty() {
        Ok(found)
    } else {
        Err("the API server's metrics were cut off, so nothing was counted; try again".into())
    }
}

async fn failed_apis(hosted: &Client) -> Result<Seen<Vec<FailedApi>>, Error> {
    let (mut failed, kind) = (Vec::new(), resource("apiregistration.k8s.io/v1", "APIService"));
    // The server itself keeps one for each of its own groups.
    let remote = ListParams::default().labels("!kube-aggregator.kubernetes.io/automanaged");
    each(hosted, None, &kind, &remote, &mut |api| failed.extend(FailedApi::of(api))).await?;
    Ok(Seen::Read(failed))
}

async fn stalled(hosted: &Client) -> Result<Seen<Vec<StalledController>>, Error> {
    let leases = api(hosted, Some("kube-system"), &resource("coordination.k8s.io/v1", "Lease"));
    let mut found = Vec::new();
    for name in CONTROLLERS {
        found.extend(leases.get_opt(name).await?.map(|lease| serde_json::json!(lease)));
    }
    let stalled = found.iter().filter_map(|lease| StalledController::of(lease, SystemClock.now()));
    Ok(if found.is_empty() {
        Seen::Absent("they have no Lease".to_owned())
    } else {
        Seen::Read(stalled.collect())
    })
}

async fn nodes(hosted: &Client, expected: usize) -> Result<Seen<HostedNodes>, Error> {
    let (mut nodes, all) = (HostedNodes::expecting(expected), ListParams::default());
    each(hosted, None, &resource("v1", "Node"), &all, &mut |node| nodes.add(node)).await?;
    Ok(Seen::Read(nodes))
}

async fn ingress(hosted: &Client) -> Result<Seen<Certificate>, Error> {
    let kind = resource("operator.openshift.io/v1", "IngressController");
    let controller =
        match api(hosted, Some("openshift-ingress-operator"), &kind).get("default").await {
            Err(kube::Error::Api(status)) if status.code == 404 => Value::Null,
            found => found?.data,
        };
    // A tenant may write any name here, so it does not become a part of a path.
    let name = ingress_secret(&controller);
    let named = ListParams::default().fields(&format!("metadata.name={name}"));
    let secrets = Api::<Secret>::namespaced(hosted.clone(), INGRESS).list(&named).await?;
    Ok(match secrets.items.first() {
        Some(secret) => Seen::Read(ingress_certificate(secret, SystemClock.now())?),
        None => Seen::Absent(format!("there is no Secret {INGRESS}/{name}")),
    })
}

/// Returns the name of the Secret that an `IngressController` serves.
pub(crate) fn ingress_secret(controller: &Value) -> &str {
    let usual = if controller.is_null() { "default-ingress-cert" } else { "router-certs-default" };
    controller["spec"]["defaultCertificate"]["name"].as_str().unwrap_or(usual)
}

pub(crate) fn ingress_certificate(secret: &Secret, now: Timestamp) -> Result<Certificate, Error> {
    let place =
        ObjectName { is_inside: true, ..ObjectName::new("Secret", INGRESS, &secret.name_any()) };
    let text = secret.data.as_ref().and_then(|data| data.get("tls.crt"));
    Ok(Certificate::from_pem(&place, text.map_or(&[], |text| &text.0), now)?)
}

/// Tries up to two nodes, so that one which has just died does not count as a dead tunnel.
async fn tunnel(
    hosted: &Client,
    nodes: &HostedNodes,
    limit: Duration,
) -> Result<Seen<Result<(), String>>, Error> {
    let running = ListParams::default().fields("status.phase=Running").limit(10);
    let (mut tried, mut result) =
        (Vec::new(), Seen::Absent("no pod of the platform runs".to_owned()));
    for namespace in PLATFORM_PODS {
        let pods = Api::<Pod>::namespaced(hosted.clone(), namespace);
        for pod in pods.list(&running).await? {
            let (name, spec) = (pod.name_any(), pod.spec.unwrap_or_default());
            let node = spec.node_name.unwrap_or_default();
            if tried.len() == 2 || tried.contains(&node) || !nodes.may_answer(&node) {
                continue;
            }
            let container = spec.containers.into_iter().next().map(|first| first.name);
            let one_byte = LogParams {
                container,
                tail_lines: Some(1),
                limit_bytes: Some(1),
                ..<_>::default()
            };
            // Only the head of the answer is read, because the tenant's node writes the body.
            let error = match timeout(limit, pods.log_stream(&name, &one_byte)).await {
                Ok(Ok(_)) => return Ok(Seen::Read(Ok(()))),
                // The pod or its container has just gone.
                Ok(Err(kube::Error::Api(status))) if matches!(status.code, 400 | 404) => continue,
                Ok(Err(error)) => causes(&error),
                Err(_) => format!("no answer within {limit:?}"),
            };
            result = Seen::Read(Err(format!("the log of {namespace}/{name}: {error}")));
            tried.push(node);
        }
    }
    Ok(result)
}

#[cfg(test)]
mod tests {
    use futures_util::io::BufReader;

    use super::*;

    #[tokio::test]
    async fn counters_are_read_in_pieces_of_any_size_and_a_cut_line_is_an_error() {
        let text =
            "other 1\napiserver_request_total{code=\"503\",resource=\"pods\",verb=\"GET\"} 25\n";
        let whole = read_counters(text.as_bytes()).await.unwrap();
        assert!(whole.has_errors());
        for size in 1..text.len() {
            let pieces = BufReader::with_capacity(size, text.as_bytes());
            assert_eq!(read_counters(pieces).await.unwrap(), whole, "{size}");
        }
        let cut = read_counters(text.trim_end().as_bytes()).await.unwrap_err();
        assert_eq!(
            cut.to_string(),
            "the API server's metrics were cut off, so nothing was counted; try again"
        );
    }
}
