//! The names, addresses and ports under which nodes and users reach a control plane.

use std::collections::BTreeSet;

use hcp_core::jiff::{SignedDuration, Timestamp};
use kube::api::DynamicObject;
use serde_json::Value;

use super::object::{flag_values, items, text};

/// The annotation that `kubectl rollout restart` writes.
pub(crate) const RESTARTED: &str = "kubectl.kubernetes.io/restartedAt";

/// The addresses in the spec of a `HostedCluster`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Addresses {
    /// The published routes and load balancers whose address depends on the management cluster.
    pub(crate) unnamed_services: Vec<String>,
    /// The names that DNS must know.
    pub(crate) host_names: BTreeSet<String>,
    /// The names and IP addresses at which node ports are published.
    pub(crate) of_node_ports: BTreeSet<String>,
    /// `true` if the cluster has no route and no load balancer.
    pub(crate) has_only_node_ports: bool,
    /// The base domain, if it is that of the router beside the virtual machines of KubeVirt.
    pub(crate) router_domain: Option<String>,
    /// `true` if the nodes reach the control plane through a private endpoint of the cloud.
    pub(crate) is_private: bool,
}

/// The Deployment `hypershift/external-dns` of a management cluster.
#[derive(Clone, Debug, Default)]
pub(crate) enum ExternalDns {
    #[default]
    Absent,
    /// The client must not read it.
    Hidden,
    Installed {
        is_ready: bool,
        /// The domains that it looks after. Without any, it looks after all.
        domains: Vec<String>,
        /// The name with which it marks its records.
        owner: Option<String>,
        cache: Option<DnsCache>,
    },
}

/// The copy of the whole zone in external DNS. It creates no name that has another owner there.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DnsCache {
    pub(crate) lifetime: SignedDuration,
    /// The time between two updates of the zone.
    pub(crate) interval: SignedDuration,
    /// The time of the last restart.
    pub(crate) emptied: Option<Timestamp>,
}

impl Addresses {
    pub(super) fn of(spec: &Value) -> Self {
        let published = items(&spec["services"]).iter().filter(|service| !is_ignored(service));
        let (ports, others): (Vec<_>, Vec<_>) = published
            .map(|service| &service["servicePublishingStrategy"])
            .partition(|strategy| strategy["type"] == "NodePort");
        let passes_through = spec["platform"]["kubevirt"]["baseDomainPassthrough"] == true;
        let mut access = ["/aws/endpointAccess", "/gcp/endpointAccess", "/azure/topology"]
            .into_iter()
            .filter_map(|field| spec["platform"].pointer(field)?.as_str());
        Self {
            is_private: access.any(|access| access.contains("Private")),
            unnamed_services: unnamed_services(spec),
            host_names: host_names(spec),
            has_only_node_ports: others.is_empty() && !ports.is_empty(),
            of_node_ports: ports
                .iter()
                .filter_map(|port| text(&port["nodePort"]["address"]))
                .collect(),
            router_domain: text(&spec["dns"]["baseDomain"]).filter(|_| passes_through),
        }
    }

    /// Returns the names of routes and load balancers, which external DNS can look after.
    pub(crate) fn routed_names(&self) -> impl Iterator<Item = &String> {
        self.host_names.difference(&self.of_node_ports)
    }
}

impl ExternalDns {
    pub(crate) fn read(deployment: &DynamicObject) -> Self {
        let duration = |flag| flag_values(deployment, flag).pop()?.parse::<SignedDuration>().ok();
        let restarted = &deployment.data["spec"]["template"]["metadata"]["annotations"][RESTARTED];
        Self::Installed {
            is_ready: deployment.data["status"]["readyReplicas"].as_i64() > Some(0),
            domains: flag_values(deployment, "--domain-filter"),
            owner: flag_values(deployment, "--txt-owner-id").pop(),
            cache: duration("--txt-cache-interval").filter(SignedDuration::is_positive).map(
                |lifetime| DnsCache {
                    lifetime,
                    interval: duration("--interval").unwrap_or(SignedDuration::from_mins(1)),
                    emptied: restarted.as_str().and_then(|time| time.parse().ok()),
                },
            ),
        }
    }

    pub(crate) fn covers(&self, name: &str) -> bool {
        let Self::Installed { domains, .. } = self else { return false };
        let is_below = |domain: &String| {
            let domain = domain.trim_matches('.');
            name == domain || name.ends_with(&format!(".{domain}"))
        };
        domains.is_empty() || domains.iter().any(is_below)
    }
}

