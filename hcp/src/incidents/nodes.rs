//! A node is not ready, or a hosted cluster has fewer nodes than its pools report.

use hcp_core::api::HostedCluster;
use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::words::{condition, items, name_of, quote_condition, some_of, text, time};
use super::{Incident, ObjectName, Reason, Topic, certificates};
use crate::NextAction;

/// The highest number of ids for missing nodes. A pool's status may claim any number of nodes.
const MISSING_IDS: usize = 500;
/// The time for a node to start, and the same for one that was cordoned for an update.
const GRACE: SignedDuration = SignedDuration::from_mins(10);
const UPDATE_GRACE: SignedDuration = SignedDuration::from_hours(1);
/// The taint of a node until the cloud controller manager has found its instance.
const UNINITIALIZED: &str = "node.cloudprovider.kubernetes.io/uninitialized";
const PRESSURES: [&str; 4] =
    ["NetworkUnavailable", "DiskPressure", "MemoryPressure", "PIDPressure"];

/// The reason why a node takes no pods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeFault {
    pub(super) kind: FaultKind,
    /// A sentence with the name of the node, and its condition.
    pub(super) text: String,
    /// The time from which this is a problem by itself.
    due: Timestamp,
    pub(super) since: Option<Timestamp>,
    /// `true` if its kubelet does not report at all.
    is_silent: bool,
    /// `true` if the node is cordoned and not ready, as during the reboot of an update.
    pub(super) is_rebooting: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FaultKind {
    NotReady,
    Pressure,
    Cordoned,
}

/// The nodes of a hosted cluster. It keeps only the number of the healthy ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostedNodes {
    expected: usize,
    count: usize,
    faults: Vec<(String, NodeFault)>,
}

impl NodeFault {
    pub(super) fn of(node: &Value) -> Option<Self> {
        let (name, is_cordoned) = (name_of(node), node["spec"]["unschedulable"] == true);
        let unready = condition(node, "Ready").filter(|ready| ready["status"] != "True");
        let mut pressures = PRESSURES.iter().filter_map(|kind| condition(node, kind));
        let Some(bad) = unready.or_else(|| pressures.find(|found| found["status"] == "True"))
        else {
            if items(&node["spec"]["taints"]).iter().any(|taint| taint["key"] == UNINITIALIZED) {
                let created = time(&node["metadata"]["creationTimestamp"]).unwrap_or_default();
                return Some(Self {
                    kind: FaultKind::Pressure,
                    text: format!(
                        "Node {name} still has the taint {UNINITIALIZED}; read the log of the cloud controller manager"
                    ),
                    since: time(&node["metadata"]["creationTimestamp"]),
                    due: created.checked_add(GRACE).unwrap_or(Timestamp::MAX),
                    is_silent: false,
                    is_rebooting: false,
                });
            }
            let text = format!("Node {name} is cordoned");
            return is_cordoned.then_some(Self {
                kind: FaultKind::Cordoned,
                text,
                since: None,
                due: Timestamp::MAX,
                is_silent: false,
                is_rebooting: false,
            });
        };
        let since = time(&bad["lastTransitionTime"]).unwrap_or_default();
        let due = since.checked_add(if is_cordoned { UPDATE_GRACE } else { GRACE });
        Some(Self {
            kind: if unready.is_some() { FaultKind::NotReady } else { FaultKind::Pressure },
            text: format!("Node {name}, since {since:.0}: {}", quote_condition(bad)),
            since: time(&bad["lastTransitionTime"]),
            due: due.unwrap_or(Timestamp::MAX),
            is_silent: bad["status"] == "Unknown",
            is_rebooting: is_cordoned && unready.is_some(),
        })
    }
}

impl HostedNodes {
    /// Takes the number of nodes that the pools both want and report, at the time of the reading.
    #[must_use]
    pub const fn expecting(expected: usize) -> Self {
        Self { expected, count: 0, faults: Vec::new() }
    }

