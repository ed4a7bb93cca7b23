//! The notices of a recovery's plan, and its result.

use std::collections::BTreeSet;
use std::fmt;

use hcp_core::jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::table::Step;
use crate::runbooks::effect::joined;

/// The fate of the nodes in a recovery. It depends on the platform.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Nodes {
    /// The instances run elsewhere, as on AWS. The new control plane adopts them.
    Adopted,
    /// The hosts of the platform Agent go on running, but their Agents were on the source.
    Unmanaged,
    /// The virtual machines of KubeVirt ran on the source.
    Lost,
}

/// The result of a recovery. Prints what is left for a person to do.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Recovered {
    /// The control-plane namespace.
    pub namespace: String,
    /// The fate of the nodes.
    pub nodes: Nodes,
    /// The nodes whose machines were adopted.
    pub adopted: Vec<String>,
    /// The machines whose nodes have not reported. They stay paused.
    pub silent: Vec<SilentMachine>,
    /// The nodes that have reported, and have no machine.
    pub without_machine: Vec<String>,
    /// The node pools that stay paused.
    pub paused_pools: Vec<String>,
}

/// A machine of the backup whose node has not reported.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SilentMachine {
    /// The name of the `Machine`.
    pub name: String,
    /// Its instance, if it had one at the time of the backup.
    pub provider_id: Option<String>,
    /// The paused objects, as `kubectl` names them. The `Machine` comes first.
    pub objects: Vec<String>,
}

/// A fact that the caller must know before the recovery. It does not stop the run.
#[derive(Debug, PartialEq, Serialize)]
#[serde(tag = "id", content = "value", rename_all = "kebab-case")]
pub(crate) enum Notice {
    Nodes(Nodes),
    NewerSnapshot(Timestamp),
    NoHostName(String),
    PoolRollsOut(String),
    ExternalKey(String),
}

/// Returns the words for the names that DNS must lead to the destination.
pub(super) fn hosts(names: &BTreeSet<String>) -> String {
    if names.is_empty() { "the cluster's names".to_owned() } else { joined(names) }
}

impl fmt::Display for Nodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Adopted => "A node that has joined after the backup has no Machine, and shows only after a restart of its kubelet. \
                Compare the nodes with the instances in your cloud.",
            Self::Unmanaged => "The hosts stay nodes if they reach the new API, but no Machine looks after them: their Agents were \
                on the source. The pools stay paused, because they would install other hosts.",
            Self::Lost => "The nodes were virtual machines on the source, and are lost with their disks. The pools stay \
                paused: unpause them for new nodes, and delete the old Nodes.",
        })
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nodes(nodes) => nodes.fmt(f),
            Self::NewerSnapshot(time) => write!(
                f,
                "The store has a newer backup, of {time:.0}. You can restore it in place afterwards."
            ),
            Self::NoHostName(service) => write!(
                f,
                "{service} has no host name of its own. Nodes and users reach it only if you bring its old address here."
            ),
            Self::PoolRollsOut(pool) => write!(
                f,
                "NodePool {pool} was rolling out a change, and goes on replacing machines in step {}.",
                Step::AdoptMachines.number()
            ),
            Self::ExternalKey(key) => write!(
                f,
                "The key {key} is not in the backup. The destination must be able to use the same KMS."
            ),
        }
    }
}

impl fmt::Display for Recovered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let namespace = &self.namespace;
        writeln!(
            f,
            "The control plane runs in {namespace}. Adopted nodes: {}.",
            self.adopted.len()
        )?;
        for SilentMachine { name, provider_id, objects } in &self.silent {
            writeln!(
                f,
                "Machine {name} ({}) stays paused: its node has not reported.",
                provider_id.as_deref().unwrap_or("no instance")
            )?;
            writeln!(
                f,
                "  If its instance is gone, first:  kubectl -n {namespace} delete --wait=false machines.cluster.x-k8s.io/{name}"
            )?;
            writeln!(
                f,
                "  Then, or when its node is back:  kubectl -n {namespace} annotate {} cluster.x-k8s.io/paused-",
                objects.join(" ")
            )?;
        }
        for node in &self.without_machine {
            writeln!(f, "Node {node} runs without a Machine, so no pool updates or removes it.")?;
        }
        for pool in &self.paused_pools {
            writeln!(f, "NodePool {pool} stays paused until you remove its spec.pausedUntil.")?;
        }
        self.nodes.fmt(f)
    }
}
