//! The queries that the readers have found so far.

use std::collections::BTreeSet;

use hcp_core::input::Document;

use super::obstacle::Obstacle;
use super::passed_over::{PassReason, PassedOver};
use super::query::{Query, Usage, User, UserKind};

#[derive(Default)]
pub(super) struct Found {
    pub(super) queries: Vec<Query>,
    pub(super) passed_over: Vec<PassedOver>,
    /// The uids of the library panels that the input defines.
    pub(super) library: BTreeSet<String>,
    /// The panels that refer to a library panel, each with its uid.
    pub(super) references: Vec<(User, String)>,
}

impl Found {
    pub(super) fn pass_over(&mut self, node: &Document, reason: PassReason) {
        self.passed_over.push(PassedOver { place: node.place(), reason });
    }

    /// Returns a number that grows with everything that is accounted for.
    pub(super) const fn count(&self) -> usize {
        self.queries.len() + self.passed_over.len() + self.references.len()
    }

    pub(super) fn into_usage(mut self) -> Usage {
        let missing = self.references.into_iter().filter(|(_, uid)| !self.library.contains(uid));
        self.queries.extend(missing.map(|(user, _)| Query::new(user, "", Err(Obstacle::Missing))));
        let rules = self.queries.iter().filter(|query| query.user.kind == UserKind::RecordingRule);
        let recorded = rules.map(|query| query.user.name.clone()).collect();
        Usage { queries: self.queries, passed_over: self.passed_over, recorded, guesses: false }
    }
}
