//! The result of a recovery.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::effect::joined;
use super::reason::remedy_command;
use super::view::addresses::Addresses;

/// The fate of the nodes in a recovery. It depends on the platform.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Nodes {
    /// The instances or hosts run elsewhere. The new control plane adopts them.
    Adopted,
    /// The hosts of the platform Agent go on running, but the backup lacks their Agents.
    Unmanaged,
    /// The virtual machines of KubeVirt ran on the source.
    Lost,
}

/// The result of a recovery. Prints what is left for a person to do.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Recovered {
    /// The cluster, as `NAMESPACE/NAME`. Empty in a result that release 0.1.2 or older has recorded.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cluster: String,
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
    /// The nodes that have neither reported nor a machine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unheard: Vec<String>,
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

/// Returns the words for the names and addresses that must lead to the destination.
pub(crate) fn hosts(addresses: &Addresses) -> String {
    let all: Vec<_> = addresses.host_names.union(&addresses.of_node_ports).collect();
    if all.is_empty() { "the cluster's names".to_owned() } else { joined(all) }
}

impl Recovered {
    /// Returns `true` if nodes should have reported, and none has. **Such a recovery has not succeeded:**
    /// the control plane runs, but no workload does.
    #[must_use]
    pub fn has_no_node(&self) -> bool {
        let were_expected = self.nodes != Nodes::Lost && self.silent.len() + self.unheard.len() > 0;
        were_expected && self.adopted.is_empty() && self.without_machine.is_empty()
    }
}

impl fmt::Display for Nodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Adopted => {
                "A node that has joined after the backup has no Machine, and appears \
                only after a restart of its kubelet. Compare the nodes with your instances or \
                hosts."
            }
            Self::Unmanaged => {
                "The bare-metal hosts remain nodes of the cluster if they reach the new API, but \
                 no Machine manages them: the backup lacks their Agents, and the recovery cannot \
                 recreate them. The NodePools stay paused. Unpause one only if you want it to \
                 provision other hosts."
            }
            Self::Lost => {
                "The nodes were virtual machines on the source management cluster, and are lost \
                 with their disks. The NodePools stay paused: to get new nodes, remove \
                 spec.pausedUntil from each NodePool. Also delete the old Node objects in the \
                 hosted cluster."
            }
        })
    }
}

impl fmt::Display for Recovered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let namespace = &self.namespace;
        let cluster = if self.cluster.is_empty() { "NAMESPACE/NAME" } else { &self.cluster };
        if self.has_no_node() {
            writeln!(f, "No node has sent a heartbeat, so the cluster runs no workload yet.")?;
        }
        writeln!(
            f,
            "The control plane runs in {namespace}. Adopted nodes: {}.",
            self.adopted.len()
        )?;
        for SilentMachine { name, provider_id, .. } in &self.silent {
            writeln!(
                f,
                "Machine {name} ({}) stays paused: its node has not sent a heartbeat, or its Agent is missing.",
                provider_id.as_deref().unwrap_or("no instance")
            )?;
            for (case, verb) in [
                ("when its node is back", "adopt-machine"),
                ("if its instance is gone", "replace-machine"),
            ] {
                writeln!(f, "  next, {case}: {}", remedy_command(verb, cluster).arg(name))?;
            }
        }
        for node in &self.without_machine {
            writeln!(
                f,
                "Node {node} runs without a Machine, so no NodePool updates or removes it. You can \
                keep it, but must update or remove it yourself."
            )?;
        }
        for node in &self.unheard {
            writeln!(
                f,
                "Node {node} has not sent a heartbeat, and has no Machine, so no NodePool \
                replaces it. Check its instance or host yourself."
            )?;
        }
        for pool in &self.paused_pools {
            writeln!(f, "NodePool {pool} stays paused until you remove its spec.pausedUntil.")?;
        }
        self.nodes.fmt(f)
    }
}
