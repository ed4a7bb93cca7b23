//! [`Operators`]: the facts in the workloads of a management cluster, live or from files.

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::internal::Replicas;
use hcp_core::jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::downtime::Downtime;
use super::problem::{Fact, Problem, ProblemKind, Scope};
use super::shortage::Shortage;
use crate::NextAction;
use crate::incidents::words::{age, span};
use crate::incidents::{ObjectName, Reason};

/// The Deployments that a live status reads.
pub(crate) const NAMES: [&str; 3] = ["operator", "control-plane-operator", "kube-apiserver"];
/// A label of the pods of the `HyperShift` operator, in whichever namespace it runs.
const COMPONENT: &str = "hypershift.openshift.io/operator-component";
/// The rollouts that make a loop, their longest mean distance, and the highest age of the last one.
const LOOP: i32 = 50;
const LOOP_EVERY: SignedDuration = SignedDuration::from_hours(6);
const RECENT: SignedDuration = SignedDuration::from_mins(10);

/// The operators without a ready pod. The conditions that they write keep their last values.
#[derive(Default)]
pub(crate) struct Operators {
    pub(crate) hypershift: Option<Downtime>,
    /// The control-plane namespaces whose operator does not run.
    pub(crate) unattended: BTreeMap<String, Downtime>,
    /// The namespaces whose API server does not run.
    pub(crate) stopped_apis: BTreeMap<String, Downtime>,
    loops: Vec<RolloutLoop>,
    /// The workloads that lack pods, by their namespace.
    shortages: BTreeMap<String, Vec<Shortage>>,
}

/// A Deployment with far more rollouts than upgrades explain. Its pods are ready all the time.
#[derive(Clone, Debug)]
pub(crate) struct RolloutLoop {
    object: ObjectName,
    rollouts: i32,
    lifetime: SignedDuration,
    last: Timestamp,
}

/// The few fields of a Deployment or a `StatefulSet` that matter here. A whole one needs 100 KiB
/// when parsed.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Workload {
    metadata: Metadata,
    spec: Spec,
    status: Status,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Metadata {
    namespace: String,
    name: String,
    creation_timestamp: Option<Timestamp>,
    labels: Option<BTreeMap<String, String>>,
    annotations: Option<Annotations>,
}

#[derive(Deserialize)]
struct Annotations {
    #[serde(rename = "deployment.kubernetes.io/revision")]
    revision: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Spec {
    replicas: Option<u64>,
    template: Template,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Template {
    metadata: Metadata,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    observed_generation: Option<i64>,
    replicas: Option<u64>,
    ready_replicas: Option<u64>,
    conditions: Vec<Condition>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Condition {
    #[serde(rename = "type")]
    kind: String,
    status: String,
    last_transition_time: Option<Timestamp>,
    last_update_time: Option<Timestamp>,
}

impl Operators {
    /// `is_complete` says that a missing HyperShift operator does not exist. Files may just lack it.
    pub(crate) fn of(all: &[Workload], is_complete: bool) -> Self {
        let [operator, of_control_plane, api] =
            NAMES.map(|name| all.iter().filter(move |found| found.metadata.name == name));
        let downtimes: Option<Vec<_>> =
            operator.filter(|found| found.is_hypershift()).map(Workload::downtime).collect();
        let if_down = |found: &Workload| {
            found.downtime().map(|time| (found.metadata.namespace.clone(), time))
        };
        let mut found = Self {
            hypershift: downtimes
                .filter(|all| is_complete || !all.is_empty())
                .map(|all| all.into_iter().max_by_key(|time| time.since).unwrap_or_default()),
            unattended: of_control_plane.filter_map(if_down).collect(),
            stopped_apis: api.filter_map(if_down).collect(),
            loops: all.iter().filter_map(RolloutLoop::of).collect(),
            shortages: BTreeMap::new(),
        };
        found.add_shortages("Deployment", all);
        found
    }

    pub(crate) fn add_shortages(&mut self, kind: &str, all: &[Workload]) {
        for workload in all {
            let Metadata { namespace, name, .. } = &workload.metadata;
            let object = ObjectName::new(kind, namespace, name);
            if let Some(shortage) = Shortage::of(object, workload.replicas()) {
                self.shortages.entry(namespace.clone()).or_default().push(shortage);
            }
        }
    }

    pub(crate) fn shortages_in(&self, namespace: &str) -> Vec<Shortage> {
        self.shortages.get(namespace).cloned().unwrap_or_default()
    }

    pub(super) fn loops_in(&self, namespace: &str) -> Vec<RolloutLoop> {
        let own = self.loops.iter().filter(|it| it.object.namespace.as_deref() == Some(namespace));
        own.cloned().collect()
    }

    pub(super) fn problem(&self) -> Option<Problem> {
        self.hypershift.map(|downtime| {
            let text = format!(
                "{downtime}, so the conditions of all clusters are out of date; repair Deployment {OPERATOR_NAMESPACE}/operator"
            );
            Problem::failure(Scope::HyperShiftOperator, text).since(downtime.since)
        })
    }
}

impl Downtime {
    pub(super) fn problem(self, scope: Scope, text: String) -> Problem {
        Problem::finding(scope, text)
            .since(self.since)
            .with(Fact::ScaledToZero, self.is_scaled_to_zero)
    }
}

impl fmt::Display for Downtime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_scaled_to_zero { "is scaled to zero" } else { "has no ready pod" })
    }
}

