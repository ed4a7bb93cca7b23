//! The rules of a drain, which a single drain and a rollout share.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Node as KubeNode, Pod};

use super::NodeDrain;
use crate::drain::{Budgets, Drain, DrainState, Step};
use crate::kube::drain_record::DrainRecord;
use crate::kube::nodes::{DrainRules, Nodes};
use crate::kube::outlook::Outlook;
use crate::kube::postponed::Postponed;
use crate::kube::{ControllerError, Machine, access, tenant};
use crate::rollout::{Node, RolloutRule};

/// Returns a machine for a plain node, because the code for drains knows nodes by their machines.
pub(in crate::kube) fn stand_in(state: Node) -> Machine {
    Machine { node: Some(state.name.clone()), ..Machine::new(state) }
}

impl NodeDrain {
    /// Returns the timeout, unless it means no limit.
    pub(in crate::kube) fn limit(&self) -> Option<SignedDuration> {
        self.timeout.filter(SignedDuration::is_positive)
    }

    /// Reads all nodes, and plans our drains. With `has_limit`, it also plans those of others.
    pub(in crate::kube) async fn read(
        &self,
        has_limit: bool,
        now: Timestamp,
    ) -> Result<Nodes, ControllerError> {
        self.own_pod.get_or_try_init(|| access::own_pod(&self.client)).await?;
        let rules = DrainRules {
            owner: Some(&self.owner),
            is_ours: &|node| DrainRecord(node).is_of(Some(&self.owner)),
            timeout: self.timeout,
            has_limit,
            evicts_skipped_pods: false,
            choose: &|pod, pods, nodes| self.choose(pod, pods, nodes),
            patience: self.limit().is_none().then_some(self.patience),
        };
        Nodes::read(&self.client, &rules, now).await
    }

    /// Returns the reason why a node must not be cordoned now. Fails if its drain would lack a permission.
    pub(in crate::kube) async fn obstacle(
        &self,
        name: &str,
        nodes: &Nodes,
        now: Timestamp,
    ) -> Result<Option<RolloutRule>, ControllerError> {
        let pods = tenant::pods_on(&self.client, name).await?;
        let budgets = tenant::budgets(&self.client).await?;
        let choose = |pod: &Pod| self.choose(pod, &pods, nodes);
        let outlook = Outlook::new(&pods, &budgets, Budgets::new(&budgets), &choose, true, now);
        let (node, protected) =
            (name.to_owned(), outlook.drain.names(|step| *step == Step::Protected));
        if !protected.is_empty() {
            return Ok(Some(RolloutRule::PodsProtected { node, pods: protected }));
        }
        if self.limit().is_none()
            && let Some(budget) = outlook.hopeless(&nodes.iter().collect::<Vec<_>>())
        {
            return Ok(Some(RolloutRule::DrainHopeless { node, budget }));
        }
        let postponed = nodes.get(name).and_then(|node| DrainRecord(node).postponed(&self.owner));
        if let Some(postponed) = postponed
            .filter(|postponed| self.limit().is_none() && postponed.lasts(&outlook.drain, now))
        {
            return Ok(Some(postponed.rule(name)));
        }
        let leaving = outlook
            .drain
            .pods
            .iter()
            .filter(|pod| matches!(pod.step, Step::Evict | Step::Blocked(_)));
        let namespaces: BTreeSet<_> = leaving.map(|pod| &*pod.namespace).collect();
        access::check_evictions(&self.client, namespaces).await?;
        Ok(None)
    }

    /// Returns the note with which a node is given back, if no pod has left it for too long.
    pub(in crate::kube) fn stall(
        &self,
        node: &KubeNode,
        drain: &Drain,
        now: Timestamp,
    ) -> Option<Postponed> {
        // The owner of such a pod has asked for the wait.
        let is_expected = drain.pods.iter().any(|pod| pod.step == Step::RunsToItsEnd);
        if drain.is_over() || drain.ends.is_some() || drain.pods.is_empty() || is_expected {
            return None;
        }
        let waited = DrainRecord(node).stalled(drain, now);
        self.give_up(node, drain, waited, format!("its drain {drain}"), now)
    }

    /// Returns the note with which a node is given back, if it has waited for too long.
    pub(in crate::kube) fn give_up(
        &self,
        node: &KubeNode,
        drain: &Drain,
        waited: SignedDuration,
        cause: String,
        now: Timestamp,
    ) -> Option<Postponed> {
        let earlier = DrainRecord(node).postponed(&self.owner);
        (waited >= Postponed::patience(earlier.as_ref(), self.patience)).then(|| {
            Postponed::after(earlier.as_ref(), &self.owner, drain, cause, self.patience, now)
        })
    }

    /// Names the volumes that a drained node still has, and returns `true` while it waits for them.
    pub(in crate::kube) fn attached_volumes(
        &self,
        name: &str,
        drain: &Drain,
        nodes: &Nodes,
        now: Timestamp,
    ) -> Option<(RolloutRule, bool)> {
        let volumes = nodes.volumes_to_detach(name).to_vec();
        // After a timeout, the remaining pods keep their volumes.
        if volumes.is_empty() || drain.state == DrainState::TimedOut {
            return None;
        }
        let until = drain.ended.unwrap_or(now).saturating_add(self.volume_timeout);
        let until = until.unwrap_or(Timestamp::MAX);
        Some((RolloutRule::VolumesAttached { node: name.to_owned(), volumes, until }, now < until))
    }

    fn choose(&self, pod: &Pod, neighbours: &[Pod], nodes: &Nodes) -> Option<Step> {
        let uid = self.own_pod.get().filter(|uid| uid.is_some());
        let own = neighbours.iter().find(|pod| Some(&pod.metadata.uid) == uid);
        self.pod_choice.step(pod, own, nodes)
    }
}
