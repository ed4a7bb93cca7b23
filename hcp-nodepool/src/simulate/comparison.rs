//! Several strategies for one pool, as a file describes them.

use std::collections::BTreeMap;

use hcp_core::input::{Input, InputError, InputRule};
use serde::{Deserialize, Serialize};

use super::{Event, Scenario, Timeline, run};
use crate::rollout::Strategy;

/// The most nodes, zones and minutes in a file.
const MOST: u32 = 100_000;

/// A pool, and the strategies to compare.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Comparison {
    /// The pool. Its events happen in every run.
    pub pool: Scenario,
    /// The longest time to simulate.
    pub minutes: u32,
    /// The strategies.
    pub runs: Vec<Run>,
}

/// One strategy of a [`Comparison`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Run {
    /// A name for people.
    pub name: String,
    /// The strategy.
    pub strategy: Strategy,
    /// The events of this run alone, by minute.
    #[serde(default)]
    pub events: BTreeMap<u32, Vec<Event>>,
}

impl Comparison {
    /// Reads the only document of the input.
    ///
    /// # Errors
    ///
    /// Returns an error for an unknown key or a wrong value, without runs, and above 100,000 nodes, zones or minutes.
    pub fn from_input(input: &Input) -> Result<Self, InputError> {
        let document = input.single()?;
        let read: Self = document.parse()?;
        if read.pool.nodes.max(read.pool.zones).max(read.minutes) > MOST {
            return Err(document.error(InputRule::Value {
                cause: format!("nodes, zones or minutes is above {MOST}"),
            }));
        }
        if read.runs.is_empty() { Err(input.lacks("run")) } else { Ok(read) }
    }

    /// Returns the name and the timeline of each run.
    #[must_use]
    pub fn run(&self) -> Vec<(String, Timeline)> {
        let simulate = |Run { name, strategy, events }: &Run| {
            let mut pool = self.pool.clone();
            for (minute, events) in events {
                pool.events.entry(*minute).or_default().extend_from_slice(events);
            }
            (name.clone(), run(&pool, strategy, self.minutes))
        };
        self.runs.iter().map(simulate).collect()
    }
}
