//! Everything that acts besides the runbook. Each controller is late now and then.

use std::sync::LazyLock;

use hcp_core::jiff::SignedDuration;
use hcp_core::platform::PlatformType;
use serde_json::json;

use super::samples::{self, CLUSTER_API, DEPLOYMENTS, MACHINES};
use super::world::{Broken, DESTINATION, Data, SOURCE, World};
use crate::runbooks::data::effect::ScriptArguments;
use crate::runbooks::data::view::addresses::ExternalDns;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::{Meta, Object as _};
use crate::runbooks::data::view::roots::Availability;
use crate::runbooks::data::view::workloads::{Claim, DEPLOYMENT, PodView, Script, Workload};

impl World {
    pub(crate) fn settle(&mut self) {
        for _ in 0..12 {
            self.tick();
        }
    }

    /// Lets half a minute pass.
    pub(crate) fn tick(&mut self) {
        self.now += SignedDuration::from_secs(30);
        if self.is_still {
            return;
        }
        for side in [SOURCE, DESTINATION] {
            self.hidden[side].outage = self.hidden[side].outage.saturating_sub(1);
            self.addon(side);
            if self.views.sites[side].namespace.is_none() {
                continue;
            }
            // A pod that is ending still takes writes.
            if self.serves(side) && self.rng.bool() {
                self.write(side);
            }
            for controller in [Self::operators, Self::kubelets, Self::nodes, Self::cluster_api] {
                if self.rng.u8(..5) > 0 {
                    controller(self, side);
                }
            }
            if self.hidden[side].removes_pauses {
                self.views.sites[side].cluster().root.paused_until = None;
            }
            self.agent_provider(side);
            self.ovn(side);
        }
        let both = |is_active: fn(&Self, usize) -> bool| {
            is_active(self, SOURCE) && is_active(self, DESTINATION)
        };
        if both(Self::serves) || both(Self::manages_machines) {
            self.break_promise(Broken::TwoOwners);
        }
    }

    pub(crate) fn serves(&self, side: usize) -> bool {
        let view = &self.views.sites[side];
        view.etcd.health.revision.is_some() && view.workloads.serves_api()
    }

    pub(super) fn manages_machines(&self, side: usize) -> bool {
        let view = &self.views.sites[side];
        !view.reconciliation.is_paused
            && view.workloads.deployment(CLUSTER_API).is_some_and(|manager| manager.ready > 0)
            && view.machines.iter().any(|object| object.paused_by.is_none())
    }

    fn operators(&mut self, side: usize) {
        static PLANE: LazyLock<Meta> =
            LazyLock::new(|| samples::read("HostedControlPlane", "prod", json!({})));
        static ROUTER: LazyLock<Meta> =
            LazyLock::new(|| samples::read("Service", "router", json!({})));
        let serves = self.serves(side);
        let view = &mut self.views.sites[side];
        let Some(cluster) = &mut view.roots.cluster else { return };
        view.reconciliation.is_paused = cluster.root.paused_until.is_some();
        if view.reconciliation.is_paused {
            return;
        }
        // For 4.14 to 4.19, the operator first dials an API that has been available.
        if view.planes.is_empty() && cluster.has_been_available {
            return;
        }
        // Cluster API labels a control plane only if it runs, and its `Cluster` is not paused.
        if view.planes.is_empty() && view.machines.iter().all(|object| object.paused_by.is_some()) {
            view.unlabelled_planes.push(PLANE.clone());
        }
        let lacks_label =
            cluster.platform == PlatformType::KubeVirt && !view.unlabelled_planes.is_empty();
        let is_available = serves && !lacks_label;
        cluster.has_been_available |= is_available;
        cluster.availability =
            if is_available { Availability::Available } else { Availability::Unreported };
        if view.planes.is_empty() {
            view.planes.push(PLANE.clone());
        }
        if view.load_balancers.is_empty() && !cluster.addresses.has_only_node_ports {
            view.load_balancers.push(ROUTER.clone());
        }
        if view.workloads.others.is_empty() {
            view.workloads.others = DEPLOYMENTS
                .map(|(name, replicas)| samples::workload(DEPLOYMENT, name, replicas))
                .into();
        }
        for (workload, (_, replicas)) in view.workloads.others.iter_mut().zip(DEPLOYMENTS) {
            workload.scale(replicas);
        }
        let etcd = view.workloads.etcd.get_or_insert_with(|| samples::etcd_set(3));
        etcd.workload.scale(3);
        etcd.has_script = false;
        self.hidden[side].script = None;
        // The operator takes a pool without a version or without machines for a new one.
        let is_new = |pool: &crate::runbooks::data::view::roots::Pool| {
            !pool.has_version || view.machines.is_empty()
        };
        if view.roots.pools.iter().any(|pool| pool.root.paused_until.is_none() && is_new(pool)) {
            self.break_promise(Broken::MachineCreated);
        }
    }

