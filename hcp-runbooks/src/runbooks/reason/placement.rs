//! The commands for a pod that gets no node, or cannot be stopped.

use std::fmt;

pub(crate) use hcp_etcd::internal::scheduling::Unplaced;

/// Returns the commands that give a pod a node.
pub(super) fn placing(cause: &Unplaced, cluster: impl fmt::Display) -> Vec<String> {
    match cause {
        Unplaced::Cordoned { node } => vec![format!("kubectl uncordon {node}")],
        Unplaced::VolumeLost { member, .. } => {
            vec![format!("hcpctl remedy replace-volume {cluster} {member}")]
        }
        _ => Vec::new(),
    }
}

/// Returns the command that confirms that a node is off. Kubernetes then removes its pods.
pub(super) fn fence(cluster: impl fmt::Display, node: &str) -> [String; 1] {
    [format!("hcpctl remedy confirm-node-off {cluster} {node}")]
}
