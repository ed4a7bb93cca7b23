//! The pods of a simulated cluster, and the budgets that protect them.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Pod, PodCondition, PodSpec, PodStatus};
use k8s_openapi::api::policy::v1::{
    PodDisruptionBudget, PodDisruptionBudgetSpec, PodDisruptionBudgetStatus,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta, Time};

use crate::drain::count;
use crate::rollout::Node;

/// The number of pods of each application.
const REPLICAS: usize = 2;
/// The number of pods that fit on a node. On average a node runs [`REPLICAS`].
const ROOM: usize = 2 * REPLICAS;
/// The time after which the node controller evicts the pods of a node that is not ready.
const TOLERATION: SignedDuration = SignedDuration::from_mins(5);

/// Applications of two pods each. A budget for each of them allows one pod to be missing.
#[derive(Clone, Debug)]
pub(super) struct Pods {
    pub(super) all: Vec<Pod>,
    pub(super) budgets: Vec<PodDisruptionBudget>,
    /// No budget allows a disruption.
    pub(super) blocked: bool,
}

impl Pods {
    pub(super) fn new(apps: usize) -> Self {
        let pods = (0..apps * REPLICAS).map(|number| pod(number / REPLICAS, number % REPLICAS));
        let budgets = (0..apps).map(budget).collect();
        Self { all: pods.collect(), budgets, blocked: false }
    }

    /// The pods on a node.
    pub(super) fn on<'a>(&'a self, node: &'a str) -> impl Iterator<Item = &'a Pod> {
        self.all.iter().filter(move |pod| node_of(pod) == Some(node))
    }

    /// Begins to delete a pod, unless its budget forbids that.
    pub(super) fn evict(&mut self, name: &str, now: Timestamp) {
        let pod = self.all.iter_mut().find(|pod| pod.metadata.name.as_deref() == Some(name));
        let Some(pod) = pod else { return };
        let app = pod.metadata.labels.as_ref().and_then(|labels| labels.get("app"));
        let budget = self.budgets.iter_mut().find(|it| it.metadata.name.as_ref() == app);
        let Some(status) = budget.and_then(|budget| budget.status.as_mut()) else { return };
        let ready = is_ready(pod);
        let allowed = if ready {
            count(status.disruptions_allowed) > 0
        } else {
            count(status.current_healthy) >= count(status.desired_healthy)
        };
        if allowed {
            status.disruptions_allowed =
                field(count(status.disruptions_allowed) - i32::from(ready));
            pod.metadata.deletion_timestamp = Some(Time(now));
        }
    }

    /// Returns `true` if every pod runs, so that nothing happens until a node changes.
    pub(super) fn are_settled(&self) -> bool {
        let settled = |pod: &Pod| is_ready(pod) && pod.metadata.deletion_timestamp.is_none();
        self.all.iter().all(settled)
    }

    /// Moves time forward to `now`: the kubelets, the scheduler and the disruption controller do their work.
    pub(super) fn tick(&mut self, nodes: &[&Node], now: Timestamp) {
        let by_name: BTreeMap<&str, &Node> =
            nodes.iter().map(|node| (node.name.as_str(), *node)).collect();
        let mut load: BTreeMap<&str, usize> = nodes
            .iter()
            .filter(|node| {
                node.ready && !node.cordoned && !node.refuses_pods && node.deleting.is_none()
            })
            .map(|node| (node.name.as_str(), 0))
            .collect();
        for pod in &mut self.all {
            let place = node_of(pod).and_then(|name| by_name.get(name));
            match place {
                Some(node) if node.ready && pod.metadata.deletion_timestamp.is_none() => {
                    set_ready(pod, true);
                    load.entry(node.name.as_str()).and_modify(|load| *load += 1);
                }
                Some(node) if !node.ready => {
                    set_ready(pod, false);
                    let evicted = now.duration_since(node.since) >= TOLERATION;
                    if evicted && pod.metadata.deletion_timestamp.is_none() {
                        pod.metadata.deletion_timestamp = Some(Time(now));
                    }
                }
                // The pod, or its node, is gone. The controller of the pod has created another.
                _ => {
                    pod.metadata.deletion_timestamp = None;
                    pod.spec = None;
                    set_ready(pod, false);
                }
            }
        }
        for pod in self.all.iter_mut().filter(|pod| pod.spec.is_none()) {
            let emptiest = load.iter_mut().min_by_key(|(_, load)| **load);
            if let Some((node, load)) = emptiest.filter(|(_, load)| **load < ROOM) {
                *load += 1;
                let node_name = Some((*node).to_owned());
                pod.spec = Some(PodSpec { node_name, ..PodSpec::default() });
            }
        }
        self.update_budgets();
    }

    fn update_budgets(&mut self) {
        for (app, budget) in self.budgets.iter_mut().enumerate() {
            let pods = &self.all[app * REPLICAS..(app + 1) * REPLICAS];
            let healthy = pods.iter().filter(|pod| is_ready(pod)).count();
            let desired = if self.blocked { REPLICAS } else { REPLICAS - 1 };
            let number = |pods: usize| field(i32::try_from(pods).unwrap_or(i32::MAX));
            budget.status = Some(PodDisruptionBudgetStatus {
                current_healthy: number(healthy),
                desired_healthy: number(desired),
                disruptions_allowed: number(healthy.saturating_sub(desired)),
                expected_pods: number(REPLICAS),
                ..PodDisruptionBudgetStatus::default()
            });
        }
    }
}

/// Makes a number for the status of a budget. It is optional from Kubernetes 1.36 on.
fn field<T: From<i32>>(number: i32) -> T {
    number.into()
}

fn node_of(pod: &Pod) -> Option<&str> {
    pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref())
}

fn labels(app: usize) -> BTreeMap<String, String> {
    BTreeMap::from([("app".to_owned(), format!("app-{app}"))])
}

fn metadata(name: String) -> ObjectMeta {
    let namespace = Some("apps".to_owned());
    ObjectMeta { name: Some(name), namespace, ..ObjectMeta::default() }
}

fn pod(app: usize, number: usize) -> Pod {
    let metadata = metadata(format!("app-{app}-{number}"));
    let metadata = ObjectMeta { labels: Some(labels(app)), ..metadata };
    Pod { metadata, ..Pod::default() }
}

fn budget(app: usize) -> PodDisruptionBudget {
    let match_labels = Some(labels(app));
    let selector = Some(LabelSelector { match_labels, ..LabelSelector::default() });
    let spec = Some(PodDisruptionBudgetSpec { selector, ..PodDisruptionBudgetSpec::default() });
    PodDisruptionBudget { metadata: metadata(format!("app-{app}")), spec, status: None }
}

fn set_ready(pod: &mut Pod, ready: bool) {
    if is_ready(pod) != ready || pod.status.is_none() {
        let status = if ready { "True" } else { "False" };
        let condition = PodCondition {
            type_: "Ready".to_owned(),
            status: status.to_owned(),
            ..PodCondition::default()
        };
        let conditions = Some(vec![condition]);
        pod.status = Some(PodStatus { conditions, ..PodStatus::default() });
    }
}

fn is_ready(pod: &Pod) -> bool {
    let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_deref());
    conditions.unwrap_or_default().iter().any(|condition| condition.status == "True")
}