/// Returns `true` if a Service draws clients or DNS records to its side. A node port does not, and
/// an undo needs its number.
pub(crate) fn is_published(service: &DynamicObject) -> bool {
    let mut annotations = service.metadata.annotations.iter().flatten();
    match service.data["spec"]["type"].as_str() {
        Some("LoadBalancer") => true,
        Some("NodePort") => false,
        _ => annotations.any(|(key, _)| key == "external-dns.alpha.kubernetes.io/hostname"),
    }
}

/// Returns the ports of the nodes that a Service of any type takes.
pub(crate) fn node_ports(service: &DynamicObject) -> Vec<i64> {
    let spec = &service.data["spec"];
    let ports = items(&spec["ports"]).iter().map(|port| &port["nodePort"]);
    ports.chain([&spec["healthCheckNodePort"]]).filter_map(Value::as_i64).collect()
}

fn host_names(spec: &Value) -> BTreeSet<String> {
    let published = items(&spec["services"])
        .iter()
        .filter(|service| !is_ignored(service))
        .filter_map(|service| {
            let strategy = &service["servicePublishingStrategy"];
            match strategy["type"].as_str()? {
                "Route" => text(&strategy["route"]["hostname"]),
                "LoadBalancer" => text(&strategy["loadBalancer"]["hostname"]),
                "NodePort" => text(&strategy["nodePort"]["address"]),
                _ => None,
            }
        });
    let names = published.chain(text(&spec["kubeAPIServerDNSName"]));
    names.filter(|name| !name.is_empty() && name.parse::<std::net::IpAddr>().is_err()).collect()
}

/// Returns `true` if HyperShift ignores a published service. It stays, because `spec.services` cannot be changed.
fn is_ignored(service: &Value) -> bool {
    matches!(service["service"].as_str(), Some("OVNSbDb" | "OIDC"))
}

fn unnamed_services(spec: &Value) -> Vec<String> {
    let access = spec["platform"]["aws"]["endpointAccess"].as_str();
    let is_private = matches!(access, Some("Private" | "PublicAndPrivate"));
    let unnamed = items(&spec["services"]).iter().filter(|service| {
        let strategy = &service["servicePublishingStrategy"];
        let is_for_users = matches!(service["service"].as_str(), Some("APIServer" | "OAuthServer"));
        match strategy["type"].as_str() {
            _ if is_ignored(service) => false,
            // Nodes find these routes under `NAME.hypershift.local`, on any management cluster.
            Some("Route") if is_private && !is_for_users => false,
            Some("Route") => !strategy["route"]["hostname"].is_string(),
            Some("LoadBalancer") => !strategy["loadBalancer"]["hostname"].is_string(),
            _ => false,
        }
    });
    unnamed.map(|service| text(&service["service"]).unwrap_or_default()).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_service_with_a_name_for_external_dns_is_published() {
        let annotations = serde_json::json!({ "external-dns.alpha.kubernetes.io/hostname": "a" });
        for (kind, expected) in [("ExternalName", true), ("NodePort", false)] {
            let service = serde_json::json!({ "metadata": { "annotations": annotations }, "spec": { "type": kind } });
            assert_eq!(super::is_published(&serde_json::from_value(service).unwrap()), expected);
        }
    }

    #[test]
    fn host_names_are_those_that_dns_must_know() {
        let spec = serde_saphyr::from_str(
            "
kubeAPIServerDNSName: custom.test
services:
- { service: APIServer, servicePublishingStrategy: { type: LoadBalancer, loadBalancer: { hostname: api.test } } }
- { service: OAuthServer, servicePublishingStrategy: { type: Route, route: { hostname: oauth.test } } }
- { service: Ignition, servicePublishingStrategy: { type: NodePort, nodePort: { address: node.test } } }
- { service: Konnectivity, servicePublishingStrategy: { type: NodePort, nodePort: { address: 192.0.2.1 } } }
- { service: OVNSbDb, servicePublishingStrategy: { type: Route, route: { hostname: ignored.test } } }",
        );
        let names = Vec::from_iter(super::host_names(&spec.unwrap()));
        assert_eq!(names, ["api.test", "custom.test", "node.test", "oauth.test"]);
    }
}
