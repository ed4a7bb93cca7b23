//! [`Loss`]: the mark of a backup from after etcd has lost data, and its acceptance.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::ancestry::MassDeletion;
use crate::backup::{Backup, Moment};

/// A loss of data in etcd. Each later backup has this mark, until a restore, the return of the data, or
/// [`BackupStore::accept_loss`](crate::backup::BackupStore::accept_loss). No default chooses such a backup.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// The id of the last backup from before the loss.
    pub last_good: String,
    /// The last time at which etcd is known to have had its data.
    pub time: Timestamp,
    /// The revision at that time.
    pub revision: u64,
    /// `true` if a recording has that revision. [`Moment::LastGood`](crate::backup::Moment::LastGood) names it.
    #[serde(default)]
    pub is_recorded: bool,
    /// `true` if a person has accepted the state after the loss.
    #[serde(default)]
    pub is_accepted: bool,
    /// Only in an error: a mass deletion before this loss. `last-good` goes back behind both events.
    #[serde(skip)]
    pub earlier_deletion: Option<Box<EarlierDeletion>>,
}

/// A mass deletion that nobody has accepted, and the data between that deletion and a later loss.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EarlierDeletion {
    /// The deletion.
    pub deletion: MassDeletion,
    /// The id of the last backup from before the loss.
    pub backup: String,
    /// The last moment before the loss, if a recording has later writes than that backup.
    pub moment: Option<Moment>,
}

/// The stored decision of a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Acceptance {
    /// The time of the newest backup at the decision. A loss after that backup is not accepted.
    pub(in crate::backup) until: Timestamp,
    /// The time of the decision.
    pub(in crate::backup) at: Timestamp,
    /// The end of the recording after that backup, which may have a mass deletion.
    #[serde(default, rename = "recorded_1", skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) recorded: Option<u64>,
}

impl Acceptance {
    pub(in crate::backup) fn covers(&self, deletion: &MassDeletion) -> bool {
        self.covers_changes(deletion.time, deletion.last_candidate.saturating_add(1))
    }

    /// Returns `true` if the decision is about the changes after the backup of this time, up to this revision.
    pub(in crate::backup) fn covers_changes(&self, backup: Timestamp, revision: u64) -> bool {
        backup < self.until || backup == self.until && self.recorded >= Some(revision)
    }
}

impl Backup {
    /// Returns the loss of data that this backup comes after, unless a person has accepted it.
    #[must_use]
    pub fn open_loss(&self) -> Option<&Loss> {
        self.loss.as_deref().filter(|loss| !loss.is_accepted)
    }

    /// Returns the mass deletion that this backup comes after, unless a person has accepted it.
    #[must_use]
    pub fn open_deletion(&self) -> Option<&MassDeletion> {
        self.mass_deletion.as_deref().filter(|deletion| !deletion.is_accepted)
    }

    pub(in crate::backup) fn apply(&mut self, acceptance: Option<Acceptance>) {
        if let Some(deletion) = &mut self.mass_deletion {
            deletion.is_accepted = acceptance.is_some_and(|accepted| accepted.covers(deletion));
        }
        if let Some(loss) = &mut self.loss {
            loss.is_accepted = acceptance.is_some_and(|accepted| loss.time < accepted.until);
        }
    }
}

impl Loss {
    /// Returns the loss with the mass deletion that its last good backup has, if there is one.
    pub(in crate::backup) fn with_deletion_in(
        &self,
        good: &Backup,
        moment: Option<Moment>,
    ) -> Self {
        let earlier = |deletion: &MassDeletion| {
            let backup = good.id().to_owned();
            Box::new(EarlierDeletion { deletion: deletion.clone(), backup, moment })
        };
        Self { earlier_deletion: good.open_deletion().map(earlier), ..self.clone() }
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { last_good, time, revision, .. } = self;
        write!(
            f,
            "etcd has lost data after {time:.3}, when it had revision {revision}; the last {} is \
             {}",
            if self.earlier_deletion.is_some() { "backup before that loss" } else { "good backup" },
            last_good.escape_debug()
        )?;
        if let Some(EarlierDeletion { deletion, .. }) = self.earlier_deletion.as_deref() {
            write!(
                f,
                "; that backup already lacks most of the {} keys, which a separate, earlier mass \
                 deletion removed after revision {}",
                deletion.keys, deletion.revision
            )?;
        } else if self.is_recorded {
            f.write_str(", and the continuous backup has the later changes")?;
        }
        Ok(())
    }
}
