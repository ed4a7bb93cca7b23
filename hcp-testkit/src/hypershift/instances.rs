//! [`World`]: the instances, hosts and virtual machines of a bed, and the network between them and the APIs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::network::{Endpoint, Network};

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
