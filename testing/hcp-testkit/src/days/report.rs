//! [`Report`]: the verdict on a day.

use std::fmt;

use super::Day;

/// The verdict on a day. `Display` shows the seed, the events and the faults.
#[derive(Debug, Clone)]
pub struct Report {
    /// The day.
    pub day: Day,
    /// The first fault of each kind. A day has passed if this list is empty.
    pub faults: Vec<Fault>,
    /// The number of restores that were compared with the ledger.
    pub restores: usize,
    /// All events, commands and answers.
    pub transcript: Vec<String>,
}

/// A broken promise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// The kind.
    pub kind: FaultKind,
    /// The details.
    pub text: String,
}

/// The kind of a [`Fault`]. Each number names an invariant of the manual.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    /// The world has failed, so the day proves nothing.
    SetUp,
    /// 1: After a reported success, etcd does not serve the data of the plan, or the store lacks the backup.
    FalseSuccess,
    /// 1: A run has refused what its plan had allowed.
    LateRefusal,
    /// 2: A restore has left writes or users behind, and the user has not been told.
    SilentLoss,
    /// 2: A default or `last-good` has not given the last good data of the store.
    WrongChoice,
    /// 2: A hint has led to the data from after a loss that the product had reported.
    HarmfulHint,
    /// 2: A backup from after a loss has exited with 0.
    UnnoticedLoss,
    /// 3: The store no longer has the last good data.
    GoodDataDeleted,
    /// 3: Retention keeps too much.
    UnboundedStore,
    /// 4: No hint leads to a restore.
    NoRestore,
    /// 4: The protector is ready, but the store lacks a change that is ten seconds old.
    FalseReadiness,
    /// 4: etcd and the store work, but the protector or a command does not.
    NoProtection,
    /// 5: The product warns although nothing is wrong.
    FalseAlarm,
    /// 5: A manifest or an encrypted store shows a key.
    PlainData,
    /// 6: No hint leads to the replacement of a lost member.
    NoReplacement,
    /// 6: A replacement has lost a write, or has put the quorum at risk.
    HarmfulReplacement,
}

impl FaultKind {
    pub(super) fn because(self, text: impl fmt::Display) -> Fault {
        Fault { kind: self, text: text.to_string() }
    }
}

impl From<Box<dyn std::error::Error + Send + Sync>> for Fault {
    fn from(error: Box<dyn std::error::Error + Send + Sync>) -> Self {
        FaultKind::SetUp.because(error)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Day { seed, settings, steps } = &self.day;
        write!(f, "seed {seed}: {settings:?}\n  events:")?;
        steps.iter().try_for_each(|step| write!(f, " {}:{:?}", step.number, step.event))?;
        self.faults.iter().try_for_each(|Fault { kind, text }| {
            write!(f, "\n  FAULT {kind:?}: {}", text.trim_end().replace('\n', "\n    "))
        })
    }
}
