//! Plays the scheduler and the kubelets of a management cluster whose nodes can fail. It shares no
//! code with the forecast. Each member of etcd has a local volume, and needs a node of its own.

use hcp_core::jiff::Timestamp;
use serde_json::{from_value, json};

use crate::runbooks::data::decision::SiteView;
use crate::runbooks::data::view::etcd::{Member, MemberStatus};
use crate::runbooks::data::view::placement::{ManagementNode, MemberVolume, NodeState};
use crate::runbooks::data::view::workloads::{API_SERVER, Claim, PodView, Script, Workload};
use crate::runbooks::model::world::World;

const HOST: &str = "kubernetes.io/hostname";

impl World {
    /// Gives a side six nodes, and starts its pods on them.
    pub(crate) fn add_nodes(&mut self, side: usize) {
        let view = &mut self.views.sites[side];
        view.management_nodes.extend((0..6).map(|number| {
            let name = format!("node-{number}");
            let labels = [(HOST.to_owned(), name.clone())].into();
            ManagementNode { name, labels, ..ManagementNode::default() }
        }));
        let all = &mut *view.workloads;
        all.others.iter_mut().for_each(|workload| workload.pods.clear());
        all.etcd.iter_mut().for_each(|set| set.workload.pods.clear());
        self.run_pods_on_nodes(side);
    }

    pub(crate) fn run_pods_on_nodes(&mut self, side: usize) {
        let SiteView { workloads, management_nodes, overdrafts, denials, .. } =
            &mut self.views.sites[side];
        for workload in &mut workloads.others {
            let is_admitted = overdrafts.is_empty()
                && denials.iter().all(|denial| denial.workload != workload.name);
            keep_replicas(workload, management_nodes, is_admitted, self.now);
            let is_broken = self.hidden[side].has_broken_template && workload.name == API_SERVER;
            for pod in &mut workload.pods {
                let mut usable = management_nodes.iter().filter(|node| takes_pods(node)).cycle();
                bind(pod, usable.nth(ordinal(pod)));
                pod.is_outdated &= is_broken;
                pod.is_ready = state_of(pod, management_nodes) == Some(NodeState::Ready)
                    && (pod.is_outdated || !is_broken);
            }
            count(workload);
        }
        if workloads.etcd.is_some() {
            self.place_members(side);
            self.start_members(side);
        }
    }

    fn place_members(&mut self, side: usize) {
        let SiteView {
            workloads,
            management_nodes,
            member_volumes,
            claims,
            overdrafts,
            denials,
            ..
        } = &mut self.views.sites[side];
        let etcd = &mut workloads.etcd.as_mut().unwrap().workload;
        etcd.demands.spread = vec![HOST.to_owned()];
        let is_admitted =
            overdrafts.is_empty() && denials.iter().all(|denial| denial.workload != etcd.name);
        keep_replicas(etcd, management_nodes, is_admitted, self.now);
        for pod in &mut etcd.pods {
            let mut usable = management_nodes.iter().filter(|node| takes_pods(node));
            // A volume has the name of its node.
            if let Some(volume) = member_volumes.iter().find(|volume| volume.member == pod.name) {
                bind(pod, usable.find(|node| node.name == volume.name));
                continue;
            }
            bind(pod, usable.find(|node| member_volumes.iter().all(|used| used.name != node.name)));
            let Some(name) = pod.node.clone() else { continue };
            let rule = json!({ "key": HOST, "operator": "In", "values": [name] });
            let affinity = json!({ "nodeSelectorTerms": [{ "matchExpressions": [rule] }] });
            let affinity = from_value(affinity).unwrap();
            member_volumes.push(MemberVolume { member: pod.name.clone(), name, affinity });
        }
        let claim = |volume: &MemberVolume| Claim {
            name: format!("data-{}", volume.member),
            capacity: Some("8Gi".to_owned()),
            ..Claim::default()
        };
        **claims = member_volumes.iter().map(claim).collect();
    }

