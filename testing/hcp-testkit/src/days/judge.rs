//! [`Judge`]: knows what has really happened, and compares the product with that.

mod alarms;
mod limits;
mod restores;
mod store;

use std::collections::BTreeMap;
use std::fmt::Display;

use jiff::Timestamp;

pub(super) use self::restores::Attempt;
use super::holdings::Holdings;
use super::ledger::{Ledger, StateId};
use super::{Event, Fault, FaultKind, Host};

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(super) struct Judge {
    pub(super) ledger: Ledger,
    /// The store at the last look.
    pub(super) holdings: Holdings,
    /// The state of each stopped member whose data are intact.
    pub(super) disks: BTreeMap<Host, StateId>,
    pub(super) loss: Option<OpenLoss>,
    /// The newest good state that the store has had.
    secured: Option<StateId>,
    /// The state that the user has given up by accepting another line. A survivor can bring it back.
    given_up: Option<StateId>,
    /// The state of each saved survivor, by the id of its backup.
    survivors: BTreeMap<String, StateId>,
    /// The good state that the store had, and that the last restore has left out.
    left_out: Option<StateId>,
    /// The newest write that the store had before somebody has deleted a file.
    pub(super) deleted: Option<StateId>,
    /// The number of times that the user has accepted a loss.
    pub(super) acceptances: usize,
    pub(super) disasters: usize,
    pub(super) has_compacted: bool,
    pub(super) has_replaced_keys: bool,
    /// `true` once a protector has run, which takes backups while the user runs commands.
    pub(super) has_run_protector: bool,
    /// `true` while the store has a mass deletion that the user has intended.
    pub(super) has_cleaned_up: bool,
    /// `true` if a copy was backed up under the name of the original.
    pub(super) has_backup_of_copy: bool,
    /// `true` if that has happened to a copy which `etcdutl` has restored.
    pub(super) has_backup_of_unmarked_copy: bool,
    /// The name of the present event.
    pub(super) step: String,
    pub(super) restores: usize,
    pub(super) faults: Vec<Fault>,
    pub(super) transcript: Vec<String>,
}

/// A time in which etcd serves data that the user does not want.
#[derive(Debug, Clone, Copy)]
pub(super) struct OpenLoss {
    pub(super) cause: Event,
    /// The last state before the loss.
    good: StateId,
    /// The state right after a mass deletion.
    deletion: Option<StateId>,
    /// `true` once `backup take` has failed because of the loss.
    is_reported: bool,
    /// `true` once the product has said that it cannot tell.
    is_doubted: bool,
}

impl Judge {
    pub(super) fn report(&mut self, kind: FaultKind, text: impl Display) {
        if self.faults.iter().all(|fault| fault.kind != kind) {
            self.transcript.push(format!("FAULT {kind:?}: {text}"));
            self.faults.push(kind.because(format!("in {}, {text}", self.step)));
        }
    }

    /// Returns the newest state that the user wants.
    pub(super) fn good(&self) -> StateId {
        self.loss.map_or_else(|| self.ledger.head(), |loss| loss.good)
    }

    /// Call this before the loss happens. A loss that is open already stays as it is.
    pub(super) fn open_loss(&mut self, cause: Event) {
        self.disasters += 1;
        let good = self.good();
        let deletion = (cause == Event::MassDelete).then(|| self.ledger.fresh_number());
        self.loss.get_or_insert(OpenLoss {
            cause,
            good,
            deletion,
            is_reported: false,
            is_doubted: false,
        });
    }

    /// The present state becomes the good one.
    pub(super) fn close_loss(&mut self) {
        self.loss = None;
        self.secured = self.holdings.newest_towards(self.ledger.head(), &self.ledger);
    }

    /// The user has chosen the line of the newest backup. etcd may have left that line before it stopped.
    pub(super) fn accept(&mut self, now: Timestamp) {
        self.acceptances += 1;
        let accepted = self.holdings.last_taken().map(|time| self.ledger.head_at(time));
        if let Some(head) = accepted.filter(|head| *head != self.ledger.head()) {
            self.given_up = Some(self.ledger.head());
            self.ledger.return_to(head, now);
        }
        self.close_loss();
    }

    /// Somebody else has deleted a file, so the store may lack its newest writes.
    pub(super) const fn note_deleted_file(&mut self) {
        self.disasters += 1;
        self.deleted = self.secured.take();
    }

    /// Returns `true` if nothing has happened that could excuse a doubt.
    pub(super) const fn is_plain_day(&self) -> bool {
        self.disasters == 0 && !self.has_replaced_keys
    }

    /// Returns `true` if a state comes after an open mass deletion.
    pub(super) fn is_after_deletion(&self, state: StateId) -> bool {
        let deletion = self.loss.and_then(|loss| loss.deletion);
        deletion.is_some_and(|deletion| self.ledger.includes(state, deletion))
    }
}