impl RolloutLoop {
    fn of(Workload { metadata, status, .. }: &Workload) -> Option<Self> {
        let rollouts: i32 = metadata.annotations.as_ref()?.revision.as_ref()?.parse().ok()?;
        let last = status.conditions.iter().filter_map(|update| update.last_update_time).max()?;
        let lifetime = last.duration_since(metadata.creation_timestamp?);
        let object = ObjectName::new("Deployment", &metadata.namespace, &metadata.name);
        (rollouts >= LOOP && lifetime / rollouts < LOOP_EVERY).then_some(Self {
            object,
            rollouts,
            lifetime,
            last,
        })
    }

    /// Returns `None` if the loop has ended.
    pub(super) fn problem(&self, now: Timestamp) -> Option<Problem> {
        let Self { object, rollouts, lifetime, last } = self;
        let text = format!(
            "{object} has had {rollouts} rollouts in {} (the last: {}); find the controllers that overwrite each other's changes",
            span(lifetime.as_mins()),
            age(*last, now)
        );
        let found = Problem::finding(Scope::Whole, text)
            .because(Reason::Rollout)
            .at(object.clone(), NextAction::InspectObject);
        (now.duration_since(*last) < RECENT)
            .then_some(Problem { kind: ProblemKind::RolloutLoop, ..found })
    }
}

impl Workload {
    /// Returns `false` for a workload that no judgement needs. That is so for nearly all.
    pub(crate) fn is_notable(&self) -> bool {
        let replicas = self.replicas();
        NAMES.contains(&&*self.metadata.name)
            || replicas.ready == 0
            || replicas.missing() > Some(0)
            || RolloutLoop::of(self).is_some()
    }

    fn is_hypershift(&self) -> bool {
        self.metadata.namespace == OPERATOR_NAMESPACE
            || self.spec.template.metadata.labels.iter().any(|all| all.contains_key(COMPONENT))
    }

    fn replicas(&self) -> Replicas {
        Replicas::of(&json!({ "spec": { "replicas": self.spec.replicas }, "status": self.status }))
    }

    fn downtime(&self) -> Option<Downtime> {
        let Replicas { wanted, ready: 0, lacking_since, .. } = self.replicas() else { return None };
        Some(Downtime { since: lacking_since, is_scaled_to_zero: wanted == Some(0) })
    }
}
