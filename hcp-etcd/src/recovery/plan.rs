//! [`Plan`]: the next action of a recovery with its reasons, as plain data.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::snapshot::Comparison;
use crate::time::{after, whole_seconds};
use crate::topology::{ClusterId, MemberId, MemberName};

use super::maintenance_call::Maintenance;
use super::reason::Reason;

/// The greatest age at which a snapshot can be used to replace a member.
const SNAPSHOT_MAX_AGE: Duration = Duration::from_secs(10 * 60);

/// The next action, and its reasons. [`plan`](super::plan) creates it.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The action.
    pub action: Action,
    /// The reasons, most important first.
    pub reasons: Vec<Reason>,
}

/// The next action.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Do nothing, because the cluster is healthy.
    Nothing,
    /// Observe again at this time, or earlier. The problem may pass by itself.
    WaitUntil(Timestamp),
    /// Start the member's process again with its current data.
    Restart(MemberName),
    /// Set the member's data aside, and let it copy the data of the other members.
    Replace(Replacement),
    /// Free space through this member.
    Maintain(MemberName, Maintenance),
    /// Restore a backup, because a quorum has lost its data.
    NeedsRestore,
    /// Ask a person, because no action is both safe and known to help.
    NeedsHuman,
}

/// The steps that remain until the member is a healthy voter again. Steps that are done are left out, whoever did them.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// The member.
    pub member: MemberName,
    /// The remaining steps, in order.
    pub steps: Vec<Step>,
}

/// A step of a replacement. The next observation shows if it is done.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Take a snapshot of a healthy member, verify it, and compare the failed member's data with it.
    Snapshot {
        /// The healthy member.
        from: MemberName,
    },
    /// Move leadership away from the member.
    MoveLeader {
        /// The next leader.
        to: MemberName,
    },
    /// Take the member out of the member list.
    Remove {
        /// The id that is removed.
        id: MemberId,
    },
    /// Add the member to the member list as a learner.
    AddLearner,
    /// Set the member's data aside, and start it without data.
    StartFresh,
    /// Wait until the member has caught up.
    CatchUp,
    /// Make the member a voter.
    Promote,
    /// Prove that all members are healthy, and agree on the data.
    Verify,
}

/// The facts about a verified snapshot that a plan needs.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotRecord {
    /// The cluster that the snapshot comes from.
    pub cluster_id: ClusterId,
    /// The start of the snapshot.
    pub taken_at: Timestamp,
    /// The time of the verification, or of the last comparison with data. The age of the snapshot counts from this
    /// time.
    pub verified_at: Timestamp,
    /// The results of comparing members' data with the snapshot, by [`ProcessObservation::data_id`].
    ///
    /// [`ProcessObservation::data_id`]: crate::health::ProcessObservation::data_id
    pub contents: BTreeMap<String, Comparison>,
}

impl Plan {
    pub(super) const fn new(action: Action, reasons: Vec<Reason>) -> Self {
        Self { action, reasons }
    }

    /// Returns `true` if the plan waits for a person to act.
    #[must_use]
    pub const fn is_refusal(&self) -> bool {
        matches!(self.action, Action::NeedsRestore | Action::NeedsHuman)
    }

    /// Returns the member on which the plan acts.
    #[must_use]
    pub const fn member(&self) -> Option<&MemberName> {
        match &self.action {
            Action::Restart(member)
            | Action::Replace(Replacement { member, .. })
            | Action::Maintain(member, _) => Some(member),
            _ => None,
        }
    }
}

impl Replacement {
    pub(super) const fn new(member: MemberName, steps: Vec<Step>) -> Self {
        Self { member, steps }
    }
}

impl SnapshotRecord {
    /// Creates the record of a snapshot that was not compared with any data yet.
    #[must_use]
    pub const fn new(cluster_id: ClusterId, taken_at: Timestamp, verified_at: Timestamp) -> Self {
        Self { cluster_id, taken_at, verified_at, contents: BTreeMap::new() }
    }

    /// Returns `true` if the snapshot was taken after `end`, when the data ended. An older one lacks the last writes.
    pub(super) fn covers(&self, end: Option<Timestamp>) -> bool {
        end.is_none_or(|end| self.taken_at >= end)
    }

    /// Returns `true` if the snapshot is of this cluster, and recent enough to replace a member.
    pub(super) fn is_fresh(&self, cluster_id: Option<ClusterId>, now: Timestamp) -> bool {
        Some(self.cluster_id) == cluster_id
            && self.taken_at <= now
            && now < after(self.verified_at, SNAPSHOT_MAX_AGE)
    }
}

impl Action {
    /// The names of all actions.
    pub const NAMES: [&str; 7] =
        ["nothing", "wait-until", "restart", "replace", "maintain", "needs-restore", "needs-human"];

    /// Returns the action's name, as in JSON and in metrics labels.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Self::WaitUntil(_) => "wait-until",
            Self::Restart(_) => "restart",
            Self::Replace(_) => "replace",
            Self::Maintain(..) => "maintain",
            Self::NeedsRestore => "needs-restore",
            Self::NeedsHuman => "needs-human",
        }
    }
}

impl Step {
    /// Returns the step's name, as in JSON, logs and metrics labels.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Snapshot { .. } => "snapshot",
            Self::MoveLeader { .. } => "move-leader",
            Self::Remove { .. } => "remove",
            Self::AddLearner => "add-learner",
            Self::StartFresh => "start-fresh",
            Self::CatchUp => "catch-up",
            Self::Promote => "promote",
            Self::Verify => "verify",
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Snapshot { from } => write!(
                f,
                "snapshot {from}, and compare any old data with \
                that snapshot"
            ),
            Self::MoveLeader { to } => write!(f, "move leadership to {to}"),
            Self::Remove { id } => write!(f, "remove {id} from the member list"),
            Self::AddLearner => f.pad("add it as a learner"),
            Self::StartFresh => f.pad("set any old data aside, and start it without data"),
            Self::CatchUp => f.pad("wait until it has caught up"),
            Self::Promote => f.pad("promote it to voter"),
            Self::Verify => f.pad("verify that all members have the same data"),
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nothing => f.pad("nothing to do"),
            Self::WaitUntil(at) => {
                write!(f, "wait until {}; a running repair then decides again", whole_seconds(*at))
            }
            Self::Restart(member) => write!(f, "restart {member}"),
            Self::Replace(replacement) => write!(f, "replace {}", replacement.member),
            Self::Maintain(member, call) => write!(f, "{member}: {call}"),
            Self::NeedsRestore => f.pad("needs a restore from backup"),
            Self::NeedsHuman => f.pad("needs a human"),
        }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "plan: {}", self.action)?;
        for reason in &self.reasons {
            writeln!(f, "  because {reason}")?;
        }
        if let Action::Replace(replacement) = &self.action {
            for (number, step) in (1..).zip(&replacement.steps) {
                writeln!(f, "  {number:2}. {step}")?;
            }
        }
        Ok(())
    }
}
