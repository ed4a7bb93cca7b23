//! A pod of the control plane is killed, loops, is not ready, or cannot be scheduled, pulled or started.

#[cfg(feature = "dump")]
mod last_line;
mod root;
mod state;
mod trouble;
mod uncreated;

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::api::HostedCluster;
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::internal::hosted_cluster_conditions::KUBE_API_SERVER_AVAILABLE;
use hcp_core::jiff::{SignedDuration, Timestamp};

pub(crate) use self::root::Dependencies;
use self::state::Phase;
pub use self::state::PodState;
use self::trouble::{Kind, Trouble};
use super::evidence::{Warning, Warnings};
use super::placement::Nodes;
use super::words::{control_plane_of, is_refused_pull, some_of};
use super::{Incident, ObjectName, Reason, Topic};
use crate::NextAction;

/// The time in which a pod should be scheduled, pulled and started. A new node takes minutes.
const START_GRACE: SignedDuration = SignedDuration::from_mins(5);
const API_SERVER: &str = "kube-apiserver";

/// The components that others need, the most needed first, and what waits for each.
const NEEDED: [(&str, &str); 16] = [
    ("etcd", "the API needs a majority of etcd's members"),
    (API_SERVER, "the API, and every controller of the cluster, need kube-apiserver"),
    (
        "control-plane-operator",
        "changes, upgrades and the renewal of certificates wait for \
        control-plane-operator",
    ),
    ("router", "requests from outside pass through the router"),
    (
        "kube-controller-manager",
        "new pods and the certificates of nodes wait for \
        kube-controller-manager",
    ),
    ("kube-scheduler", "new pods wait for kube-scheduler"),
    ("openshift-apiserver", "routes, projects and images need openshift-apiserver"),
    ("openshift-oauth-apiserver", "logins and their tokens need openshift-oauth-apiserver"),
    ("oauth-openshift", "logins need oauth-openshift"),
    (
        "konnectivity-agent",
        "the API server reaches OpenShift's aggregated APIs through \
        konnectivity-agent",
    ),
    ("ignition-server", "new nodes wait for ignition-server"),
    ("machine-approver", "new nodes wait for machine-approver"),
    ("cluster-api", "the creation and deletion of machines wait for cluster-api"),
    ("capi-provider", "the creation and deletion of machines wait for capi-provider"),
    ("cluster-version-operator", "upgrades wait for cluster-version-operator"),
    (
        "hosted-cluster-config-operator",
        "changes inside the cluster and in-place updates wait for hosted-cluster-config-operator",
    ),
];

/// The cause that several pods share.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Cause<'a> {
    Object(ObjectName),
    NoRoom,
    Registry { host: &'a str, refuses_credentials: bool },
    Component(&'a str),
}

/// Reports the pods of a cluster's control-plane namespace that fail. Pods with one cause give one
/// incident: the replicas of a component, all that lack room or an image, and all that restart
/// while the API server fails.
#[must_use]
pub fn judge(cluster: &HostedCluster, pods: &[PodState], now: Timestamp) -> Vec<Incident> {
    trace(cluster, pods, &Nodes::default(), &Warnings::default(), now)
}

/// Does the same as [`judge`], but follows each pod to the node, claim, storage class or Secret
/// that it waits for, and quotes the evidence. Pods with the same root give one incident.
#[must_use]
pub fn trace(
    cluster: &HostedCluster,
    pods: &[PodState],
    nodes: &Nodes,
    warnings: &Warnings,
    now: Timestamp,
) -> Vec<Incident> {
    let is_down = find(cluster.conditions(), KUBE_API_SERVER_AVAILABLE)
        .is_some_and(|available| available.status == ConditionStatus::False);
    let around = Dependencies {
        namespace: &control_plane_of(cluster),
        nodes,
        warnings,
        cluster: Some(cluster),
    };
    let mut found = of_namespace(around, pods, is_down, now);
    found.extend(uncreated::judge(cluster, around, now));
    found
}

/// Reports the pods of any namespace. `is_down` says if the API that they use is down.
pub(crate) fn of_namespace(
    around: Dependencies<'_>,
    pods: &[PodState],
    is_down: bool,
    now: Timestamp,
) -> Vec<Incident> {
    let all: Vec<_> = pods.iter().filter_map(|pod| Trouble::of(pod, around.nodes, now)).collect();
    let causes: Vec<_> = all.iter().map(|own| cause_of(around, own, &all)).collect();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (cause, trouble) in causes.into_iter().zip(all) {
        groups.entry(cause).or_default().push(trouble);
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    for group in &mut groups {
        group.sort_by_key(|trouble| (rank(trouble), trouble.kind, trouble.pod.name.clone()));
    }
    groups.sort_by_key(|group| group.first().map(rank));

    let stops_api = |trouble: &Trouble<'_>| {
        let is_killed = matches!(trouble.kind, Kind::OutOfMemory | Kind::Restarts);
        trouble.pod.component == API_SERVER && (is_killed || is_down)
    };
    let mut followers = Vec::new();
    if groups.iter().flatten().any(stops_api) {
        let follows = |group: &mut Vec<Trouble<'_>>| {
            group.iter().all(|trouble| trouble.kind.may_be_effect() && rank(trouble) > 1)
        };
        followers.extend(groups.extract_if(.., follows).flatten());
    }
    let incidents = groups.iter().filter_map(|group| {
        let followers = if group.iter().any(stops_api) { followers.as_slice() } else { &[] };
        incident(around, group, followers, pods)
    });
    incidents.collect()
}