    /// Adds a `Node`.
    pub fn add(&mut self, node: &Value) {
        self.count += 1;
        self.faults.extend(NodeFault::of(node).map(|fault| (name_of(node).to_owned(), fault)));
    }

    /// Returns `false` if this node is known to be not ready.
    #[cfg(feature = "runtime")]
    pub(crate) fn may_answer(&self, node: &str) -> bool {
        self.faults.iter().all(|(name, fault)| name != node || fault.kind != FaultKind::NotReady)
    }

    /// Returns whether no node is ready, or `None` if there are no nodes.
    #[cfg(feature = "runtime")]
    pub(crate) fn all_fail(&self) -> Option<bool> {
        let unready = self.faults.iter().filter(|(_, fault)| fault.kind == FaultKind::NotReady);
        (self.count > 0).then(|| unready.count() == self.count)
    }

    pub(crate) fn failing(&self, now: Timestamp) -> Option<Incident> {
        let late: Vec<_> = self.faults.iter().filter(|(_, fault)| fault.due <= now).collect();
        let (name, fault) = late.first()?;
        let names = some_of(late.iter().map(|(name, _)| name));
        let lines =
            [format!("{} of {} nodes fail: {names}", late.len(), self.count), fault.text.clone()];
        let object = ObjectName::inside("Node", name);
        Some(
            Incident::new(Reason::NodePool, object, &lines, Topic::HostedNodes)
                .since(fault.since)
                .with(late.iter().map(|(name, _)| name))
                .then(NextAction::InspectObject),
        )
    }
}

/// Reports nodes that have failed for ten minutes, or are missing. The status of a pool can be out
/// of date, for example after a restore.
#[must_use]
pub fn judge(cluster: &HostedCluster, nodes: &HostedNodes, now: Timestamp) -> Option<Incident> {
    let HostedNodes { expected, count, .. } = nodes;
    let is_cut_off =
        *count > 1 && nodes.faults.iter().filter(|(_, fault)| fault.is_silent).count() == *count;
    let failing =
        nodes.failing(now).map(|found| if is_cut_off { cut_off(cluster, found) } else { found });
    // Each missing node has an id, so that an acceptance still holds when some of them return.
    let lack =
        (1..=expected.saturating_sub(*count).min(MISSING_IDS)).map(|nth| format!("{nth}-missing"));
    let found = failing.or_else(|| {
        let (namespace, name) =
            cluster.metadata.namespace.as_ref().zip(cluster.metadata.name.as_ref())?;
        let object = ObjectName::new("HostedCluster", namespace, name);
        let lines = [format!("the cluster has {count} Nodes, but its pools report {expected}")];
        let missing = Incident::new(Reason::NodePool, object, &lines, Topic::HostedNodes);
        (count < expected).then(|| missing.then(NextAction::CollectDump))
    });
    Some(found?.with(lack))
}

/// Nodes seldom die together. More often they have lost what they all depend on.
fn cut_off(cluster: &HostedCluster, mut found: Incident) -> Incident {
    let status = serde_json::json!(cluster.status);
    let host = text(&status["controlPlaneEndpoint"]["host"]);
    let covers = |name: &Value| {
        text(name).strip_prefix('*').map_or_else(|| name == host, |domain| host.ends_with(domain))
    };
    let mut own = certificates::named(cluster).iter();
    let own = own.find(|entry| items(&entry["names"]).iter().any(covers)).map(|entry| {
        let secret = text(&entry["servingCertificate"]["name"]);
        format!(
            "\npossible cause: your named certificate in Secret {secret} covers the API address \
             {host}, but kubelets trust only the cluster's CA"
        )
    });
    found.without_advice = Some(format!("{}{}", found.message, own.as_deref().unwrap_or_default()));
    found.message = format!(
        "no node reports to the API; check the network path from the nodes to the API before you replace any node{}\n{}",
        own.unwrap_or_default(),
        found.message
    );
    Incident { topic: Topic::SilentNodes, ..found.then(NextAction::TryAddress) }
}
