//! Logs the problems with sums.

use std::sync::{Mutex, PoisonError};

use crate::exposition::{Counts, SumWarning};

/// The number of different warnings that are logged. A target can invent any number of families.
const MOST_WARNINGS: usize = 200;

/// The warnings that have been logged, each with its component.
#[derive(Debug, Default)]
pub(crate) struct SumLog(Mutex<Vec<(String, SumWarning)>>);

impl SumLog {
    /// Logs the warnings that are new. The layer has an empty `component`.
    pub(crate) fn log(&self, component: &str, counts: &Counts) {
        for warning in &counts.sum_warnings {
            let entry = (component.to_owned(), warning.clone());
            let mut logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            if logged.len() < MOST_WARNINGS && !logged.contains(&entry) {
                logged.push(entry);
                let component = Some(component).filter(|name| !name.is_empty());
                tracing::warn!(component, "{warning}; {}", warning.remedy());
            }
        }
    }
}
