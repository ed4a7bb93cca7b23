//! [`PodChoice`]: the pods that the host protects or spares. Pure.

use ::kube::ResourceExt as _;
use k8s_openapi::api::core::v1::Pod;

use crate::drain::{Skip, Step, controller_of};
use crate::kube::nodes::Nodes;
use crate::kube::placement::may_move_to;

pub(super) type Selects = Box<dyn Fn(&Pod) -> bool + Send + Sync>;

#[derive(Default)]
pub(super) struct PodChoice {
    pub(super) protected: Vec<Selects>,
    pub(super) spared: Vec<Selects>,
}

impl PodChoice {
    /// Returns the step that replaces the eviction of a pod. `own` is the host's pod, if it runs on
    /// the same node.
    pub(super) fn step(&self, pod: &Pod, own: Option<&Pod>, nodes: &Nodes) -> Option<Step> {
        let is_stranded = own.is_some_and(|own| match controller_of(own) {
            None => pod.uid() == own.uid(),
            // Two replicas on the only node would otherwise evict each other.
            owner => controller_of(pod) == owner && !nodes.iter().any(|to| may_move_to(own, to)),
        });
        if is_stranded || self.spared.iter().any(|selects| selects(pod)) {
            Some(Step::Skip(Skip::Spared))
        } else {
            self.protected.iter().any(|selects| selects(pod)).then_some(Step::Protected)
        }
    }
}
