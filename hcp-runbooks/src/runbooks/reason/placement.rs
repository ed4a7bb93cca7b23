//! [`Unplaced`]: the reason why a pod gets no node, and the way out.

use std::fmt;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Unplaced {
    Cordoned {
        node: String,
    },
    Tainted {
        node: String,
        taint: String,
    },
    NotReady {
        node: String,
    },
    /// Each node that reaches the volume of this member is off, or has been deleted.
    VolumeLost {
        member: String,
        volume: String,
    },
    /// No node has the labels that the template asks for.
    NoNode,
    /// The words of the scheduler.
    Rejected(String),
}

impl Unplaced {
    pub(crate) const fn remedy(&self) -> &'static str {
        match self {
            Self::Cordoned { .. } => "uncordon the node",
            Self::Tainted { .. } => "remove the cause of the taint, or the taint",
            Self::NotReady { .. } => "repair the node",
            Self::VolumeLost { .. } => {
                "bring the node back; or keep the old volume, and give the member a new one"
            }
            Self::NoNode | Self::Rejected(_) => {
                "add a node or a volume that fits, or free resources on a node"
            }
        }
    }

    /// Returns the commands of the remedy.
    pub(crate) fn commands(&self, cluster: impl fmt::Display) -> Vec<String> {
        match self {
            Self::Cordoned { node } => vec![format!("kubectl uncordon {node}")],
            Self::VolumeLost { member, .. } => {
                vec![format!("hcpctl remedy replace-volume {cluster} {member}")]
            }
            _ => Vec::new(),
        }
    }
}

impl fmt::Display for Unplaced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cordoned { node } => write!(f, "node {node} is cordoned"),
            Self::Tainted { node, taint } => write!(f, "node {node} has the taint {taint}"),
            Self::NotReady { node } => write!(f, "node {node} is not ready"),
            Self::VolumeLost { volume, .. } => write!(f, "no running node reaches volume {volume}"),
            Self::NoNode => f.write_str("no node fits its selector and its anti-affinity"),
            Self::Rejected(words) => write!(f, "the scheduler says: {words}"),
        }
    }
}

/// Returns the command that confirms that a node is off. Kubernetes then removes its pods.
pub(super) fn fence(cluster: impl fmt::Display, node: &str) -> [String; 1] {
    [format!("hcpctl remedy confirm-node-off {cluster} {node}")]
}