    fn start_members(&mut self, side: usize) {
        let hidden = &mut self.hidden[side];
        let has_script = hidden.script.is_some();
        if hidden.restores.iter().all(|own| *own < hidden.replaced.len()) {
            // The preparers have swapped the data.
            hidden.restores.fill(hidden.replaced.len());
        }
        let mut pods = std::mem::take(&mut self.views.sites[side].etcd_set().workload.pods);
        for pod in &mut pods {
            let view = &self.views.sites[side];
            let runs = state_of(pod, &view.management_nodes) == Some(NodeState::Ready)
                && !view.full_disks.contains(&pod.name);
            if runs && has_script && pod.script != Script::Succeeded {
                pod.script = Script::Running;
                if self.run_script(side) {
                    pod.script = Script::Succeeded;
                    self.hidden[side].restores[ordinal(pod)] = self.hidden[side].replaced.len();
                }
            }
            let hidden = &self.hidden[side];
            let has_same_data = hidden.restores[ordinal(pod)] == hidden.replaced.len();
            pod.is_ready = runs && pod.script != Script::Running && has_same_data;
        }
        let has_quorum = pods.iter().filter(|pod| pod.is_ready).count() > 1;
        let cluster_id = self.store[0].0.cluster_id;
        let status =
            MemberStatus { cluster_id, revision: self.hidden[side].data.revision, db_size: 1 };
        let view = &mut self.views.sites[side];
        view.etcd.members.clear();
        for pod in &mut pods {
            pod.is_ready &= has_quorum;
            let status = pod.is_ready.then_some(status).ok_or_else(|| "no answer".to_owned());
            view.etcd.members.push(Member { name: pod.name.clone(), status });
        }
        view.hashed_etcd.members.clone_from(&view.etcd.members);
        view.etcd_set().workload.pods = pods;
        count(&mut view.etcd_set().workload);
        self.show_data(side);
    }
}

/// Deletes and creates pods. Those of a silent node stay until it is confirmed to be off.
fn keep_replicas(
    workload: &mut Workload,
    nodes: &[ManagementNode],
    is_admitted: bool,
    now: Timestamp,
) {
    let replicas = usize::try_from(workload.replicas).unwrap();
    workload.pods.retain_mut(|pod| {
        if ordinal(pod) >= replicas {
            pod.deleted.get_or_insert(now);
        }
        match state_of(pod, nodes) {
            Some(NodeState::Silent) => true,
            Some(NodeState::Off) => false,
            _ => pod.deleted.is_none(),
        }
    });
    for number in (0..replicas).filter(|_| is_admitted) {
        let name = format!("{}-{number}", workload.name);
        if workload.pod(&name).is_none() {
            workload.pods.push(PodView { name, created: Some(now), ..PodView::default() });
        }
    }
}

fn bind(pod: &mut PodView, node: Option<&ManagementNode>) {
    if pod.node.is_none() {
        pod.node = node.map(|node| node.name.clone());
        pod.unschedulable = node.is_none().then(|| "no node is available".to_owned());
        pod.failure.clone_from(&pod.unschedulable);
    }
}

fn count(workload: &mut Workload) {
    workload.observed_generation = workload.generation;
    [workload.existing, workload.updated] = [workload.pods.len().try_into().unwrap(); 2];
    workload.updated -= workload.pods.iter().map(|pod| i32::from(pod.is_outdated)).sum::<i32>();
    workload.ready = workload.pods.iter().map(|pod| i32::from(pod.is_ready)).sum();
}

fn takes_pods(node: &ManagementNode) -> bool {
    node.state == NodeState::Ready && node.taints.is_empty()
}

/// Returns the state of a pod's node. A deleted Node counts as one that is off.
fn state_of(pod: &PodView, nodes: &[ManagementNode]) -> Option<NodeState> {
    let name = pod.node.as_ref()?;
    Some(nodes.iter().find(|node| node.name == *name).map_or(NodeState::Off, |node| node.state))
}

fn ordinal(pod: &PodView) -> usize {
    pod.name.rsplit('-').next().unwrap().parse().unwrap()
}
