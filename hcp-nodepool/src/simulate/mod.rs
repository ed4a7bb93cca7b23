//! Predicts a rollout: runs the planner on a simulated cluster, minute by minute.

mod comparison;
mod pods;
mod world;

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::Printable;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::rollout::{Strategy, Update, duration};

pub use comparison::{Comparison, Run};
pub use world::World;

/// A pool, its cluster, and the events of the simulation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
#[non_exhaustive]
pub struct Scenario {
    /// The number of nodes.
    pub nodes: u32,
    /// The number of zones over which the nodes are spread.
    pub zones: u32,
    /// The revision that the nodes run at first.
    pub from: String,
    /// The revision that they should run.
    pub to: String,
    /// The time from the creation of a machine until its node is ready.
    #[serde(deserialize_with = "duration")]
    pub boot: SignedDuration,
    /// The time that an update in place takes, reboot included.
    #[serde(deserialize_with = "duration")]
    pub update: SignedDuration,
    /// The drain timeout of the pool; 0 means no limit.
    #[serde(deserialize_with = "duration")]
    pub drain_timeout: SignedDuration,
    /// The events, by the minute in which they happen.
    pub events: BTreeMap<u32, Vec<Event>>,
}

/// An event that concerns a pool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Event {
    /// The pool gets another revision.
    Revision(String),
    /// The pool gets another number of nodes.
    Replicas(u32),
    /// The pool gets another way to update its nodes.
    Update(Update),
    /// The machine with this number is marked to go first.
    Marked(usize),
    /// The pool is paused, or continues.
    Paused(bool),
    /// From now on, nodes do not come up with this revision. An empty text ends this.
    Bad(String),
    /// No `PodDisruptionBudget` allows an eviction, or they do again.
    PodsBlocked(bool),
    /// The pool gets another drain timeout.
    DrainTimeout(SignedDuration),
    /// The node with this number stops responding.
    Fails(usize),
    /// The disk of the node with this number is full, so that the node refuses pods.
    Full(usize),
    /// All nodes that stopped responding come back, and all disks have space again.
    Recover,
    /// A person deletes the machine with this number.
    Deleted(usize),
    /// A person cordons the node with this number.
    Cordoned(usize),
    /// A person uncordons all nodes that a person has cordoned.
    Uncordoned,
    /// The controller is killed after this many writes, and starts again in the next minute.
    Killed(usize),
    /// The controller reads a state that is this many minutes old, but not older than its last write.
    Stale(usize),
    /// From now on, the clock of the controller is ahead by this time, or behind if the time is negative.
    Clock(SignedDuration),
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Revision(revision) => write!(f, "the pool gets revision {revision}"),
            Self::Replicas(nodes) => write!(f, "the pool is scaled to {nodes}"),
            Self::Update(_) => f.write_str("the update strategy changes"),
            Self::Marked(machine) => write!(f, "machine {machine} is marked to go first"),
            Self::Paused(true) => f.write_str("the pool is paused"),
            Self::Paused(false) => f.write_str("the pool is unpaused"),
            Self::Bad(revision) if revision.is_empty() => f.write_str("all revisions work again"),
            Self::Bad(revision) => write!(f, "nodes with revision {revision} do not start"),
            Self::PodsBlocked(true) => f.write_str("no budget allows an eviction"),
            Self::PodsBlocked(false) => f.write_str("budgets allow evictions again"),
            Self::DrainTimeout(timeout) => write!(f, "the drain timeout is set to {timeout:#}"),
            Self::Fails(node) => write!(f, "node {node} stops responding"),
            Self::Full(node) => write!(f, "the disk of node {node} is full"),
            Self::Recover => f.write_str("all failed nodes recover"),
            Self::Deleted(machine) => write!(f, "somebody deletes machine {machine}"),
            Self::Cordoned(node) => write!(f, "somebody cordons node {node}"),
            Self::Uncordoned => f.write_str("somebody removes the manual cordons"),
            Self::Killed(writes) => write!(f, "writes until the controller is killed: {writes}"),
            Self::Stale(minutes) => write!(f, "the controller's cache is {minutes} min old"),
            Self::Clock(offset) => {
                write!(f, "the controller's clock is off by {} s", offset.as_secs())
            }
        }
    }
}

