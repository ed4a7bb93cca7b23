//! The deletion of a cluster is stuck.
//!
//! HyperShift deletes the pools and the `Cluster` of Cluster API, which waits for its machines.
//! Then come the private endpoints, the `HostedControlPlane`, and last the namespace.

mod leaks;

use std::fmt;

use hcp_core::api::HostedCluster;
use hcp_core::jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use self::leaks::leak;
use super::words::{items, name_of, quote, text, time};
use super::{Incident, ObjectName, Reason, Topic};
use crate::NextAction;

/// The time for which one object may hold a deletion, and the time for all of it.
const STEP: SignedDuration = SignedDuration::from_mins(20);
const WHOLE: SignedDuration = SignedDuration::from_hours(1);

/// The objects that wait for each other, from the `HostedCluster` to the one that holds them all.
/// `Display` prints one line for each, and what removing the last finalizers would leak.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    /// The objects. The last one is the holder.
    pub links: Vec<Link>,
    /// The words of the holder's conditions about its delay, if it has any.
    pub report: Option<String>,
    /// The number of other objects of the holder's kind that wait for finalizers too.
    pub alike: usize,
}

/// An object that is being deleted.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The object.
    pub object: ObjectName,
    /// Its finalizers.
    pub finalizers: Vec<String>,
    /// The time at which its deletion began.
    pub since: Timestamp,
}

impl Chain {
    /// Finds the holder among the pools of a cluster, its control-plane namespace, and the objects
    /// in there. Each needs its `kind`. Returns `None` if the cluster is not being deleted.
    #[must_use]
    pub fn of(cluster: &HostedCluster, objects: &[Value]) -> Option<Self> {
        cluster.metadata.deletion_timestamp.as_ref()?;
        let mut root = json!(cluster);
        root["kind"] = "HostedCluster".into();
        let held: Vec<_> = objects.iter().filter(|object| Link::of(object).is_some()).collect();
        let of_kind = |kind: &str| held.iter().copied().find(|object| object["kind"] == kind);
        let holder = held.iter().copied().min_by_key(|object| (turn(object), deleted_at(object)));

        let mut chain = Vec::from_iter(holder);
        while let Some(owner) = chain.last().and_then(|last| owner_of(last, &held, &chain)) {
            chain.push(owner);
        }
        // Before Cluster API 1.9, the sets and deployments are gone before their machines.
        let is_machine = holder.is_some_and(|holder| text(&holder["kind"]).contains("Machine"));
        for waiter in [of_kind("Cluster").filter(|_| is_machine), of_kind("Namespace")] {
            if let Some(waiter) = waiter.filter(|waiter| !chain.contains(waiter)) {
                chain.push(waiter);
            }
        }
        chain.push(&root);
        let links = chain.iter().rev().filter_map(|object| Link::of(object)).collect();
        let holder = holder.unwrap_or(&root);
        let alike = held.iter().filter(|other| other["kind"] == holder["kind"]).skip(1).count();
        let pause = chain.iter().copied().find_map(pause);
        Some(Self { links, report: pause.or_else(|| report(holder)), alike })
    }
}

/// Reports a deletion that has taken an hour, or whose holder has not gone for twenty minutes.
#[must_use]
pub fn judge(chain: &Chain, now: Timestamp) -> Option<Incident> {
    let holder = chain.links.last()?;
    let begun = chain.links.first()?.since;
    let is_slow = now.duration_since(begun) >= WHOLE;
    (is_slow || now.duration_since(holder.since) >= STEP).then(|| {
        let lines = [
            "the deletion is stuck; each object waits for the next one in this list to be \
                deleted, so look at the last one"
                .to_owned(),
            chain.to_string(),
        ];
        Incident::new(Reason::SlowDeletion, holder.object.clone(), &lines, Topic::Other)
            .since(Some(begun))
            .then(NextAction::InspectObject)
    })
}

impl Link {
    /// Returns `None` unless a finalizer keeps the object.
    fn of(object: &Value) -> Option<Self> {
        let since = deleted_at(object)?;
        let kind = text(&object["kind"]);
        // A namespace has the finalizer for its content in its spec.
        let lists = [&object["metadata"]["finalizers"], &object["spec"]["finalizers"]];
        let finalizers: Vec<_> =
            lists.into_iter().flat_map(items).map(|name| quote(text(name))).collect();
        let name = match object["metadata"]["namespace"].as_str() {
            Some(namespace) => ObjectName::new(kind, namespace, name_of(object)),
            None => ObjectName::global(kind, name_of(object)),
        };
        // A pod also stays without a finalizer, while its node does not answer.
        (!finalizers.is_empty() || kind == "Pod").then_some(Self {
            object: name,
            finalizers,
            since,
        })
    }
}

