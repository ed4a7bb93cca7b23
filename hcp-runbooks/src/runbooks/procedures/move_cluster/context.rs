//! [`DecisionContext`]: the input of every decision of a move.

use std::collections::BTreeMap;

use hcp_core::jiff::Timestamp;

use super::state::MoveState;
use super::table::Step;
use crate::runbooks::data::decision::{Decision, SideReader, Views};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::options::MoveChoices;
use crate::runbooks::data::reason::Remedy;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::rules::sides::Sides;

/// Returns the number of ready nodes that each pool must get back.
pub(crate) fn wanted_nodes<'a>(
    choices: &MoveChoices,
    state: &'a MoveState,
) -> BTreeMap<&'a str, i64> {
    let wanted = |(pool, before): (&'a String, &i64)| {
        (pool.as_str(), choices.expected_nodes.get(pool).map_or(*before, |ready| (*ready).into()))
    };
    state.before.nodes.iter().map(wanted).collect()
}

/// The state, the views of both sides and the time.
#[derive(Clone, Copy)]
pub(crate) struct DecisionContext<'a> {
    pub(crate) state: &'a MoveState,
    pub(crate) choices: &'a MoveChoices,
    pub(crate) source: SideReader<'a>,
    pub(crate) destination: SideReader<'a>,
}

impl<'a> DecisionContext<'a> {
    pub(crate) const fn new(
        state: &'a MoveState,
        choices: &'a MoveChoices,
        views: &'a Views,
        now: Timestamp,
    ) -> Self {
        Self {
            state,
            choices,
            source: views.reader(Side::Source, now),
            destination: views.reader(Side::Destination, now),
        }
    }

    pub(crate) fn run(self) -> &'a str {
        &self.state.run
    }

    pub(super) fn sides(self) -> Sides<'a> {
        Sides {
            source: self.source,
            destination: self.destination,
            run: self.run(),
            is_undo: self.state.is_undo(),
        }
    }

    /// Returns the side that keeps the cluster.
    pub(super) fn staying(self) -> SideReader<'a> {
        self.sides().staying()
    }

    /// Returns the side that the cluster leaves.
    pub(super) fn leaving(self) -> SideReader<'a> {
        self.sides().leaving()
    }

    /// Returns the advice to go in the other direction.
    pub(super) fn other_way(self) -> &'static Remedy {
        if self.state.is_undo() {
            &Remedy::OrByHand(&Remedy::AbandonUndo)
        } else {
            &Remedy::OrByHand(&Remedy::UndoMove)
        }
    }

    /// Returns `true` if this run has begun to remove a side.
    pub(super) fn is_being_removed(self, reader: SideReader<'_>) -> Decision<bool> {
        Ok(reader
            .namespace()?
            .as_ref()
            .is_some_and(|namespace| namespace.removed_by.as_deref() == Some(self.run())))
    }

    /// Returns `true` if the last step of the move has removed parts of the source.
    pub(super) fn source_is_partial(self) -> Decision<bool> {
        Ok(self.state.step() == Step::RemoveSource && self.is_being_removed(self.source)?)
    }

    /// Returns `true` if the move has stopped the API on the source, and it has not started since.
    /// After a start, the operators there may delete objects for good reasons.
    pub(super) fn source_is_frozen(self) -> Decision<bool> {
        let phase = self.state.phase;
        Ok(phase.has_reached(Step::StopSource)
            && !phase.has_undone(Step::StartSource)
            && !self.source.workloads()?.wants_api())
    }
}
