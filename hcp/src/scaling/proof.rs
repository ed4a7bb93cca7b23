//! Judges whether a pool has its size.
//!
//! `status.replicas` of a `NodePool` counts only the available machines. It is 0 while drains still
//! hang and instances still cost money, so the proof needs the objects of Cluster API.

use std::fmt;

use hcp_core::api::NodePool;
use hcp_core::jiff::Timestamp;
use hcp_core::platform::PlatformType;
use hcp_core::{NODE_POOL, Printable};
use hcp_nodepool::diagnosis::{Diagnosis, Observation, Part, State, diagnose};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde::Serialize;

use super::plan::{PoolChange, Size};

/// The state of all pools of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ScaleReport {
    /// The pools, in the order of the plan.
    pub pools: Vec<PoolReport>,
}

/// The state of one pool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PoolReport {
    /// `NAMESPACE/NAME`.
    pub pool: String,
    /// The size of the plan.
    pub wanted: Size,
    /// The verdict.
    #[serde(flatten)]
    pub standing: Standing,
}

/// The verdict about a pool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "standing", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Standing {
    /// The pool has no machine left, or it has enough nodes and all are healthy.
    Reached {
        /// The number of nodes.
        nodes: usize,
    },
    /// Machines are still to come or to go.
    UnderWay {
        /// The number of machines, also those that are being deleted.
        machines: usize,
        /// The things that the pool waits for.
        diagnosis: Diagnosis,
    },
    /// The pool or its machines could not be read. The next look may work.
    Unread {
        /// The error.
        why: String,
    },
    /// Somebody else has deleted the pool, or has given it another size.
    Overruled,
    /// HyperShift creates no machines on this platform, so nothing can prove the size.
    NoMachines,
}

impl PoolChange {
    /// Compares a pool and its machines with this change. `pool` is `None` if it does not exist.
    #[must_use]
    pub fn judge(&self, pool: Option<&NodePool>, seen: &Observation, now: Timestamp) -> PoolReport {
        self.report(match pool.filter(|pool| pool.uid() == self.uid) {
            // The finalizer of a pool waits for its machines.
            None if self.is_being_deleted => Standing::Reached { nodes: 0 },
            Some(pool) if Size::of(pool) == self.to => self.by_machines(pool, seen, now),
            _ => Standing::Overruled,
        })
    }

    pub(super) fn report(&self, standing: Standing) -> PoolReport {
        PoolReport { pool: self.id(), wanted: self.to, standing }
    }

    fn by_machines(&self, pool: &NodePool, seen: &Observation, now: Timestamp) -> Standing {
        if pool.spec.platform.kind == PlatformType::None {
            return Standing::NoMachines;
        }
        let mut diagnosis = diagnose(pool, seen, now);
        if let Some(unread) = diagnosis.unchecked.iter().find(|gap| gap.part == Part::Machines) {
            return Standing::Unread { why: unread.why.clone() };
        }
        // The proof does not need the hosted cluster: Cluster API reports the health of each node.
        diagnosis.unchecked.retain(|gap| gap.part != Part::HostedCluster);
        let id = self.id();
        let is_ours = |object: &&DynamicObject| {
            object.annotations().get(NODE_POOL) == Some(&id)
                || object.data["spec"]["template"]["metadata"]["annotations"][NODE_POOL] == id
        };
        let machines: Vec<_> = seen.machines.iter().filter(is_ours).collect();
        let nodes = machines.iter().filter(|machine| has_node(machine)).count();
        let is_reached = if self.to == Size::ZERO {
            // An owner that still asks for machines would create new ones.
            let mut owners = seen.deployments.iter().chain(&seen.sets).filter(is_ours);
            machines.is_empty() && owners.all(|owner| owner.data["spec"]["replicas"] == 0)
        } else {
            nodes >= self.to.least() as usize && diagnosis.state == State::Settled
        };
        if is_reached {
            Standing::Reached { nodes }
        } else {
            Standing::UnderWay { machines: machines.len(), diagnosis }
        }
    }
}

impl ScaleReport {
    /// Returns `true` if each pool is proved to have its size.
    #[must_use]
    pub fn is_reached(&self) -> bool {
        self.pools.iter().all(|pool| matches!(pool.standing, Standing::Reached { .. }))
    }

    /// Returns `true` if waiting can still change the verdict about a pool.
    pub(super) fn is_open(&self) -> bool {
        let mut standings = self.pools.iter().map(|pool| &pool.standing);
        standings.any(|own| matches!(own, Standing::UnderWay { .. } | Standing::Unread { .. }))
    }
}

fn has_node(machine: &DynamicObject) -> bool {
    machine.metadata.deletion_timestamp.is_none() && machine.data["status"]["nodeRef"].is_object()
}

impl fmt::Display for ScaleReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.pools.iter().try_for_each(|pool| writeln!(f, "{pool}"))
    }
}

impl fmt::Display for PoolReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let wanted = self.wanted;
        write!(f, "NodePool {} ", Printable::new(&self.pool))?;
        match &self.standing {
            Standing::Reached { nodes: 0 } => f.write_str("has no machines"),
            Standing::Reached { nodes: 1 } => f.write_str("has 1 healthy node"),
            Standing::Reached { nodes } => write!(f, "has {nodes} healthy nodes"),
            Standing::UnderWay { machines, diagnosis } => {
                write!(f, "is scaling to {wanted}; machines: {machines}")?;
                // The first line repeats the name of the pool.
                diagnosis.to_string().lines().skip(1).try_for_each(|line| write!(f, "\n{line}"))
            }
            Standing::Unread { why } => write!(f, "was not checked: {}", Printable::new(why)),
            Standing::Overruled => write!(
                f,
                "no longer asks for {wanted}; find out who has changed it, such as Argo CD or Flux"
            ),
            Standing::NoMachines => f.write_str(
                "has the requested size in its spec, but its nodes were not checked: on the \
                 platform None, you add and remove the nodes yourself",
            ),
        }
    }
}