fn deleted_at(object: &Value) -> Option<Timestamp> {
    time(&object["metadata"]["deletionTimestamp"])
}

/// Returns the turn of an object's kind. An object waits for all with a smaller one.
fn turn(object: &Value) -> u8 {
    match text(&object["kind"]) {
        "Machine" => 1,
        "MachineSet" => 2,
        "MachineDeployment" => 3,
        "HostedControlPlane" => 5,
        "Cluster" => 7,
        "Pod" => 8,
        "Service" | "PersistentVolumeClaim" | "Deployment" => 9,
        "Namespace" => 10,
        "NodePool" => 11,
        kind if kind.ends_with("Machine") => 0,
        kind if kind.ends_with("Cluster") => 6,
        _ => 4,
    }
}

fn owner_of<'a>(object: &Value, held: &[&'a Value], chain: &[&Value]) -> Option<&'a Value> {
    let owners = items(&object["metadata"]["ownerReferences"]);
    let owns = |other: &&Value| {
        let is_named =
            |owner: &Value| owner["kind"] == other["kind"] && owner["name"] == name_of(other);
        owners.iter().any(is_named) && !chain.contains(other)
    };
    held.iter().copied().filter(owns).min_by_key(|owner| turn(owner))
}

/// Cluster API removes no finalizer of a paused object, nor of the objects of a paused `Cluster`.
fn pause(object: &Value) -> Option<String> {
    let is_paused = (object["kind"] == "Cluster" && object["spec"]["paused"] == true)
        || object["metadata"]["annotations"].get("cluster.x-k8s.io/paused").is_some();
    is_paused.then(|| {
        format!(
            "no progress, because {} {} is paused; find out who paused it and why; the deletion \
             cannot continue until you unpause it",
            text(&object["kind"]),
            name_of(object)
        )
    })
}

/// Returns the condition that says most about the delay.
fn report(holder: &Value) -> Option<String> {
    let weight = |condition: &Value| match (text(&condition["type"]), text(&condition["status"])) {
        ("Deleting" | "NamespaceDeletionDiscoveryFailure", "True")
        | ("ReconciliationSucceeded" | "CloudResourcesDestroyed" | "DrainingSucceeded", "False") => {
            Some(0)
        }
        (kind, "True") if kind.starts_with("Namespace") => Some(1),
        // The conditions of these two are bad in each deletion.
        _ if text(&holder["kind"]).starts_with("Hosted") || holder["kind"] == "Namespace" => None,
        (kind, "False") if kind.contains("DeleteHook") => Some(1),
        // For these conditions, `False` is the good state.
        ("RollingOut" | "ScalingUp" | "ScalingDown" | "Remediating" | "Paused", _) => None,
        (_, "False") => Some(2),
        _ => None,
    };
    let conditions = items(&holder["status"]["conditions"]).iter().filter_map(|condition| {
        // The condition for a hook of a machine has only a reason.
        let words = [&condition["message"], &condition["reason"]].map(text);
        let words = words.into_iter().find(|words| !words.is_empty())?;
        Some((weight(condition)?, format!("{}: {words}", text(&condition["type"]))))
    });
    conditions.min_by_key(|(weight, _)| *weight).map(|(_, words)| quote(&words))
}

impl fmt::Display for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = Vec::new();
        for Link { object, finalizers, since } in &self.links {
            lines.push(match finalizers.as_slice() {
                // The time of a pod's deletion is the end of its grace period.
                [] => format!("{object}, which its node must terminate by {since:.0}"),
                names => format!("{object}, since {since:.0}; finalizers: {}", names.join(", ")),
            });
        }
        lines.extend(self.report.iter().map(|report| format!("the last object reports {report}")));
        if let Some(Link { object, finalizers, .. }) = self.links.last() {
            lines.extend((self.alike > 0).then(|| {
                format!("other objects of this kind that wait for finalizers: {}", self.alike)
            }));
            lines.extend(finalizers.iter().map(|finalizer| {
                format!(
                    "removing the finalizer {finalizer} would leak {}",
                    leak(&object.kind, finalizer)
                )
            }));
        }
        f.write_str(&lines.join("\n"))
    }
}