/// The course of a simulated rollout, with an entry for each minute.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Timeline {
    /// The minutes, from the first.
    pub minutes: Vec<Minute>,
    /// `true` if the rollout has finished.
    pub finished: bool,
}

/// A minute of a simulated rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Minute {
    /// The number of nodes that run the wanted revision and are in service.
    pub updated: usize,
    /// The number of nodes that run another revision and are in service.
    pub old: usize,
    /// The number of nodes that are being drained, or were drained.
    pub draining: usize,
    /// The number of machines that are starting, updating, broken or cordoned.
    pub unavailable: usize,
    /// The events, actions and findings of this minute.
    pub notes: Vec<String>,
}

/// Simulates a rollout until it has finished, or for at most `minutes`.
///
/// ```
/// use hcp_nodepool::rollout::{Strategy, Update};
/// use hcp_nodepool::simulate::{self, Scenario};
///
/// let timeline = simulate::run(&Scenario::default(), &Strategy::new(Update::rolling(1, 0)), 600);
/// assert_eq!(timeline.fewest_in_service(), 3);
/// assert_eq!(timeline.most_machines(), 4);
/// ```
#[must_use]
pub fn run(scenario: &Scenario, strategy: &Strategy, minutes: u32) -> Timeline {
    let mut world = World::new(scenario, strategy.clone());
    let last_event = scenario.events.keys().next_back().copied().unwrap_or_default();
    let mut timeline = Timeline::default();
    for minute in 0..=minutes {
        for event in scenario.events.get(&minute).into_iter().flatten() {
            world.happen(event);
        }
        timeline.finished = world.step(|_, _| ());
        timeline.minutes.push(world.minute());
        if timeline.finished && minute > last_event {
            break;
        }
    }
    timeline
}

impl Timeline {
    /// The smallest number of nodes in service at any time.
    #[must_use]
    pub fn fewest_in_service(&self) -> usize {
        self.minutes.iter().map(|it| it.updated + it.old).min().unwrap_or_default()
    }

    /// The largest number of machines at any time.
    #[must_use]
    pub fn most_machines(&self) -> usize {
        self.minutes.iter().map(Minute::machines).max().unwrap_or_default()
    }
}

impl Minute {
    /// The number of machines.
    #[must_use]
    pub const fn machines(&self) -> usize {
        self.updated + self.old + self.draining + self.unavailable
    }
}

impl Default for Scenario {
    /// Three nodes go from 4.15.9 to 4.16.2.
    fn default() -> Self {
        Self {
            nodes: 3,
            zones: 1,
            from: "4.15.9".to_owned(),
            to: "4.16.2".to_owned(),
            boot: SignedDuration::from_mins(5),
            update: SignedDuration::from_mins(12),
            drain_timeout: SignedDuration::ZERO,
            events: BTreeMap::new(),
        }
    }
}

impl fmt::Display for Timeline {
    /// The minutes in which something happens: `#` updated, `o` old, `~` draining, `.` unavailable.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "minute  # updated, o old, ~ draining, . unavailable")?;
        let width = self.most_machines();
        for (number, minute) in self.minutes.iter().enumerate() {
            let Some((first, rest)) = minute.notes.split_first() else { continue };
            let marks = [
                ('#', minute.updated),
                ('o', minute.old),
                ('~', minute.draining),
                ('.', minute.unavailable),
            ];
            let bar: String =
                marks.iter().flat_map(|(mark, count)| std::iter::repeat_n(*mark, *count)).collect();
            writeln!(f, "{number:>6}  {bar:<width$}  {}", Printable::new(first))?;
            rest.iter().try_for_each(|note| {
                writeln!(f, "{:>6}  {:<width$}  {}", "", "", Printable::new(note))
            })?;
        }
        Ok(())
    }
}

/// The first minute of every simulation, a Monday.
const START: Timestamp = Timestamp::constant(1_772_409_600, 0);
