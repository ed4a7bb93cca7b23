//! [`Process`]: the identity and the waits of the program that works on a run.

use std::hash::{BuildHasher as _, Hash, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::runbooks::data::timing::POLL_INTERVAL;
#[cfg(feature = "fake")]
use crate::runbooks::model::shared::SharedWorld;

#[derive(Clone)]
pub(crate) struct Process {
    /// The seed of the name under which the process holds a Lease.
    seed: RandomState,
    pub(crate) holder: String,
    /// Set when the work begins to wait, so that a turn can end.
    has_begun_rest: Arc<AtomicBool>,
    /// The model that takes the place of all servers.
    #[cfg(feature = "fake")]
    pub(crate) world: Option<SharedWorld>,
}

impl Process {
    pub(crate) fn new() -> Self {
        let seed = RandomState::new();
        Self {
            holder: holder(&seed, ()),
            seed,
            has_begun_rest: Arc::default(),
            #[cfg(feature = "fake")]
            world: None,
        }
    }

    /// Returns the part of this process that works on one run. The same run gets the same holder,
    /// so a process never waits for its own Lease.
    pub(crate) fn for_run(&self, run: impl Hash) -> Self {
        Self { holder: holder(&self.seed, run), has_begun_rest: Arc::default(), ..self.clone() }
    }

    /// Returns the time that this process really waits. The model needs none.
    #[cfg_attr(not(feature = "fake"), expect(clippy::unused_self, reason = "only a fake differs"))]
    pub(crate) const fn delay(&self, usual: Duration) -> Duration {
        #[cfg(feature = "fake")]
        if self.world.is_some() {
            return Duration::ZERO;
        }
        usual
    }

    /// Waits until the next poll of the cluster. The run has no work until then.
    pub(crate) async fn rest(&self) {
        self.has_begun_rest.store(true, Ordering::Relaxed);
        match self.delay(POLL_INTERVAL) {
            Duration::ZERO => tokio::task::yield_now().await,
            delay => tokio::time::sleep(delay).await,
        }
    }

    /// Returns `true` if a [`rest`](Self::rest) has begun since the last call.
    pub(crate) fn has_begun_rest(&self) -> bool {
        self.has_begun_rest.swap(false, Ordering::Relaxed)
    }
}

fn holder(seed: &RandomState, run: impl Hash) -> String {
    format!("hcp-{:016x}", seed.hash_one(run))
}
