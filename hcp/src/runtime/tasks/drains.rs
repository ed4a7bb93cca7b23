//! Records drains, from the patches of nodes that the hosted cluster has accepted.

use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};
use http::{Method, Request, Response};
use kube::Client;
use kube::client::Body;
use serde_json::Value;
use tower::service_fn;

use super::actions::Recorder;
use crate::readers::Error;
use crate::status::cluster::Cluster;

// The stored form of a drain, which is frozen.
const STARTED: &str = "hcp-nodepool/drain-started";
const CONTINUED: &str = "hcp-nodepool/drain-continued";
const ENDED: &str = "hcp-nodepool/drain-ended";

/// Returns a client for the controller of node pools.
pub(crate) fn recorded(hosted: Client, cluster: Arc<Cluster>, recorder: Recorder) -> Client {
    let namespace = hosted.default_namespace().to_owned();
    let service = service_fn(move |request| {
        send(hosted.clone(), request, Arc::clone(&cluster), recorder.clone())
    });
    Client::new(service, namespace)
}

async fn send(
    hosted: Client,
    request: Request<Body>,
    cluster: Arc<Cluster>,
    recorder: Recorder,
) -> Result<Response<Body>, Error> {
    let node = request.uri().path().strip_prefix("/api/v1/nodes/").map(str::to_owned);
    let Some(node) = node.filter(|_| request.method() == Method::PATCH) else {
        return Ok(hosted.send(request).await?);
    };
    let (head, body) = request.into_parts();
    let body = body.collect_bytes().await?;
    let patch = serde_json::from_slice(&body).unwrap_or_default();
    let answer = hosted.send(Request::from_parts(head, body.into())).await?;
    if answer.status().is_success()
        && let Some((reason, time)) = step(&patch, SystemClock.now())
    {
        recorder.record_at(time, &cluster, reason, &format!("node {node}"));
    }
    Ok(answer)
}

/// Returns the reason and the time of an action. The end of a drain is written repeatedly, always with its first time.
fn step(patch: &Value, now: Timestamp) -> Option<(&'static str, Timestamp)> {
    match [STARTED, CONTINUED, ENDED].map(|name| patch["metadata"]["annotations"].get(name)) {
        [Some(Value::String(_)), Some(Value::Null), _] => Some(("NodeDrainStarted", now)),
        [_, _, Some(Value::String(time))] => Some(("NodeDrainEnded", time.parse().ok()?)),
        [Some(Value::Null), _, _] => Some(("NodeReleased", now)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_progress_of_a_drain_is_no_action() {
        let (then, now) = (Timestamp::UNIX_EPOCH, Timestamp::MAX);
        for (annotations, expected) in [
            (
                json!({ STARTED: then, CONTINUED: null, ENDED: null }),
                Some(("NodeDrainStarted", now)),
            ),
            (json!({ STARTED: then, CONTINUED: then, ENDED: null }), None),
            (json!({ ENDED: then }), Some(("NodeDrainEnded", then))),
            (json!({ STARTED: null, CONTINUED: null, ENDED: null }), Some(("NodeReleased", now))),
            (json!({ "hcp-nodepool/machine-deleted": "" }), None),
        ] {
            assert_eq!(step(&json!({ "metadata": { "annotations": annotations } }), now), expected);
        }
    }
}
