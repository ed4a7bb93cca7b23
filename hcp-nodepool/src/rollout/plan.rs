//! The plan of a rollout: actions as plain data, each with its reason.

use std::fmt;

use hcp_core::{Finding, JsonPath, Severity};
use jiff::Timestamp;
use serde::Serialize;

use super::rule::few;
use super::{NodeCounts, Observed, RolloutRule};

/// The actions that are due now. Made by [`plan`](super::plan).
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Plan {
    /// The name of the pool.
    pub pool: String,
    /// The revision that the nodes should run.
    pub revision: String,
    /// The number of nodes that the pool should have.
    pub wanted: usize,
    /// The number of nodes that run the revision, leaving ones excluded.
    pub updated: usize,
    /// The number of nodes that are ready and accept pods.
    pub in_service: usize,
    /// The actions, in this order. Each of them can be repeated without harm.
    pub actions: Vec<Action>,
    /// The reasons why the rollout waits or has stopped.
    pub findings: Vec<Finding<RolloutRule>>,
    /// The time at which to plan again even if nothing has changed until then.
    pub look_again: Option<Timestamp>,
    /// `true` if the pool has exactly the wanted nodes, and all of them run the revision and are in service.
    pub finished: bool,
}

/// One action of a rollout. Nodes are identified by machine name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "action", rename_all = "camelCase")]
#[non_exhaustive]
pub enum Action {
    /// Create machines that run the revision.
    Create {
        /// The number of machines.
        count: u32,
    },
    /// Cordon the node, record when the drain began, and evict what can be evicted now. If nothing has to leave any more, record this time
    /// as [`Drain::ended`](crate::drain::Drain::ended).
    Drain {
        /// The node.
        node: String,
        /// The reason.
        why: Why,
    },
    /// Update the drained node to the revision.
    Update {
        /// The node.
        node: String,
    },
    /// Delete the drained machine.
    Delete {
        /// The node.
        node: String,
    },
    /// Put the node back into service, and forget its drain.
    Uncordon {
        /// The node.
        node: String,
    },
}

/// The reason for a drain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Why {
    /// The node runs this other revision.
    Outdated(String),
    /// The pool has more nodes than it should have.
    Surplus,
    /// The node is not ready since this time.
    Broken(Timestamp),
}

impl Plan {
    /// A plan without actions.
    pub(super) fn new(observed: &Observed) -> Self {
        Self {
            pool: observed.pool.clone(),
            revision: observed.revision.clone(),
            wanted: observed.replicas as usize,
            updated: 0,
            in_service: 0,
            actions: Vec::new(),
            findings: Vec::new(),
            look_again: None,
            finished: false,
        }
    }

    pub(crate) fn find(&mut self, severity: Severity, rule: RolloutRule) {
        self.findings.push(Finding::new(severity, JsonPath::root(), rule));
    }

    /// The numbers of nodes, in a sentence.
    pub(crate) fn progress(&self) -> String {
        let Self { pool, revision, wanted, updated, in_service, .. } = self;
        let end = if self.finished { "; finished" } else { "" };
        NodeCounts::encode(pool, revision, [*updated, *wanted, *in_service]) + end
    }
}

impl Action {
    /// The node that the action concerns, or `None` if the node does not exist yet.
    #[must_use]
    pub fn node(&self) -> Option<&str> {
        match self {
            Self::Create { .. } => None,
            Self::Drain { node, .. }
            | Self::Update { node }
            | Self::Delete { node }
            | Self::Uncordon { node } => Some(node),
        }
    }

    /// The words before and behind the name of the node.
    fn words(&self) -> (String, String) {
        let verb = match self {
            Self::Create { count: 1 } => "create a node",
            Self::Create { count } => return (format!("create {count} nodes"), String::new()),
            Self::Drain { why, .. } => return ("drain ".to_owned(), format!(" ({why})")),
            Self::Update { .. } => "update ",
            Self::Delete { .. } => "delete ",
            Self::Uncordon { .. } => "uncordon ",
        };
        (verb.to_owned(), String::new())
    }
}

/// One line for each kind of action: `drain a, b, c and 9 more (outdated: 4.15.9)`.
pub(crate) fn summary<'a>(actions: impl IntoIterator<Item = &'a Action>) -> Vec<String> {
    let mut kinds: Vec<(String, String, Vec<&str>)> = Vec::new();
    for action in actions {
        let (verb, why) = action.words();
        match kinds.iter_mut().find(|(known, reason, _)| (known, reason) == (&verb, &why)) {
            Some((_, _, nodes)) => nodes.extend(action.node()),
            None => kinds.push((verb, why, action.node().into_iter().collect())),
        }
    }
    kinds.into_iter().map(|(verb, why, nodes)| format!("{verb}{}{why}", few(&nodes))).collect()
}

impl fmt::Display for Plan {
    /// The progress, the actions, and the findings.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.progress())?;
        summary(&self.actions).iter().try_for_each(|line| write!(f, "\n  {line}"))?;
        self.findings.iter().try_for_each(|finding| write!(f, "\n  {finding}"))?;
        self.look_again.iter().try_for_each(|time| write!(f, "\n  plan again at {time}"))
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (verb, why) = self.words();
        write!(f, "{verb}{}{why}", self.node().unwrap_or_default())
    }
}

impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Outdated(revision) => write!(f, "outdated: {revision}"),
            Self::Surplus => f.write_str("more nodes than wanted"),
            Self::Broken(since) => write!(f, "not ready since {since}"),
        }
    }
}
