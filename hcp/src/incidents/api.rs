//! The hosted API as its users see it: its readiness, its aggregated APIs, and its tunnel to the
//! nodes. Many causes trip these checks.

use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::words::{condition, name_of, quote, quote_condition, some_of, time};
use super::{Incident, ObjectName, Reason, Topic};

/// The time for which an aggregated API may be away, as it is while its only pod is replaced.
const GRACE: SignedDuration = SignedDuration::from_mins(2);
/// The readiness checks that fail in each start or stop of a replica.
const LIFECYCLE: [&str; 3] = ["shutdown", "poststarthook/", "autoregister-completion"];

/// An `APIService` that is not available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedApi {
    name: String,
    condition: String,
    since: Option<Timestamp>,
}

impl FailedApi {
    /// Returns `None` for an `APIService` that is available, or has no status yet.
    #[must_use]
    pub fn of(service: &Value) -> Option<Self> {
        let bad = condition(service, "Available").filter(|found| found["status"] != "True")?;
        Some(Self {
            name: quote(name_of(service)),
            condition: quote_condition(bad),
            since: time(&bad["lastTransitionTime"]),
        })
    }

    pub(super) fn group(&self) -> &str {
        self.name.split_once('.').map_or("", |(_version, group)| group)
    }
}

/// Reports the failed checks in the answer to `/readyz?verbose`. `namespace` is that of the control
/// plane.
#[must_use]
pub fn judge_readiness(namespace: &str, answer: &str) -> Option<Incident> {
    let failed = answer.lines().filter_map(|line| line.strip_prefix("[-]")?.split(' ').next());
    let failed: Vec<_> = failed.collect();
    let is_replaced = failed.iter().any(|name| LIFECYCLE.iter().any(|own| name.starts_with(own)));
    let lines = [format!("readiness checks of the API server fail: {}", some_of(&failed))];
    let object = api_server(namespace, "kube-apiserver");
    (!failed.is_empty() && !is_replaced)
        .then(|| Incident::new(Reason::ApiNotReady, object, &lines, Topic::Other).with(failed))
}

/// Reports the aggregated APIs that are unavailable, as one incident. Without nodes, only those of
/// OpenShift count, which run in the control plane.
#[must_use]
pub fn judge_services(failed: &[FailedApi], has_nodes: bool, now: Timestamp) -> Option<Incident> {
    let counts = |api: &&FailedApi| {
        api.since.is_none_or(|since| now.duration_since(since) >= GRACE)
            && (has_nodes || api.name.ends_with(".openshift.io"))
    };
    let failed: Vec<_> = failed.iter().filter(counts).collect();
    let first = failed.first()?;
    let lines = [
        format!("these APIs answer with 503: {}", some_of(failed.iter().map(|api| &api.name))),
        first.condition.clone(),
    ];
    let topic = Topic::ApiServices(failed.iter().map(|api| api.group().to_owned()).collect());
    let object = ObjectName::inside("APIService", &first.name);
    let since = failed.iter().filter_map(|api| api.since).min();
    Some(Incident::new(Reason::ApiService, object, &lines, topic).since(since))
}

/// Reports the error with which the API server fails to read the log of a pod on a ready node.
#[must_use]
pub fn judge_tunnel(namespace: &str, error: &str) -> Incident {
    let lines = [
        "logs and exec fail: the API server cannot reach a kubelet through konnectivity".to_owned(),
        quote(error),
    ];
    let object = api_server(namespace, "konnectivity-server");
    Incident::new(Reason::TunnelDown, object, &lines, Topic::Tunnel)
}

pub(super) fn api_server(namespace: &str, container: &str) -> ObjectName {
    let container = Some(container.to_owned());
    ObjectName { container, ..ObjectName::new("Deployment", namespace, "kube-apiserver") }
}
