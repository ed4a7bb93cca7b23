//! Nodes do not join, because nobody approves their certificate requests.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::Value;
use x509_parser::certification_request::X509CertificationRequest;
use x509_parser::prelude::FromDer as _;

use super::words::{age, items, name_of, quote, some_of, text, time};
use super::{Incident, ObjectName, Reason, Topic};

const CLIENT: &str = "kubernetes.io/kube-apiserver-client-kubelet";
const SERVING: &str = "kubernetes.io/kubelet-serving";
/// The time in which a request is approved. The approver waits for the address of the machine.
const GRACE: SignedDuration = SignedDuration::from_mins(5);
/// A kubelet repeats its request every quarter of an hour. After this silence, it is gone.
const SILENCE: SignedDuration = SignedDuration::from_hours(1);

struct Request<'a> {
    name: &'a str,
    created: Timestamp,
    is_pending: bool,
}

/// Reports the nodes whose `CertificateSigningRequest` objects are pending, as one incident.
/// Requests that a later one has replaced, and those of nodes that are gone, do not count.
#[must_use]
pub fn judge(requests: &[Value], now: Timestamp) -> Option<Incident> {
    let mut of_nodes = BTreeMap::<_, Vec<_>>::new();
    for request in requests {
        let signer = text(&request["spec"]["signerName"]);
        let created = time(&request["metadata"]["creationTimestamp"]);
        if let (CLIENT | SERVING, Some(created)) = (signer, created) {
            let is_pending = items(&request["status"]["conditions"]).is_empty();
            let seen = Request { name: name_of(request), created, is_pending };
            of_nodes.entry((signer, node_of(request))).or_default().push(seen);
        }
    }
    let waiting = of_nodes.iter_mut().filter_map(|((signer, node), requests)| {
        requests.sort_by_key(|request| request.created);
        let newest = requests.last()?;
        let since = requests.iter().rev().take_while(|request| request.is_pending).last()?.created;
        (now.duration_since(since) >= GRACE && now.duration_since(newest.created) < SILENCE)
            .then_some((*signer, node, newest.name, since))
    });
    let waiting: Vec<_> = waiting.collect();
    let &(signer, node, name, since) = waiting.first()?;
    let effect = match signer {
        CLIENT => "it cannot join the cluster, or stay in it, without its client certificate",
        _ => "logs, exec and metrics of its pods fail without its serving certificate",
    };
    let mut lines =
        vec![format!("the node {node} has requested a certificate {}; {effect}", age(since, now))];
    if waiting.len() > 1 {
        let others = waiting.iter().skip(1).map(|(_, node, ..)| node);
        lines.push(format!("these nodes wait too: {}", some_of(others)));
    }
    lines.push(
        "the log of machine-approver in the control-plane namespace says why the request is not \
         approved; approve a request by hand only if you know that it comes from one of your \
         machines"
            .to_owned(),
    );
    let object = ObjectName::inside("CertificateSigningRequest", name);
    let since = waiting.iter().map(|(.., since)| *since).min();
    Some(Incident::new(Reason::PendingCsr, object, &lines, Topic::Requests).since(since))
}

/// A new node asks as the bootstrap user, so only the subject of its request has its name.
fn node_of(request: &Value) -> String {
    let subject = || {
        let pem = STANDARD.decode(text(&request["spec"]["request"])).ok()?;
        let (_, block) = x509_parser::pem::parse_x509_pem(&pem).ok()?;
        let (_, parsed) = X509CertificationRequest::from_der(&block.contents).ok()?;
        let name = parsed.certification_request_info.subject.iter_common_name().next()?;
        Some(name.as_str().ok()?.to_owned())
    };
    let user = subject().unwrap_or_else(|| text(&request["spec"]["username"]).to_owned());
    quote(user.strip_prefix("system:node:").unwrap_or(&user))
}
