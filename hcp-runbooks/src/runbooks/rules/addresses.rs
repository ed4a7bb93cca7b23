//! Checks that the names, addresses and ports of a cluster can follow it, and takes them from a side.

use super::sides::Sides;
use crate::runbooks::data::decision::{Decision, SideReader, refuse_each};
use crate::runbooks::data::effect::{Effect, joined};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::addresses::ExternalDns;
use crate::runbooks::data::view::object::ids;
use crate::runbooks::data::view::roots::Cluster;

/// Returns the node ports that move with a cluster.
pub(crate) fn node_ports(reader: SideReader<'_>) -> Decision<Vec<i64>> {
    let moving = reader.plane_settings()?.iter().filter(|setting| setting.is_portable);
    Ok(moving.flat_map(|service| &service.node_ports).copied().collect())
}

/// Refuses if another Service on the destination has a port that the nodes call.
pub(crate) fn ports_are_free(Sides { source, destination, .. }: Sides<'_>) -> Decision {
    let mut taken = Vec::new();
    for port in node_ports(source)? {
        let service = destination.node_ports()?.get(&port);
        let foreign =
            service.filter(|id| id.collection.namespace != destination.location().namespace);
        taken.extend(foreign.map(|id| Refusal::PortTaken { port, service: format!("{id:#}") }));
    }
    refuse_each(taken)
}

/// Returns the reason why nodes and users would not find the destination without a person's help.
pub(crate) fn obstacle(sides: Sides<'_>, cluster: &Cluster) -> Decision<Option<String>> {
    for address in &cluster.addresses.of_node_ports {
        if sides.source.node_addresses()?.as_ref().is_some_and(|own| own.contains(address)) {
            return Ok(Some(format!(
                "the nodes connect to {address} (spec.services[].nodePort.address), which is a \
                 node of the source management cluster"
            )));
        }
    }
    let names = managed_names(sides.source, cluster)?;
    if names.is_empty() {
        return Ok(None);
    }
    Ok(dns_problem(&names, sides.source.external_dns()?, sides.destination.external_dns()?))
}

/// Returns the names that external DNS on this side deletes with their routes and load balancers.
pub(crate) fn managed_names<'a>(
    reader: SideReader<'_>,
    cluster: &'a Cluster,
) -> Decision<Vec<&'a String>> {
    let mut names = Vec::new();
    for name in cluster.addresses.routed_names() {
        if reader.external_dns()?.covers(name) {
            names.push(name);
        }
    }
    Ok(names)
}

fn dns_problem(names: &[&String], old: &ExternalDns, new: &ExternalDns) -> Option<String> {
    let ExternalDns::Installed { is_ready: old_is_ready, owner: old_owner, .. } = old else {
        return None;
    };
    let lost = joined(names.iter().filter(|name| !new.covers(name)));
    match new {
        ExternalDns::Hidden => Some(
            "you lack permission to read Deployment hypershift/external-dns on the destination"
                .to_owned(),
        ),
        _ if !lost.is_empty() => Some(format!(
            "external DNS on the source will delete {lost}, and no external DNS on the destination manages these names"
        )),
        ExternalDns::Installed { is_ready: false, .. } => {
            Some("external DNS on the destination has no ready pod".to_owned())
        }
        ExternalDns::Installed { owner, .. } if owner == old_owner => Some(
            "external DNS has the same --txt-owner-id on both management clusters, so the source \
             would delete the records of the destination"
                .to_owned(),
        ),
        _ if !old_is_ready => Some(
            "external DNS on the source has no ready pod, so its records would block those of the destination"
                .to_owned(),
        ),
        ExternalDns::Absent | ExternalDns::Installed { .. } => None,
    }
}

/// Deletes the load balancers and routes of a side, so that DNS can follow the other one.
pub(crate) fn unpublish(reader: SideReader<'_>) -> Decision {
    let balancers = reader.load_balancers()?.iter().filter(|service| !service.is_deleted);
    reader.apply(Effect::Delete(ids(balancers)))?;
    // Routes come last, because another server serves them, which may be down.
    reader.apply(Effect::Delete(ids(reader.routes()?.iter().filter(|route| !route.is_deleted))))
}

/// Returns `true` if a side has routes or load balancers, or needs none.
pub(crate) fn is_published(reader: SideReader<'_>) -> Decision<bool> {
    Ok(reader.load_balancers()?.len() + reader.routes()?.len() > 0
        || reader.cluster()?.is_some_and(|cluster| cluster.addresses.has_only_node_ports))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn installed(ready: i32, domain: &str, owner: &str) -> ExternalDns {
        let args = [format!("--domain-filter={domain}"), format!("--txt-owner-id={owner}")];
        let spec = json!({ "template": { "spec": { "containers": [{ "args": args }] } } });
        let deployment =
            json!({ "metadata": {}, "spec": spec, "status": { "readyReplicas": ready } });
        ExternalDns::read(&from_value(deployment).unwrap())
    }

    #[test]
    fn the_destination_must_be_able_to_take_over_the_records() {
        let name = "api.prod.example.com".to_owned();
        for (old_pods, new, expected) in [
            (1, installed(1, "example.com", "new"), ""),
            (1, installed(1, "", "new"), ""),
            (1, ExternalDns::Absent, "will delete api.prod.example.com"),
            (1, ExternalDns::Hidden, "lack permission to read"),
            (1, installed(1, "ample.com", "new"), "will delete api.prod.example.com"),
            (1, installed(0, "example.com", "new"), "on the destination has no ready pod"),
            (1, installed(1, "example.com", "old"), "the same --txt-owner-id"),
            (0, installed(1, "example.com", "new"), "on the source has no ready pod"),
        ] {
            let old = installed(old_pods, "example.com", "old");
            let found = dns_problem(&[&name], &old, &new).unwrap_or_default();
            assert!(found.contains(expected) && found.is_empty() == expected.is_empty(), "{found}");
        }
    }
}
