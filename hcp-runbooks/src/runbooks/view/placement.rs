//! The nodes of a management cluster, and what pods and volumes demand of them.

pub(crate) use hcp_etcd::kube::placement::{CORDON, Demands, ManagementNode, NodeState};
use k8s_openapi::api::core::v1::{NodeSelector, Pod};
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use super::object::items;
use crate::quantity::thousandths;

/// The `PersistentVolume` of a member of etcd.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemberVolume {
    pub(crate) member: String,
    pub(crate) name: String,
    pub(crate) affinity: Option<NodeSelector>,
}

/// A limit on pods that a `ResourceQuota` has set below their present use.
#[derive(Clone, Debug)]
pub(crate) struct Overdraft {
    pub(crate) quota: String,
    pub(crate) resource: String,
    pub(crate) used: String,
    pub(crate) hard: String,
    /// `true` if the quota applies only to some pods.
    pub(crate) is_scoped: bool,
}

/// A pod of any namespace that the scheduler has found no room for.
#[derive(Clone, Debug)]
pub(crate) struct WaitingPod {
    pub(crate) name: String,
    pub(crate) priority: i32,
}

impl Overdraft {
    pub(crate) fn all_of(quota: &DynamicObject) -> Vec<Self> {
        let spec = &quota.data["spec"];
        let limits = spec["hard"].as_object().into_iter().flatten();
        let overdrawn = limits.filter_map(|(resource, hard)| {
            let unit = resource.rsplit(['.', '/']).next()?;
            let [used, hard] = [quota.data["status"]["used"][resource].as_str()?, hard.as_str()?];
            let is_of_pods = ["pods", "cpu", "memory", "ephemeral-storage"].contains(&unit);
            (is_of_pods && thousandths(used)? > thousandths(hard)?).then(|| Self {
                quota: quota.name_any(),
                resource: resource.clone(),
                used: used.to_owned(),
                hard: hard.to_owned(),
                is_scoped: !items(&spec["scopes"]).is_empty() || spec["scopeSelector"].is_object(),
            })
        });
        overdrawn.collect()
    }
}

impl WaitingPod {
    pub(crate) fn read(pod: &Pod) -> Option<Self> {
        let verdict = unschedulable(pod)?;
        (verdict.contains("Insufficient ") || verdict.contains("Too many pods")).then(|| Self {
            name: format!("{}/{}", pod.namespace().unwrap_or_default(), pod.name_any()),
            priority: priority(pod),
        })
    }
}

pub(super) fn priority(pod: &Pod) -> i32 {
    pod.spec.as_ref().and_then(|spec| spec.priority).unwrap_or(0)
}

/// Returns the words with which the scheduler has rejected all nodes.
pub(super) fn unschedulable(pod: &Pod) -> Option<&str> {
    let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
    let verdict = conditions.find(|found| found.reason.as_deref() == Some("Unschedulable"))?;
    verdict.message.as_deref()?.split(". ").next()
}
