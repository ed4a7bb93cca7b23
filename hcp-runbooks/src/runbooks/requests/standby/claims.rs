//! Finds clusters that could each be recovered at a site, but not together.

use std::collections::BTreeMap;

use hcp_etcd::snapshot::Sha256Digest;

use super::readiness::{Claims, ClusterReadiness, ReadinessState};
use crate::runbooks::data::decision::Decision;
use crate::runbooks::data::effect::some_of;
use crate::runbooks::data::location::Location;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{HYPERSHIFT, Object as _};
use crate::runbooks::procedures::recover::context::DecisionContext;
use crate::runbooks::rules::addresses::node_ports;

pub(super) fn of_cluster(DecisionContext { archive, .. }: DecisionContext<'_>) -> Decision<Claims> {
    let ports = node_ports(archive)?.into_iter().map(|port| format!("node port {port}"));
    let names = archive.cluster()?.into_iter().flat_map(|found| found.addresses.routed_names());
    let exclusive = ports
        .chain(names.map(|name| format!("the name {name}")))
        .chain(archive.roots()?.all().map(|root| format!("{:#}", root.id())))
        .chain([format!("namespace {}", archive.location().namespace)]);
    let shared = archive.shared_settings()?.iter().map(|setting| {
        let is_owned = setting.meta.owners.iter().any(|owner| owner.api_version == HYPERSHIFT);
        (format!("{:#}", setting.id()), (!is_owned).then_some(setting.content))
    });
    Ok(exclusive.map(|name| (name, None)).chain(shared).collect())
}

/// Refuses each cluster that needs a name of an earlier one. Unfinished recoveries come first.
pub(super) fn settle(clusters: &mut [ClusterReadiness]) {
    let mut order: Vec<_> = clusters.iter_mut().collect();
    order.sort_by_key(|found| found.state != ReadinessState::Begun);
    let mut taken = BTreeMap::<String, (String, Option<Sha256Digest>)>::new();
    for found in order {
        let Ok(location) = Location::parse(&found.cluster) else { continue };
        for (name, content) in &found.start.claims {
            let rival = taken.get(name).filter(|(_, other)| content.is_none() || content != other);
            if let Some((other, _)) = rival.filter(|_| found.state != ReadinessState::Begun) {
                let conflict = Refusal::Contested { what: some_of([name]), other: other.clone() };
                found.obstacles.push(conflict.describe(&location));
                found.state = ReadinessState::Refused;
            }
        }
        if found.state != ReadinessState::Refused {
            let claims = found.start.claims.clone().into_iter();
            taken.extend(claims.map(|(name, content)| (name, (found.cluster.clone(), content))));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runbooks::requests::standby::readiness::ReadinessState::{Begun, Ready, Refused};

    #[test]
    fn the_later_of_two_clusters_with_one_name_is_refused() {
        for (second, hashes, expected) in [
            (Ready, [None, None], [Ready, Refused]),
            (Begun, [None, None], [Refused, Begun]),
            (Ready, [Some(1), Some(1)], [Ready, Ready]),
            (Ready, [Some(1), Some(2)], [Ready, Refused]),
        ] {
            let mut clusters = [(0, Ready), (1, second)].map(|(index, state)| {
                let cluster = format!("clusters/c{index}");
                let mut found = ClusterReadiness { cluster, state, ..ClusterReadiness::default() };
                let content = hashes[index].map(|byte| [byte; 32].into());
                found.start.claims.insert("a name".to_owned(), content);
                found
            });
            settle(&mut clusters);
            assert_eq!(clusters.map(|found| found.state), expected);
        }
    }
}
