//! [`Rejoin`]: the way back for the members that a restore has left out.

use std::fmt;

use serde::Serialize;

use super::place::words_of;
use crate::kube::{KubeError, RepairObstacle};

/// The step that brings absent members back, once each has a node and a volume. `Display` describes the step.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "step")]
pub enum Rejoin {
    /// A repair replaces the members while etcd serves.
    Repair,
    /// The layout allows no repair, so all members must be restored again.
    SecondRestore,
    /// The layout could not be checked. A repair checks the layout again before any change.
    #[non_exhaustive]
    Unknown {
        /// The error.
        cause: String,
    },
}

const SECOND_RESTORE: &str =
    "stop etcd's clients, take a new backup, and restore that backup to all members";

impl Rejoin {
    pub(super) fn of(obstacles: &Result<Vec<RepairObstacle>, KubeError>) -> Self {
        // A person can provide these, but no repair knows a start script.
        let can_be_removed = |obstacle: &RepairObstacle| {
            use RepairObstacle::{NoNode, NoVolume, Permission};
            matches!(obstacle, Permission { .. } | NoNode | NoVolume)
        };
        match obstacles {
            Ok(all) if all.iter().all(can_be_removed) => Self::Repair,
            Ok(_) => Self::SecondRestore,
            Err(error) => Self::Unknown { cause: words_of(error) },
        }
    }
}

impl fmt::Display for Rejoin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Repair => f.write_str("repair the absent members"),
            Self::SecondRestore => write!(
                f,
                "members of this StatefulSet cannot be repaired automatically, so {SECOND_RESTORE}"
            ),
            Self::Unknown { cause } => write!(
                f,
                "repair the absent members. It could not be checked now whether this StatefulSet \
                 can be repaired safely ({cause}), but the repair checks that before it changes \
                 anything; if the repair refuses, {SECOND_RESTORE}"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{KubeError, Rejoin, RepairObstacle};

    #[test]
    fn a_repair_is_promised_only_for_a_layout_that_was_read() {
        let permission =
            || RepairObstacle::Permission { verb: "create".into(), resource: "pods".into() };
        assert_eq!(Rejoin::of(&Ok(Vec::new())), Rejoin::Repair);
        assert_eq!(Rejoin::of(&Ok(vec![permission(), RepairObstacle::NoVolume])), Rejoin::Repair);
        assert_eq!(
            Rejoin::of(&Ok(vec![permission(), RepairObstacle::Script])),
            Rejoin::SecondRestore
        );
        let unread = KubeError::Unsuitable { object: "kv".into(), problem: "is gone".into() };
        let step = Rejoin::of(&Err(unread)).to_string();
        assert!(step.contains("is gone") && step.contains("restore that backup"), "{step}");
    }
}
