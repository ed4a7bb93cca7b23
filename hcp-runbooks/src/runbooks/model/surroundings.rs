//! The controllers around a cluster on bare metal: the Assisted Service, its provider, Metal3, MCE and OVN.

use serde_json::json;

use super::samples;
use super::world::{Broken, SOURCE, World};
use crate::runbooks::data::decision::SiteView;
use crate::runbooks::data::view::hosts::Hosts;
use crate::runbooks::data::view::hub::{Attachment, HubChange};
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::network::NetworkPod;
use crate::runbooks::data::view::object::{Meta, Object, ObjectId};

impl World {
    /// Plays the provider, which takes any free host for a machine without an Agent.
    pub(super) fn agent_provider(&mut self, side: usize) {
        if !self.manages_machines(side) {
            return;
        }
        let view = &mut self.views.sites[side];
        let mut active = view.machines.iter().filter(|object| object.paused_by.is_none());
        let has_cluster = active.clone().any(|object| object.id().kind() == "AgentCluster");
        if has_cluster && view.cluster_deployments.is_empty() {
            view.cluster_deployments.push(samples::read("ClusterDeployment", "prod", json!({})));
        }
        let has_agent = |machine: &CapiObject| {
            view.hosts.agents.iter().any(|agent| agent.machine.as_ref() == Some(&machine.id().name))
        };
        if active.any(|machine| machine.has_host() && !has_agent(machine)) {
            self.break_promise(Broken::MachineCreated);
        }
    }

    /// Deletes objects in the namespace of the Agents.
    pub(super) fn delete_hosts(&mut self, side: usize, ids: &[ObjectId]) {
        let Hosts { agents, metal, environments, secrets, .. } = &mut *self.views.sites[side].hosts;
        let loses_node = agents.iter().any(|agent| ids.contains(agent.id()) && !agent.is_protected);
        let is_wiped = metal.iter().any(|host| ids.contains(host.id()) && host.is_attached);
        agents.retain(|agent| !ids.contains(agent.id()));
        metal.retain(|host| !ids.contains(host.id()));
        environments.retain(|environment| !ids.contains(environment.id()));
        secrets.retain(|secret| !ids.contains(&secret.id));
        if loses_node || is_wiped {
            self.break_promise(Broken::HostHarmed);
        }
    }

    /// Unbinds all Agents, or deletes them if the `ClusterDeployment` is preserved.
    pub(super) fn delete_cluster_deployment(&mut self, side: usize) {
        let view = &mut self.views.sites[side];
        let Some(deployment) = view.cluster_deployments.pop() else { return };
        let agents: Vec<_> = view.hosts.agents.iter().map(|agent| agent.id().clone()).collect();
        if !deployment.is_preserved && !agents.is_empty() {
            self.break_promise(Broken::HostHarmed);
        }
        self.delete_hosts(side, &agents);
    }

    /// The source's view has the hub's object.
    pub(super) fn change_hub(&mut self, change: &HubChange) {
        let Attachment::Found(cluster) = &mut *self.views.sites[SOURCE].attachment else { return };
        match change {
            HubChange::Shield => {
                cluster.shield =
                    Some(std::mem::replace(&mut cluster.created_via, "hive".to_owned()));
            }
            HubChange::Rehost => cluster.hosting.clone_from(&cluster.destination),
            HubChange::NoteRemoval(time) => cluster.removed_at = Some(*time),
            HubChange::Unshield => {
                cluster.created_via = cluster.shield.take().unwrap_or_default();
                cluster.removed_at = None;
            }
        }
    }

    /// Plays the addon of MCE. It notices the end of a `HostedCluster` within half a minute.
    pub(super) fn addon(&mut self, side: usize) {
        let has_lost_cluster = std::mem::take(&mut self.hidden[side].has_lost_cluster);
        if let Attachment::Found(cluster) = &*self.views.sites[SOURCE].attachment
            && has_lost_cluster
            && cluster.created_via != "hive"
        {
            self.break_promise(Broken::Detached);
        }
    }

    pub(super) fn delete_ovn_pods(&mut self, names: &[String]) {
        self.ovn.iter_mut().for_each(|pod| pod.is_deleted |= names.contains(&pod.name));
    }

    /// Replaces the deleted pods of OVN on the nodes that reach this side.
    pub(super) fn ovn(&mut self, side: usize) {
        let view = &mut self.views.sites[side];
        for pod in self.ovn.iter_mut().filter(|pod| pod.is_deleted) {
            if pod.node.as_ref().is_some_and(|node| view.live_nodes.contains(node)) {
                let name = format!("{}x", pod.name);
                *pod =
                    NetworkPod { name, created: Some(self.now), is_deleted: false, ..pod.clone() };
            }
        }
        view.network.pods.clone_from(&self.ovn);
    }
}

impl Hosts {
    pub(super) fn copy_from(&mut self, other: &Self, ids: &[ObjectId], run: &str) {
        fn add<T: Object + Clone>(
            copies: &mut Vec<T>,
            originals: &[T],
            (ids, run): (&[ObjectId], &str),
            meta: fn(&mut T) -> &mut Meta,
        ) {
            for mut copy in originals.iter().filter(|it| ids.contains(it.id())).cloned() {
                meta(&mut copy).run = Some(run.to_owned());
                copies.push(copy);
            }
        }
        add(&mut self.agents, &other.agents, (ids, run), |it| &mut it.meta);
        add(&mut self.metal, &other.metal, (ids, run), |it| &mut it.meta);
        add(&mut self.environments, &other.environments, (ids, run), |it| &mut it.meta);
        add(&mut self.secrets, &other.secrets, (ids, run), |it| it);
    }
}

pub(super) fn protect(view: &mut SiteView, ids: &[ObjectId]) {
    view.cluster_deployments.iter_mut().for_each(|it| it.is_preserved |= ids.contains(it.id()));
    view.hosts.agents.iter_mut().for_each(|it| it.is_protected |= ids.contains(it.id()));
    view.hosts.metal.iter_mut().for_each(|it| it.is_attached &= !ids.contains(it.id()));
}
