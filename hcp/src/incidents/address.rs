//! The published address of the API does not answer.

use hcp_core::api::HostedCluster;
use serde_json::json;

use super::words::{control_plane_of, items, quote};
use super::{Incident, ObjectName, Reason, Topic};

/// The result of one attempt to connect to the published address. Each text is an error.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// A server has presented a valid certificate of this cluster.
    Works,
    /// The name cannot be resolved.
    NoName(String),
    /// No address of the name accepts a connection.
    NoConnection(String),
    /// The connection opens, but no server presents a certificate.
    NoHandshake(String),
    /// The certificate has ended, has another name, or is of another cluster.
    WrongCertificate(String),
}

/// Reports the step that fails on the way to `status.controlPlaneEndpoint` of the cluster.
#[must_use]
pub fn judge(cluster: &HostedCluster, answer: &Answer) -> Option<Incident> {
    let (step, error, advice) = match answer {
        Answer::Works => return None,
        Answer::NoName(error) => {
            ("DNS", error, "check the DNS record, and external DNS if it writes the record")
        }
        Answer::NoConnection(error) => {
            ("the connection", error, "check the load balancer or the node port, and firewalls")
        }
        Answer::NoHandshake(error) => {
            ("TLS", error, "the load balancer or the router answers, but reaches no API server")
        }
        Answer::WrongCertificate(error) => (
            "TLS",
            error,
            "check the certificate that this address serves, and that the address \
                points to this cluster and not to another server",
        ),
    };
    let endpoint =
        cluster.status.as_ref().and_then(|status| status.control_plane_endpoint.as_ref());
    let address = endpoint.map(|endpoint| format!(" {}:{}", endpoint.host, endpoint.port));
    let lines = [
        quote(&format!(
            "{step} fails for the published address{}: {error}",
            address.unwrap_or_default()
        )),
        advice.to_owned(),
        "the address was tried from where this program runs; a private address answers only in its \
         own network".to_owned(),
    ];
    let services = json!(cluster.spec.services);
    let has_route = items(&services).iter().any(|entry| {
        entry["service"] == "APIServer" && entry["servicePublishingStrategy"]["type"] == "Route"
    });
    // The name of the route depends on the release and on the access.
    let service = if has_route { "router" } else { "kube-apiserver" };
    let object = ObjectName::new("Service", &control_plane_of(cluster), service);
    Some(Incident::new(Reason::AddressDown, object, &lines, Topic::Other))
}
