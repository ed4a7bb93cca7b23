//! The answers to `/metrics`, `/readyz` and `/livez` of a protector.

use std::collections::BTreeSet;

use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::{Response, StatusCode};
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;

use super::Protection;

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// `registry` is `None` if the host serves the metrics.
pub(super) fn respond(
    path: &str,
    state: &Protection,
    registry: Option<&Registry>,
) -> Response<String> {
    // The texts of problems have addresses and paths, and stay in the log.
    let reasons: BTreeSet<_> =
        state.problems.iter().map(|problem| problem.reason.id() + "\n").collect();
    let reasons: String = reasons.into_iter().collect();
    let (status, body) = match (path, state.not_ready) {
        ("/metrics", _) => exposition(registry),
        ("/livez", _) => (StatusCode::OK, "ok\n".to_owned()),
        ("/readyz", None) => (StatusCode::OK, format!("ready\n{reasons}")),
        ("/readyz", Some(why)) => {
            (StatusCode::SERVICE_UNAVAILABLE, format!("not recording: {why}\n{reasons}"))
        }
        _ => (StatusCode::NOT_FOUND, "the paths are /metrics, /readyz and /livez\n".to_owned()),
    };
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let kind = if path == "/metrics" { OPEN_METRICS } else { "text/plain" };
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}

fn exposition(registry: Option<&Registry>) -> (StatusCode, String) {
    let Some(registry) = registry else {
        return (StatusCode::NOT_FOUND, "this program serves its metrics elsewhere\n".to_owned());
    };
    let mut text = String::new();
    // Writing to a `String` cannot fail.
    let _ = encode(&mut text, registry);
    (StatusCode::OK, text)
}
