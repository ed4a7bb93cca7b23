//! Predicts whether the scheduler finds a node for a pod that starts again. Pure.
//!
//! A stopped pod frees its own processors and memory, so requests are not added up.

#![expect(
    missing_docs,
    clippy::exhaustive_structs,
    clippy::exhaustive_enums,
    clippy::must_use_candidate,
    reason = "only the crates of this workspace use these items"
)]

use std::fmt;

use k8s_openapi::api::core::v1::{NodeSelector, Pod};

use hcp_core::internal::placement::{CORDON, Demands, ManagementNode, NodeState};

/// The `PersistentVolume` of a member of etcd.
#[derive(Clone, Debug, Default)]
pub struct MemberVolume {
    pub member: String,
    pub name: String,
    pub affinity: Option<NodeSelector>,
}

/// The meaning for a restore of a member that would get no node.
#[derive(Clone, Debug, PartialEq)]
pub enum Consequence {
    /// The stop would end a serving member for good, or no majority would start.
    Refusal(Unplaced),
    /// No majority starts until members get new volumes.
    NeedsVolume(Unplaced),
    /// The majority serves without the member.
    LeftOut(Unplaced),
}

/// The reason why a pod gets no node.
#[derive(Clone, Debug, PartialEq)]
pub enum Unplaced {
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
    pub const fn remedy(&self) -> &'static str {
        match self {
            Self::Cordoned { .. } => "uncordon the node",
            Self::Tainted { .. } => "remove the cause of the taint, or remove the taint",
            Self::NotReady { .. } => "repair the node",
            Self::VolumeLost { .. } => {
                "bring the node back; or keep the old volume (reclaim policy Retain), and give the \
                 member a new volume"
            }
            Self::NoNode | Self::Rejected(_) => {
                "add a node or a volume that fits, or free resources on a node"
            }
        }
    }
}

impl fmt::Display for Unplaced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cordoned { node } => write!(f, "node {node} is cordoned"),
            Self::Tainted { node, taint } => write!(f, "node {node} has the taint {taint}"),
            Self::NotReady { node } => write!(f, "node {node} is not ready"),
            Self::VolumeLost { volume, .. } => {
                write!(f, "no running node can mount volume {volume}")
            }
            Self::NoNode => f.write_str("no node fits the pod's node selector and anti-affinity"),
            Self::Rejected(words) => write!(f, "the scheduler says: {words}"),
        }
    }
}

impl Consequence {
    /// `serves` says that the member is part of a quorum now, and `has_majority` that most members get a node.
    pub fn of(cause: Unplaced, serves: bool, has_majority: bool) -> Self {
        match cause {
            // It is the labels of the running member's node that have changed.
            Unplaced::VolumeLost { .. } if serves => Self::Refusal(Unplaced::NoNode),
            Unplaced::VolumeLost { .. } if !has_majority => Self::NeedsVolume(cause),
            _ if serves || !has_majority => Self::Refusal(cause),
            _ => Self::LeftOut(cause),
        }
    }
}

/// Returns the reason why the next pod of a member would get no node. `placed` has the name and the
/// node of each present pod.
pub fn obstacle_to_member(
    member: &str,
    demands: &Demands,
    nodes: &[ManagementNode],
    volumes: &[MemberVolume],
    placed: &[(&str, &str)],
) -> Option<Unplaced> {
    let is_dead = |node: &&ManagementNode| matches!(node.state, NodeState::Silent | NodeState::Off);
    let mut reaching: Vec<_> = nodes.iter().collect();
    for volume in volumes.iter().filter(|volume| volume.member == member) {
        reaching.retain(|node| node.matches(volume.affinity.as_ref()));
        if reaching.iter().all(is_dead) {
            return Some(Unplaced::VolumeLost {
                member: member.to_owned(),
                volume: volume.name.clone(),
            });
        }
    }
    let has_other =
        |node: &&ManagementNode| placed.iter().any(|(pod, at)| *pod != member && *at == node.name);
    let taken: Vec<_> = nodes.iter().filter(has_other).collect();
    reaching
        .retain(|node| placed.contains(&(member, &node.name)) || demands.is_apart(node, &taken));
    obstacle(demands, reaching.into_iter())
}

/// Returns `None` if one of the nodes takes the pod, or else the obstacle that is easiest to remove.
pub fn obstacle<'a>(
    demands: &Demands,
    nodes: impl Iterator<Item = &'a ManagementNode>,
) -> Option<Unplaced> {
    let mut easiest = Unplaced::NoNode;
    for candidate in nodes.filter(|node| demands.selects(node)) {
        let node = candidate.name.clone();
        let found = if candidate.state == NodeState::Ready {
            match demands.repelling(candidate)? {
                taint if taint.key == CORDON => Unplaced::Cordoned { node },
                taint => Unplaced::Tainted { node, taint: taint.key.clone() },
            }
        } else {
            Unplaced::NotReady { node }
        };
        if !matches!(easiest, Unplaced::Cordoned { .. }) {
            easiest = found;
        }
    }
    Some(easiest)
}

/// Returns the words with which the scheduler has rejected all nodes.
pub fn unschedulable(pod: &Pod) -> Option<&str> {
    let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
    let verdict = conditions.find(|found| found.reason.as_deref() == Some("Unschedulable"))?;
    verdict.message.as_deref()?.split(". ").next()
}
