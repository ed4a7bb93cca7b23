//! [`ScalePlan`]: the patch of each pool, and what a person should know before it.

use std::fmt;

use hcp_core::api::NodePool;
use hcp_core::jiff::Timestamp;
use hcp_core::pause::upstream;
use hcp_core::platform::PlatformType;
use hcp_core::{GoDuration, Printable};
use hcp_nodepool::scale;
use kube::ResourceExt as _;
use serde::{Deserialize as _, Serialize};
use serde_json::{Value, json};

use super::drain_timeout::{self, DrainTimeout};
use super::error::ScaleError;
use crate::GitOps;

/// The size that pools should get.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Goal {
    /// No nodes. Each pool records its size, or the bounds of its autoscaler.
    Zero {
        /// Replaces `nodeDrainTimeout` until the way back.
        drain_timeout: Option<DrainTimeout>,
    },
    /// The recorded size and drain timeout. A value that somebody has changed since stays.
    Previous,
}

/// The changes of one pool, or of all pools of a cluster.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ScalePlan {
    /// The pools, which belong to one cluster.
    pub pools: Vec<PoolChange>,
}

/// The change of one pool. `Display` prints one line.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct PoolChange {
    /// The namespace of the pool and of its cluster.
    pub namespace: String,
    /// The name of the pool.
    pub name: String,
    /// The name of the `HostedCluster`.
    pub cluster: String,
    /// The present size.
    pub from: Size,
    /// The size after the patch.
    pub to: Size,
    /// The merge patch, or `None` if the pool needs none. It fits only the version that was read.
    pub patch: Option<Value>,
    /// The things that a person should know first.
    pub cautions: Vec<Caution>,
    #[serde(skip)]
    pub(super) goal: Goal,
    #[serde(skip)]
    pub(super) uid: Option<String>,
    #[serde(skip)]
    pub(super) is_being_deleted: bool,
}

/// The number of nodes that a pool asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
#[non_exhaustive]
pub enum Size {
    /// This many.
    Fixed(u32),
    /// The autoscaler decides.
    Autoscaled {
        /// The smallest number.
        min: u32,
        /// The largest number.
        max: u32,
    },
}

/// A consequence of a change, or an obstacle to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Caution {
    /// The pool goes to zero, and its drains have no time limit.
    NoDrainTimeout,
    /// The operator ignores the pool for now.
    Paused,
    /// The hosts of a pool on bare metal become free.
    UnbindsHosts,
    /// A pool on bare metal takes free hosts.
    InstallsHosts,
    /// The pool should get its size back, but is empty, and has none recorded.
    NothingRecorded,
    /// A [`GitOps`] controller owns the pool, and may set its size back.
    OwnedByGitOps,
}

impl ScalePlan {
    /// Returns `true` if the pools should get their nodes back, but none has a size to go back to.
    #[must_use]
    pub fn brings_no_nodes_back(&self) -> bool {
        self.pools.iter().all(|pool| pool.cautions.contains(&Caution::NothingRecorded))
    }
}

impl PoolChange {
    /// Plans the change of one pool.
    ///
    /// # Errors
    /// [`ScaleError`] if a record on the pool cannot be read.
    pub fn plan(pool: &NodePool, goal: &Goal, now: Timestamp) -> Result<Self, ScaleError> {
        let patch = patch(pool, goal)?;
        let after = patch.as_ref().map_or_else(|| pool.clone(), |patch| patched(pool, patch));
        Ok(Self {
            namespace: pool.namespace().unwrap_or_default(),
            name: pool.name_any(),
            cluster: pool.spec.cluster_name.clone(),
            from: Size::of(pool),
            to: Size::of(&after),
            patch,
            cautions: cautions(pool, &after, goal, now),
            goal: goal.clone(),
            uid: pool.uid(),
            is_being_deleted: pool.metadata.deletion_timestamp.is_some(),
        })
    }

    pub(super) fn id(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }
}

impl Size {
    pub(super) const ZERO: Self = Self::Fixed(0);

    pub(super) fn of(pool: &NodePool) -> Self {
        let count = |value: i32| u32::try_from(value).unwrap_or_default();
        if let Some(bounds) = &pool.spec.auto_scaling {
            return Self::Autoscaled { min: count(bounds.min), max: count(bounds.max) };
        }
        let own = || pool.annotations().get(scale::REPLICAS)?.parse().ok();
        let in_spec = pool.spec.replicas.map(count).filter(|replicas| *replicas > 0);
        Self::Fixed(in_spec.or_else(own).unwrap_or_default())
    }

    pub(super) const fn least(self) -> u32 {
        match self {
            Self::Fixed(least) | Self::Autoscaled { min: least, .. } => least,
        }
    }
}

