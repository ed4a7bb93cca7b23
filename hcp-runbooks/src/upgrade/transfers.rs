//! [`Transfers`]: the backups and downloads that outlast a turn.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::future::BoxFuture;
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::upgrade::{Step, UpdateGraph};
use hcp_etcd::{Clock as _, SystemClock};
use tokio::time::{Instant, timeout_at};

use super::error::UpgradeError;
use super::graphs::GraphRequest;

/// The highest ages of the graphs and of the backup when a step begins.
const GRAPH_AGE: SignedDuration = SignedDuration::from_mins(5);
const BACKUP_AGE: SignedDuration = SignedDuration::from_mins(30);
/// The time after which a transfer begins again if no turn has continued it.
const IDLE_TIMEOUT: SignedDuration = SignedDuration::from_mins(2);

/// The unfinished backups and downloads of upgrades, and their recent results.
///
/// Keep one in the context of your controller; clones share it. Nothing runs between two turns.
/// If it is lost with its process, the next turn only repeats a transfer.
#[derive(Clone, Default)]
pub struct Transfers(Arc<Mutex<Vec<Transfer>>>);

/// Slow work that must be done before a step.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Need {
    Graphs(GraphRequest),
    Backup { cluster: String, step: Step },
}

/// The result of a transfer.
#[derive(Clone)]
pub(super) enum Delivered {
    Graphs(Arc<[UpdateGraph]>),
    Backup { cluster: String, file: String },
}

pub(super) type Work = BoxFuture<'static, Result<Delivered, UpgradeError>>;

struct Transfer {
    need: Need,
    state: State,
    expires: Timestamp,
}

enum State {
    Unfinished(Work),
    Done(Delivered),
}

impl Transfers {
    /// Returns the result of a transfer, unless it is too old.
    pub(super) fn result(&self, need: &Need) -> Option<Delivered> {
        match &self.current().iter().find(|transfer| transfer.need == *need)?.state {
            State::Done(delivered) => Some(delivered.clone()),
            State::Unfinished(_) => None,
        }
    }

    /// Begins or continues a transfer. Returns `None` if it is unfinished at the deadline.
    pub(super) async fn advance(
        &self,
        need: &Need,
        begin: impl FnOnce() -> Work + Send,
        deadline: Option<Instant>,
    ) -> Result<Option<Delivered>, UpgradeError> {
        let mut work = self.take_unfinished(need).unwrap_or_else(begin);
        let ended = match deadline {
            Some(deadline) => timeout_at(deadline, &mut work).await.ok(),
            None => Some((&mut work).await),
        };
        let delivered = ended.transpose()?;
        let (state, lifetime) = match &delivered {
            None => (State::Unfinished(work), IDLE_TIMEOUT),
            Some(done @ Delivered::Graphs(_)) => (State::Done(done.clone()), GRAPH_AGE),
            Some(done @ Delivered::Backup { .. }) => (State::Done(done.clone()), BACKUP_AGE),
        };
        let expires = SystemClock.now() + lifetime;
        let mut all = self.current();
        all.retain(|transfer| transfer.need != *need);
        all.push(Transfer { need: need.clone(), state, expires });
        Ok(delivered)
    }

    /// Drops unfinished transfers. A backup that nobody continues would keep others from the store.
    pub(super) fn abandon(&self, is_abandoned: impl Fn(&Need) -> bool) {
        self.current().retain(|transfer| {
            matches!(transfer.state, State::Done(_)) || !is_abandoned(&transfer.need)
        });
    }

    fn take_unfinished(&self, need: &Need) -> Option<Work> {
        let mut all = self.current();
        let index = all.iter().position(|transfer| transfer.need == *need)?;
        match all.swap_remove(index).state {
            State::Unfinished(work) => Some(work),
            State::Done(_) => None,
        }
    }

    fn current(&self) -> MutexGuard<'_, Vec<Transfer>> {
        let now = SystemClock.now();
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|transfer| now <= transfer.expires);
        all
    }
}

impl fmt::Debug for Transfers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transfers").finish_non_exhaustive()
    }
}