fn cause_of<'a>(around: Dependencies<'_>, trouble: &Trouble<'a>, all: &[Trouble<'_>]) -> Cause<'a> {
    match (around.root(trouble, all), trouble.kind) {
        (Some(root), _) => Cause::Object(root.object),
        (_, Kind::Unschedulable) => Cause::NoRoom,
        (_, Kind::CannotPull) => {
            let (image, evidence) = around.failed_pull(trouble).unwrap_or_default();
            let host = image.split_once('/').map_or("", |(host, _)| host);
            Cause::Registry { host, refuses_credentials: is_refused_pull(&evidence) }
        }
        _ => Cause::Component(&trouble.pod.component),
    }
}

fn rank(trouble: &Trouble<'_>) -> usize {
    let position = NEEDED.iter().position(|(name, _)| *name == trouble.pod.component);
    position.unwrap_or(NEEDED.len())
}

fn incident(
    around: Dependencies<'_>,
    group: &[Trouble<'_>],
    followers: &[Trouble<'_>],
    pods: &[PodState],
) -> Option<Incident> {
    let (first, others) = group.split_first()?;
    let names = |troubles: &[Trouble<'_>]| some_of(troubles.iter().map(|other| &other.pod.name));
    let root = around.root(first, group);
    let is_missing = root.as_ref().is_some_and(|root| root.is_missing);
    let wait = root.as_ref().and_then(|root| root.wait);
    let since = first.pod.unready_since().or_else(|| root.as_ref()?.since);
    let (root, line) = root.map(|root| (root.object, root.line)).unzip();
    let mut lines = Vec::from_iter(line);
    lines.push(format!("{} {}", first.pod.name, first.text));
    lines.extend(first.last_message().map(state::LastMessage::line));
    lines.extend(around.warning(first).map(Warning::line));
    if !others.is_empty() {
        lines.push(format!("these pods fail too: {}", names(others)));
    }
    lines.extend(NEEDED.get(rank(first)).map(|(_, waiters)| (*waiters).to_owned()));
    let waiting: BTreeSet<_> =
        pods.iter().filter(|pod| waits_in_init(pod)).map(|pod| &pod.component).collect();
    if rank(first) <= 1 && !waiting.is_empty() {
        lines.push(format!("these wait in an init container: {}", some_of(waiting)));
    }
    if !followers.is_empty() {
        lines.push(format!(
            "these pods fail, probably because the API server fails: {}",
            names(followers)
        ));
    }

    let mut object = ObjectName::new("Pod", around.namespace, &first.pod.name);
    object.container = first.container.map(str::to_owned);
    let components = group.iter().chain(followers).map(|trouble| trouble.pod.component.clone());
    let may_be_effect = group.iter().all(|trouble| trouble.kind.may_be_effect());
    let topic = Topic::Pods { components: components.collect(), may_be_effect };
    let action = match first.kind {
        Kind::Restarts => NextAction::ReadLastLog,
        _ => NextAction::InspectObject,
    };
    let global = root.as_ref().filter(|root| root.namespace.is_none());
    let shared_cause = global.map(ToString::to_string).or_else(|| around.source_of_image(first));
    let waiter = is_missing.then(|| object.clone());
    let is_refused_pull =
        around.failed_pull(first).is_some_and(|(_, evidence)| is_refused_pull(&evidence));
    let found = Incident::new(Reason::PodFailing, root.unwrap_or(object), &lines, topic);
    Some(Incident { shared_cause, since, waiter, is_refused_pull, wait, ..found.then(action) })
}

/// HyperShift's pods wait for etcd or for the API in an init container.
fn waits_in_init(pod: &PodState) -> bool {
    matches!(pod.phase, Phase::NotReady { .. })
        && pod.containers.iter().any(|container| container.is_init && container.is_running)
}
