//! Waits that have a timeout, and that say what they lack.

use std::convert::Infallible;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::place::words_of;
use super::{RestorePhase, SetRestoreError};

pub(super) const POLL: Duration = Duration::from_millis(500);
/// The time between two reports with different words, and between two with the same words.
const NEWS_INTERVAL: Duration = Duration::from_secs(3);
const REPEAT_INTERVAL: Duration = Duration::from_secs(8);

/// The result of one attempt: the goal, or what is still missing.
pub(super) type Attempt<T> = Result<Result<T, String>, SetRestoreError>;

/// A report of a running restore. `Display` gives the text for a person.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestoreProgress<'a> {
    /// A phase begins.
    Phase(RestorePhase),
    /// The phase is waiting. The first line names the missing condition, and further lines may give a remedy.
    Waiting(&'a str),
}

pub(super) struct Reporter<'a>(Mutex<Reports<'a>>);

struct Reports<'a> {
    listener: &'a mut (dyn FnMut(RestoreProgress<'_>) + Send),
    current: String,
    reported: String,
    reported_at: Instant,
}

/// Repeats attempts. A transfer may take any time, so each state has its own timeout.
pub(super) struct Wait<'r, 'a> {
    reporter: &'r Reporter<'a>,
    timeout: Duration,
    state: String,
    since: Instant,
}

impl<'a> Reporter<'a> {
    pub(super) fn new(listener: &'a mut (dyn FnMut(RestoreProgress<'_>) + Send)) -> Self {
        Self(Mutex::new(Reports {
            listener,
            current: "the restore's progress is being saved in its journal ConfigMap".to_owned(),
            reported: String::new(),
            reported_at: Instant::now(),
        }))
    }

    pub(super) fn begin(&self, phase: RestorePhase) {
        self.set("the cluster has not answered yet");
        let mut reports = self.lock();
        (reports.listener)(RestoreProgress::Phase(phase));
        reports.reported_at = Instant::now();
    }

    /// Sets the words of the next report.
    pub(super) fn set(&self, words: impl Into<String>) {
        self.lock().current = words.into();
    }

    pub(super) fn wait(&self, timeout: Duration) -> Wait<'_, 'a> {
        Wait { reporter: self, timeout, state: String::new(), since: Instant::now() }
    }

    /// Runs beside the work, so that a call that hangs is not silent either.
    pub(super) async fn keep_reporting(&self) -> Infallible {
        loop {
            sleep(POLL).await;
            let Reports { listener, current, reported, reported_at } = &mut *self.lock();
            let is_news = current != reported;
            if reported_at.elapsed() >= if is_news { NEWS_INTERVAL } else { REPEAT_INTERVAL } {
                listener(RestoreProgress::Waiting(if is_news {
                    current
                } else {
                    first_line(current)
                }));
                reported.clone_from(current);
                *reported_at = Instant::now();
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Reports<'a>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wait<'_, '_> {
    /// Returns the goal, or `None` when the next attempt is due.
    pub(super) async fn after<T>(
        &mut self,
        attempt: Attempt<T>,
    ) -> Result<Option<T>, SetRestoreError> {
        let missing = match attempt {
            Ok(Ok(found)) => return Ok(Some(found)),
            Ok(Err(missing)) => missing,
            Err(SetRestoreError::Kube(error)) if error.is_retryable() => {
                format!("{error}\n  {}", words_of(&error))
            }
            Err(error) => return Err(error),
        };
        if first_line(&missing) != self.state {
            first_line(&missing).clone_into(&mut self.state);
            self.since = Instant::now();
        } else if self.since.elapsed() > self.timeout {
            return Err(SetRestoreError::Stalled(missing));
        }
        self.reporter.set(missing);
        sleep(POLL).await;
        Ok(None)
    }
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}

impl fmt::Display for RestoreProgress<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Phase(phase) => write!(f, "{phase}…"),
            Self::Waiting(missing) => write!(f, "  waiting: {missing}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_call_that_hangs_is_reported_and_its_remedy_is_not_repeated() {
        let start = Instant::now();
        let mut heard = Vec::new();
        let mut listener = |progress: RestoreProgress<'_>| {
            heard.push(format!("{}{progress}", start.elapsed().as_secs()));
        };
        let reporter = Reporter::new(&mut listener);
        reporter.set("a node\nremedy");
        tokio::time::timeout(Duration::from_secs(20), reporter.keep_reporting()).await.unwrap_err();
        assert_eq!(
            heard,
            ["3  waiting: a node\nremedy", "11  waiting: a node", "19  waiting: a node"]
        );
    }
}
