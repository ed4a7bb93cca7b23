//! Fills an observation from the files of a hosted cluster's own API.

use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use serde_json::Value;

use super::side::{Packed, Side, lacking, typed};
use crate::incidents::api::{self, FailedApi};
use crate::incidents::certificates::Certificate;
use crate::incidents::leaders::{CONTROLLERS, StalledController};
use crate::incidents::nodes::HostedNodes;
use crate::incidents::webhooks::{self, Backend, Webhook};
use crate::incidents::{Incident, operators, requests};
use crate::readers::live::user_view::{INGRESS, ingress_certificate, ingress_secret};
use crate::status::operands::{self, Operands};
use crate::status::retries::Retry;
use crate::status::user_view::expected_nodes;
use crate::status::{ClusterObservation, Seen, UserView};

const REQUEST: &str = "CertificateSigningRequest";

pub(super) fn add_to(
    seen: &mut ClusterObservation,
    side: &Side,
    has_whole_lists: bool,
    unreadable: &mut Vec<String>,
    now: Timestamp,
) {
    seen.operators = copies(side, "ClusterOperator");
    let mut found = Operands::default();
    for namespace in operands::namespaces(&seen.operators) {
        side.within("Event", &namespace).for_each(|event| found.warnings.add(&event.value()));
        found.add(&namespace, &typed(side.within("Pod", &namespace), unreadable), now);
    }
    seen.reports.operands = Seen::Read(Arc::new(found));
    seen.reports.hosted_retries =
        Seen::Read(side.values("Event").filter_map(|event| Retry::of(&event, now)).collect());
    seen.requests = copies(side, REQUEST);
    seen.webhooks = match webhooks(side) {
        // Other dumps have only the webhooks of cluster operators.
        Seen::Read(some) if !has_whole_lists && webhooks::judge(&some).is_empty() => lacking(),
        all => all,
    };
    let mut view = user_view(side, expected_nodes(&seen.pools), now);
    // The same holds for aggregated APIs.
    if !has_whole_lists && view.failed_apis.get().is_some_and(Vec::is_empty) {
        view.failed_apis = lacking();
    }
    seen.user_view = Seen::Read(Arc::new(view));
}

/// Judges the must-gather of a cluster whose `HostedCluster` is not at hand.
pub(super) fn incidents(side: &Side, now: Timestamp) -> Vec<Incident> {
    let view = user_view(side, 0, now);
    let single = [
        copies(side, "ClusterOperator")
            .get()
            .and_then(|all| operators::failing(all, None, operators::GRACE, now)),
        copies(side, REQUEST).get().and_then(|all| requests::judge(all, now)),
        view.failed_apis.get().and_then(|all| api::judge_services(all, true, now)),
        view.nodes.get().and_then(|all| all.failing(now)),
    ];
    let blocking = webhooks(side).get().map(|all| webhooks::judge(all)).unwrap_or_default();
    single.into_iter().flatten().chain(blocking).collect()
}

fn copies(side: &Side, kind: &str) -> Seen<Vec<Value>> {
    side.seen(kind, side.values(kind).collect())
}

fn user_view(side: &Side, expected_nodes: usize, now: Timestamp) -> UserView {
    let mut nodes = HostedNodes::expecting(expected_nodes);
    side.values("Node").for_each(|node| nodes.add(&node));
    let leases = CONTROLLERS.map(|name| side.get("Lease", "kube-system", name));
    let stalled =
        leases.into_iter().flatten().filter_map(|lease| StalledController::of(&lease.value(), now));
    UserView {
        readiness: lacking(),
        traffic: lacking(),
        failed_apis: copies(side, "APIService")
            .map(|all| all.iter().filter_map(FailedApi::of).collect()),
        tunnel: lacking(),
        stalled: if leases.iter().all(Option::is_none) {
            lacking()
        } else {
            Seen::Read(stalled.collect())
        },
        ingress: ingress(side, now).map_or_else(lacking, Seen::Read),
        nodes: side.seen("Node", nodes),
        read_at: None,
    }
}

/// `oc adm inspect` keeps the certificates in Secrets. Our dump removes them.
fn ingress(side: &Side, now: Timestamp) -> Option<Certificate> {
    let controller = side.get("IngressController", "openshift-ingress-operator", "default")?;
    let secret = side.get("Secret", INGRESS, ingress_secret(&controller.value()))?.value();
    ingress_certificate(&serde_json::from_str(&secret.to_string()).ok()?, now).ok()
}

fn webhooks(side: &Side) -> Seen<Vec<Webhook>> {
    let kinds = ["ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"];
    let configurations: Vec<_> = kinds.iter().flat_map(|kind| side.values(kind)).collect();
    let has = |kind| side.all(kind).next().is_some();
    // An older `oc` collects only the Endpoints.
    if configurations.is_empty() || !has("Service") || (has("Endpoints") && !has("EndpointSlice")) {
        return lacking();
    }
    // A must-gather has only some namespaces, and never this one.
    let is_whole = side.get("Namespace", "", "kube-public").is_some();
    let mut found: Vec<_> = configurations.iter().flat_map(Webhook::all_in).collect();
    for webhook in &mut found {
        let (namespace, name) = &webhook.service;
        if is_whole || side.get("Namespace", "", namespace).is_some() {
            let is_own =
                |slice: &Value| slice["metadata"]["labels"]["kubernetes.io/service-name"] == *name;
            let slices: Vec<_> =
                side.within("EndpointSlice", namespace).map(Packed::value).filter(is_own).collect();
            webhook.backend = Backend::of(
                side.get("Service", namespace, name).map(Packed::value).as_ref(),
                &slices,
            );
        }
    }
    let has_unknown = !is_whole && found.iter().any(|webhook| webhook.backend == Backend::Unknown);
    if has_unknown && webhooks::judge(&found).is_empty() { lacking() } else { Seen::Read(found) }
}