/// The size and the timeout go into one patch. Cluster API then passes the timeout on to the
/// machines before it deletes them; its version 1.5 does not update a deleted machine.
fn patch(pool: &NodePool, goal: &Goal) -> Result<Option<Value>, ScaleError> {
    let of_size = match goal {
        Goal::Zero { .. } => scale::to_zero(pool),
        Goal::Previous => scale::restore(pool)?,
    };
    let mut patch = of_size.map_or(Value::Null, |patch| patch.merge_patch());
    match goal {
        Goal::Zero { drain_timeout: Some(timeout) } => timeout.set(pool, &mut patch)?,
        Goal::Zero { drain_timeout: None } => {}
        Goal::Previous => drain_timeout::restore(pool, &mut patch)?,
    }
    if patch.is_null() {
        return Ok(None);
    }
    if let Some(version) = pool.resource_version() {
        patch["metadata"]["resourceVersion"] = json!(version);
    }
    Ok(Some(patch))
}

/// Returns the pool with the size and the drain timeout of a patch.
fn patched(pool: &NodePool, patch: &Value) -> NodePool {
    let mut pool = pool.clone();
    let spec = &patch["spec"];
    if let Some(replicas) = spec.get("replicas") {
        pool.spec.replicas = i32::deserialize(replicas).ok();
        pool.spec.auto_scaling = serde_json::from_value(spec["autoScaling"].clone()).ok();
    }
    if let Some(timeout) = spec.get("nodeDrainTimeout") {
        pool.spec.node_drain_timeout = GoDuration::deserialize(timeout).ok();
    }
    if let Some(own) = patch["metadata"]["annotations"][scale::REPLICAS].as_str() {
        pool.annotations_mut().insert(scale::REPLICAS.to_owned(), own.to_owned());
    }
    pool
}

fn cautions(before: &NodePool, after: &NodePool, goal: &Goal, now: Timestamp) -> Vec<Caution> {
    let was_empty = Size::of(before) == Size::ZERO;
    let is_empty = Size::of(after) == Size::ZERO;
    let empties = !was_empty && is_empty;
    let is_metal = before.spec.platform.kind == PlatformType::Agent;
    let has_limit = drain_timeout::is_limit(after.spec.node_drain_timeout.as_ref());
    let pause = before.spec.paused_until.as_deref();
    let is_owned = GitOps::of_spec(&before.metadata).is_some();
    let all = [
        (is_owned && Size::of(before) != Size::of(after), Caution::OwnedByGitOps),
        (empties && !has_limit, Caution::NoDrainTimeout),
        (upstream::is_paused(pause, now), Caution::Paused),
        (is_metal && empties, Caution::UnbindsHosts),
        (is_metal && was_empty && !is_empty, Caution::InstallsHosts),
        (*goal == Goal::Previous && is_empty, Caution::NothingRecorded),
    ];
    all.into_iter().filter_map(|(applies, caution)| applies.then_some(caution)).collect()
}

impl fmt::Display for ScalePlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for pool in &self.pools {
            writeln!(f, "{pool}")?;
            pool.cautions.iter().try_for_each(|caution| writeln!(f, "  warning: {caution}"))?;
        }
        Ok(())
    }
}

impl fmt::Display for PoolChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodePool {}", Printable::new(&self.id()))?;
        if self.from == self.to {
            write!(f, " keeps its size of {}", self.to)?;
        } else {
            write!(f, " goes from {} to {}", self.from, self.to)?;
        }
        match self.patch.as_ref().and_then(|patch| patch["spec"].get("nodeDrainTimeout")) {
            Some(Value::String(timeout)) => write!(f, ", with a drain timeout of {timeout}"),
            Some(_) => f.write_str(", without a drain timeout"),
            None => Ok(()),
        }
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fixed(1) => f.write_str("1 node"),
            Self::Fixed(count) => write!(f, "{count} nodes"),
            Self::Autoscaled { min, max } => write!(f, "{min}-{max} nodes (autoscaled)"),
        }
    }
}

impl fmt::Display for Caution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoDrainTimeout => {
                "without a drain timeout, a PodDisruptionBudget can block the removal of a node \
                 for ever"
            }
            Self::Paused => "the pool is paused, so its nodes change only after the pause",
            Self::UnbindsHosts => {
                "this unbinds the pool's hosts (Agents) from the cluster. They boot into the \
                 discovery image, and any pool can then take them and overwrite their disks"
            }
            Self::OwnedByGitOps => {
                "Argo CD, Flux or ACM owns this pool. If that tool sets the size back, this \
                 change does not last, and its only effect is that nodes are deleted and created; \
                 change the size in the manifest that the tool applies instead"
            }
            Self::InstallsHosts => "this reinstalls free hosts",
            Self::NothingRecorded => "no earlier size is recorded, so the pool stays empty; to get nodes, set spec.replicas of the NodePool",
        })
    }
}
