//! [`World`]: the instances, hosts and virtual machines of a bed, and the network between them and the APIs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::releases::Release;
use super::zone::Zone;

#[derive(Debug, Clone, Default)]
pub(super) struct SharedWorld(Arc<Mutex<World>>);

#[derive(Debug, Default)]
pub(super) struct World {
    /// The computers that run, by the names of their nodes.
    pub(super) running: BTreeMap<String, Instance>,
    /// The computers whose kubelets have registered. A kubelet does that only when it starts.
    pub(super) registered: BTreeSet<String>,
    /// All that was done to computers and disks.
    pub(super) log: Vec<String>,
    pub(super) network: Network,
    /// The Deployment whose pods never become ready, by side.
    pub(super) broken: BTreeMap<Ipv4Addr, String>,
}

#[derive(Debug, Clone)]
pub(super) struct Instance {
    /// The version of its kubelet.
    pub(super) kubelet: String,
    /// The address of the API. A kubelet never learns another one.
    pub(super) endpoint: Endpoint,
    /// `None` if the provider writes it into the Node.
    pub(super) provider_id: Option<String>,
}

#[derive(Debug, Clone)]
pub(super) struct Endpoint {
    /// A name, or the address of one management cluster's load balancer.
    pub(super) host: String,
    pub(super) port: u16,
}

/// A management cluster is known by the address of its hosted API.
#[derive(Debug, Default)]
pub(super) struct Network {
    pub(super) published: BTreeMap<Ipv4Addr, (Endpoint, Release)>,
    /// The management cluster to which the cluster's names lead.
    pub(super) named: Option<Ipv4Addr>,
    /// The records of the real external DNS. If it runs, they decide where the names point.
    pub(super) zone: Option<Zone>,
}

impl SharedWorld {
    /// Returns the condition that shows a started control plane on this side. With a broken
    /// Deployment, a new one never becomes `Available`.
    pub(super) fn started_condition(&self, side: Ipv4Addr) -> &'static str {
        if self.lock().broken.contains_key(&side) { "KubeAPIServerAvailable" } else { "Available" }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl World {
    /// Does nothing if a computer of this name runs.
    pub(super) fn start(&mut self, name: &str, instance: Instance) {
        if !self.running.contains_key(name) {
            self.registered.remove(name);
            self.running.insert(name.to_owned(), instance);
            self.log.push(format!("started {name}"));
        }
    }

    pub(super) fn terminate(&mut self, name: &str) {
        if self.running.remove(name).is_some() {
            self.log.push(format!("terminated {name}"));
        }
    }
}

impl Network {
    /// Returns a new computer for the cluster on this side, once that has an address.
    pub(super) fn instance_for(&self, side: Ipv4Addr) -> Option<Instance> {
        let (endpoint, release) = self.published.get(&side)?.clone();
        Some(Instance {
            kubelet: format!("v{}", release.kubernetes()),
            endpoint,
            provider_id: None,
        })
    }

    /// Returns the side that answers at this endpoint.
    pub(super) fn resolve(&self, endpoint: &Endpoint) -> Option<Ipv4Addr> {
        let side = endpoint.host.parse().ok().or(self.named)?;
        (self.published.get(&side)?.0.port == endpoint.port).then_some(side)
    }

    pub(super) fn withdraw(&mut self, side: Ipv4Addr) {
        self.published.remove(&side);
    }
}
