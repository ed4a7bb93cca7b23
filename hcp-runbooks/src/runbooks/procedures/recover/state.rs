//! [`RecoverState`]: all that a later process needs, and cannot read from the store or the destination.

use std::collections::BTreeSet;
use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;
use hcp_etcd::internal::raised_revision;

use super::table::{Guard, RECOVER, Row, Step, UNDO};
use crate::runbooks::data::fold::DataOrigin;
use crate::runbooks::data::steps::RunState;

#[derive(Clone, Debug)]
pub(crate) struct RecoverState {
    pub(crate) run: String,
    pub(crate) is_undo: bool,
    pub(crate) step: Step,
    pub(crate) backup: Arc<Backup>,
    /// The time of the plan, from which on the source is said to be off.
    pub(crate) since: Timestamp,
    /// The revision at which the members start.
    pub(crate) revision: u64,
    /// The nodes that have reported to the new control plane.
    pub(crate) nodes: BTreeSet<String>,
    pub(crate) origin: DataOrigin,
}

/// The end of a step.
#[derive(Debug)]
pub(crate) enum Event {
    Done,
    NodesReported(BTreeSet<String>),
}

impl RecoverState {
    pub(crate) fn new(run: String, backup: Arc<Backup>, now: Timestamp) -> Self {
        let revision = raised_revision(backup.revision, now);
        Self {
            run,
            is_undo: false,
            step: Step::CopyConfiguration,
            backup,
            since: now,
            revision,
            nodes: BTreeSet::new(),
            origin: DataOrigin::default(),
        }
    }
}

impl RunState for RecoverState {
    type Step = Step;
    type Guard = Guard;
    type Event = Event;

    const RUNBOOK: &'static str = "recovery";

    fn run(&self) -> &str {
        &self.run
    }

    fn is_undo(&self) -> bool {
        self.is_undo
    }

    fn backup(&self) -> Option<&Backup> {
        Some(&self.backup)
    }

    fn rows(&self) -> &'static [Row] {
        if self.is_undo { UNDO } else { RECOVER }
    }

    fn step(&self) -> Step {
        self.step
    }

    fn finish_step(&mut self, event: Event) {
        if let Event::NodesReported(nodes) = event {
            self.nodes = nodes;
        }
        self.step = self.rows().get(self.done() + 1).map_or(Step::End, |row| row.step);
    }

    fn reopen(&mut self) {
        if let (Step::End, Some(last)) = (self.step, self.rows().last()) {
            self.step = last.step;
        }
    }

    /// The first step already creates the objects of one backup.
    fn has_begun(&self) -> bool {
        true
    }
}