    fn kubelets(&mut self, side: usize) {
        if self.hidden[side].url.is_some() {
            for preparer in &mut self.views.sites[side].workloads.preparers {
                preparer.pod.script = Script::Succeeded;
                preparer.is_done = !preparer.pod.has_ended;
            }
        }
        #[cfg(test)]
        if !self.views.sites[side].management_nodes.is_empty() {
            return self.run_pods_on_nodes(side);
        }
        let etcd = self.views.sites[side].workloads.etcd_workload();
        if let Some(etcd) = etcd.filter(|etcd| etcd.observed_generation < etcd.generation) {
            let starts =
                etcd.pods.iter().all(|pod| pod.script == Script::Running) && etcd.replicas > 0;
            if !starts || self.run_script(side) {
                let view = &mut self.views.sites[side];
                view.etcd_set().workload.converge();
                if starts && view.claims.is_empty() {
                    view.claims.push(Claim { name: "data-etcd-0".to_owned(), ..Claim::default() });
                }
                self.show_data(side);
            } else {
                self.views.sites[side].etcd_set().workload.pods =
                    vec![PodView { script: Script::Running, ..PodView::default() }];
            }
        }
        for workload in &mut self.views.sites[side].workloads.others {
            if workload.observed_generation < workload.generation {
                workload.converge();
            }
        }
    }

    /// Plays `restore_member.sh`. Returns `false` if the download fails.
    pub(super) fn run_script(&mut self, side: usize) -> bool {
        let hidden = &mut self.hidden[side];
        let Some(script) = hidden.script.clone() else { return true };
        if script.undo {
            hidden.data = hidden.replaced.remove(&script.directory).unwrap_or(hidden.data);
        } else if hidden.url.as_ref() == Some(&script.backup) {
            self.put_in_place(side, &script);
        } else {
            return hidden.replaced.contains_key(&script.directory);
        }
        true
    }

    /// Gives the members the data of the script's backup, unless they have got them before.
    pub(super) fn put_in_place(&mut self, side: usize, script: &ScriptArguments) {
        let hidden = &mut self.hidden[side];
        if !hidden.replaced.contains_key(&script.directory) {
            let (_, saved) =
                self.store.iter().rfind(|(backup, _)| *backup == script.backup).unwrap();
            hidden.replaced.insert(script.directory.clone(), hidden.data);
            hidden.data = Data { revision: script.revision, ..*saved };
        }
    }

    pub(crate) fn restart_dns(&mut self, side: usize) {
        self.hidden[side].has_stale_zone = false;
        if let ExternalDns::Installed { cache: Some(cache), .. } =
            &mut *self.views.sites[side].external_dns
        {
            cache.emptied = Some(self.now);
        }
    }

    /// DNS changes only when the side that it leads to has no load balancer. A person leads the
    /// address of node ports to the side that serves, where nodes call the ports that they know.
    fn nodes(&mut self, side: usize) {
        let view = &self.views.sites[side];
        let has_ports = view.plane_settings.iter().any(|service| !service.node_ports.is_empty());
        let is_published = !view.load_balancers.is_empty() || (has_ports && self.serves(side));
        let is_free = self.views.sites[self.dns].load_balancers.is_empty();
        let has_cache = matches!(*view.external_dns, ExternalDns::Installed { cache: Some(_), .. });
        self.hidden[side].has_stale_zone |= has_cache && !is_free && self.dns != side;
        if is_published && is_free && !self.hidden[side].has_stale_zone {
            self.dns = side;
        }
        let arrive = self.dns == side && self.serves(side);
        let view = &mut self.views.sites[side];
        view.listening_since.get_or_insert(self.now);
        if !arrive {
            view.live_nodes.clear();
        } else if view.live_nodes.is_empty() {
            *view.first_heartbeat = Some(self.now);
            view.live_nodes.extend(self.nodes.iter().copied().map(str::to_owned));
        }
        // The restored data show ready nodes, whether or not they reach this side.
        let reporting = view
            .machines
            .iter()
            .filter(|object| object.paused_by.is_none() && object.node.is_some());
        for pool in view.roots.pools.iter_mut().filter(|pool| pool.root.paused_until.is_none()) {
            pool.ready_nodes = reporting.clone().count().try_into().unwrap();
        }
    }

    fn cluster_api(&mut self, side: usize) {
        if !self.manages_machines(side) {
            return;
        }
        let objects = &self.views.sites[side].machines;
        let has_dead_node = |object: &CapiObject| {
            object.paused_by.is_none()
                && object.node.as_deref().is_some_and(|node| {
                    !self.nodes.contains(&node)
                        || !self.views.sites[side].live_keys.nodes.contains(node)
                })
        };
        let nodes_look_dead =
            (self.dns != side || objects.iter().any(has_dead_node)) && self.serves(side);
        let count = objects.iter().filter(|object| object.node.is_some()).count();
        let mut active = objects.iter().filter(|object| object.paused_by.is_none());
        let broken = active.find_map(|object| match object.id().kind() {
            "Machine" if object.meta.is_deleted => Some(Broken::MachineDeleted),
            "MachineHealthCheck" if nodes_look_dead => Some(Broken::MachineDeleted),
            "MachineSet" if count < MACHINES.len() => Some(Broken::MachineCreated),
            _ => None,
        });
        self.broken = self.broken.or(broken);
    }
}

impl Workload {
    pub(crate) fn scale(&mut self, replicas: i32) {
        if self.replicas != replicas {
            self.stopped_replicas = (replicas == 0).then_some(self.replicas);
            self.replicas = replicas;
            self.generation += 1;
        }
    }

    fn converge(&mut self) {
        self.observed_generation = self.generation;
        [self.existing, self.updated, self.ready] = [self.replicas; 3];
        let pod = PodView { is_ready: true, script: Script::Succeeded, ..PodView::default() };
        self.pods.retain(|pod| pod.script != Script::Running);
        self.pods.resize(self.replicas.try_into().unwrap(), pod);
        for (index, pod) in self.pods.iter_mut().enumerate() {
            if pod.name.is_empty() {
                pod.name = format!("{}-{index}", self.name);
            }
        }
    }
}
