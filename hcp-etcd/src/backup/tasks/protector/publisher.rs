//! [`Publisher`]: gives the state of a protector to its subscribers and its metrics.

use tokio::sync::watch::{Receiver, Sender};

use super::metrics::ProtectorMetrics;
use super::problems::Protection;

/// Dropping the value ends the readiness, and removes the series of the cluster.
#[derive(Debug)]
pub(super) struct Publisher {
    cluster: String,
    state: Sender<Protection>,
    pub(super) metrics: Option<ProtectorMetrics>,
}

impl Publisher {
    pub(super) fn new(cluster: &str) -> Self {
        Self { cluster: cluster.to_owned(), state: Sender::default(), metrics: None }
    }

    pub(super) fn subscribe(&self) -> Receiver<Protection> {
        self.state.subscribe()
    }

    pub(super) fn publish(&self, next: Protection) {
        if let Some(metrics) = &self.metrics {
            metrics.update(&self.cluster, &self.state.borrow(), &next);
        }
        self.state.send_if_modified(|state| std::mem::replace(state, next) != *state);
    }

    pub(super) fn note_end(&self, is_complete: bool) {
        self.state.send_modify(|state| state.is_complete = is_complete);
    }
}

impl Drop for Publisher {
    fn drop(&mut self) {
        if let Some(metrics) = &self.metrics {
            metrics.remove(&self.cluster, &self.state.borrow());
        }
        self.state.send_if_modified(|state| std::mem::take(&mut state.is_ready));
    }
}
