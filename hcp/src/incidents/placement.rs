//! The members of etcd share a node or a zone.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::Value;

use super::nodes::NodeFault;
use super::words::name_of;
use super::{Incident, ObjectName, Reason, Topic};

const ZONE: &str = "topology.kubernetes.io/zone";

/// The nodes of a management cluster. Collect it from their metadata, or
/// [`add`](Self::add) whole objects, which also explain failing pods.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Nodes {
    /// The zone of each node.
    zones: BTreeMap<String, Option<String>>,
    zone_count: usize,
    pub(super) faults: BTreeMap<String, NodeFault>,
}

impl Nodes {
    /// Adds a `Node`.
    pub fn add(&mut self, node: &Value) {
        let zone = node["metadata"]["labels"][ZONE].as_str().map(str::to_owned);
        let is_new = zone.is_some() && self.zones.values().all(|known| *known != zone);
        self.zone_count += usize::from(is_new);
        self.zones.insert(name_of(node).to_owned(), zone);
        self.faults.extend(NodeFault::of(node).map(|fault| (name_of(node).to_owned(), fault)));
    }
}

impl FromIterator<ObjectMeta> for Nodes {
    fn from_iter<I: IntoIterator<Item = ObjectMeta>>(nodes: I) -> Self {
        let zone_of = |node: ObjectMeta| {
            (node.name.unwrap_or_default(), node.labels.and_then(|mut labels| labels.remove(ZONE)))
        };
        let zones: BTreeMap<_, _> = nodes.into_iter().map(zone_of).collect();
        let zone_count = zones.values().flatten().collect::<BTreeSet<_>>().len();
        Self { zones, zone_count, faults: BTreeMap::new() }
    }
}

/// Reports a node or a zone whose loss would end the quorum. `members` has the node of each member,
/// or `None` if it is not scheduled.
///
/// With fewer than three nodes or zones, there is no better choice, and so no incident.
#[must_use]
pub fn judge(
    members: &BTreeMap<String, Option<String>>,
    nodes: Option<&Nodes>,
) -> Option<Incident> {
    if members.len() < 3 {
        return None;
    }
    if nodes.is_none_or(|nodes| nodes.zones.len() >= 3)
        && let Some((node, crowd)) = crowded(members, Some)
    {
        return Some(incident(node, &format!("on the node {node}"), &crowd));
    }
    let nodes = nodes.filter(|nodes| nodes.zone_count >= 3)?;
    let (zone, crowd) = crowded(members, |node| nodes.zones.get(node)?.as_deref())?;
    let node = members.get(*crowd.last()?)?.as_deref()?;
    Some(incident(node, &format!("in the zone {zone}"), &crowd))
}

/// Returns a place that has more members than may fail, and these members.
fn crowded<'a>(
    members: &'a BTreeMap<String, Option<String>>,
    place_of: impl Fn(&'a str) -> Option<&'a str>,
) -> Option<(&'a str, Vec<&'a str>)> {
    let mut places = BTreeMap::<_, Vec<_>>::new();
    for (member, node) in members {
        if let Some(place) = node.as_deref().and_then(&place_of) {
            places.entry(place).or_default().push(member.as_str());
        }
    }
    places.into_iter().find(|(_, crowd)| crowd.len() > (members.len() - 1) / 2)
}

fn incident(node: &str, place: &str, crowd: &[&str]) -> Incident {
    let lines = [
        format!("{} are {place}; if it fails, etcd loses its quorum", crowd.join(", ")),
        "to find out why the members are not spread out, look at the labels and taints of the \
         management cluster's nodes, and at the zones of the members' volumes"
            .to_owned(),
    ];
    Incident::new(Reason::EtcdPlacement, ObjectName::global("Node", node), &lines, Topic::Other)
        .with(crowd.iter().copied())
}
