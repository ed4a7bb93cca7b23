//! [`MachineProvider`]: the machines of a pool, on any infrastructure.

use std::collections::BTreeMap;
use std::future::Future;

use futures_util::future::BoxFuture;
use hcp_core::api::NodePool;
use jiff::Timestamp;

use super::{ControllerError, PendingWrite};
use crate::rollout::Node;

/// Creates, updates and deletes the machines of node pools. [`ClusterApi`](super::ClusterApi) is the usual provider.
///
/// The controller may be killed after any write. It then lists the machines again and plans anew.
pub trait MachineProvider: Send + Sync + 'static {
    /// Reads the machines of a pool. The answer must include every earlier write of the provider, so do not read a cache.
    ///
    /// This changes nothing. Changes that are due go into [`Machines::writes`].
    fn list(
        &self,
        pool: &NodePool,
    ) -> impl Future<Output = Result<Machines, ControllerError>> + Send;

    /// Creates machines that run this revision.
    fn create(
        &self,
        pool: &NodePool,
        revision: &str,
        count: u32,
    ) -> impl Future<Output = Result<(), ControllerError>> + Send;

    /// Deletes a machine. Its pods have left or have run out of time, as `state.drain` tells. Do not wait for them again.
    fn delete(&self, machine: &Machine)
    -> impl Future<Output = Result<(), ControllerError>> + Send;

    /// Starts to update a drained machine in place.
    fn update(
        &self,
        machine: &Machine,
        revision: &str,
        now: Timestamp,
    ) -> impl Future<Output = Result<(), ControllerError>> + Send;
}

type Answer<'a, T> = BoxFuture<'a, Result<T, ControllerError>>;

/// A [`MachineProvider`] of any type. With it, the controller is compiled once, and not in every crate that uses it.
pub(super) trait AnyProvider: Send + Sync {
    fn list<'a>(&'a self, pool: &'a NodePool) -> Answer<'a, Machines>;
    fn create<'a>(&'a self, pool: &'a NodePool, revision: &'a str, count: u32) -> Answer<'a, ()>;
    fn delete<'a>(&'a self, machine: &'a Machine) -> Answer<'a, ()>;
    fn update<'a>(&'a self, it: &'a Machine, revision: &'a str, now: Timestamp) -> Answer<'a, ()>;
}

impl<P: MachineProvider> AnyProvider for P {
    fn list<'a>(&'a self, pool: &'a NodePool) -> Answer<'a, Machines> {
        Box::pin(MachineProvider::list(self, pool))
    }

    fn create<'a>(&'a self, pool: &'a NodePool, revision: &'a str, count: u32) -> Answer<'a, ()> {
        Box::pin(MachineProvider::create(self, pool, revision, count))
    }

    fn delete<'a>(&'a self, machine: &'a Machine) -> Answer<'a, ()> {
        Box::pin(MachineProvider::delete(self, machine))
    }

    fn update<'a>(&'a self, it: &'a Machine, revision: &'a str, now: Timestamp) -> Answer<'a, ()> {
        Box::pin(MachineProvider::update(self, it, revision, now))
    }
}

/// The machines of a pool.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Machines {
    /// The revision that the machines should run.
    pub revision: String,
    /// The machines, in any order.
    pub all: Vec<Machine>,
    /// The pause that applies to the machines, such as `spec.paused of Cluster prod`, or `None`.
    pub paused: Option<String>,
    /// The number of machines that somebody else keeps, by creating one for each that is deleted. A rollout can then add no extra
    /// machines. `None` if the controller creates machines.
    pub kept: Option<u32>,
    /// The nodes of other pools that somebody else drains, because their machines are being deleted since this time. They
    /// count for the limits on drains.
    pub leaving: BTreeMap<String, Timestamp>,
    /// The machines that need an update in place, but on whose nodes nothing would carry it out. They hold the rollout.
    pub without_daemon: Vec<String>,
    /// The changes that are due. Unless the pool is paused, the controller sends them with its own
    /// clients, and lists the machines again.
    pub writes: Vec<PendingWrite>,
    /// `true` if the deletion of a machine also evicts the pods that are labelled to stay, as Cluster
    /// API does before OpenShift 4.19. The drain then evicts them, within its limits and windows.
    pub evicts_skipped_pods: bool,
}

/// A machine.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Machine {
    /// The state of the machine. The controller itself reads what the cluster knows about the node: `ready`, `since`, `cordoned` and `drain`.
    /// If a node may stay ready during an update in place, set `since` to the start of its last update. The soak time then begins there.
    /// If the node has vanished, set `since` to that time, or to `Timestamp::MAX` until the time is known.
    pub state: Node,
    /// The name of the node, or `None` if the machine has not joined the cluster.
    pub node: Option<String>,
    /// The nodes that may be this machine's, although no record says so. As long as one of them responds, the controller does not delete
    /// the machine for having no node.
    pub possible_nodes: Vec<String>,
    /// The version of the object that was read. A write is refused if the object has changed since.
    pub resource_version: String,
}

impl Machine {
    /// A machine that has not joined the cluster.
    #[must_use]
    pub const fn new(state: Node) -> Self {
        Self { state, node: None, possible_nodes: Vec::new(), resource_version: String::new() }
    }
}
