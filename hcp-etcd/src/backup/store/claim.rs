//! [`Claimant`]: lets one of several replicas take a scheduled backup.
//!
//! A claim only saves work. If two replicas take the same backup, one manifest wins.

use std::convert::Infallible;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use jiff::Timestamp;
use object_store::path::Path;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::BackupStore;
use crate::backup::BackupError;
use crate::backup::formats::manifest::{directory, stem};
use crate::clock::{Clock as _, SystemClock};
use crate::time::after;

/// The time without a renewal after which a claim expires, because its replica was killed.
const LIFETIME: Duration = Duration::from_secs(60);
const RENEWAL: Duration = Duration::from_secs(15);

/// One replica.
#[derive(Clone)]
pub(in crate::backup) struct Claimant {
    name: String,
    /// The last renewal of another replica's claim, and when it was first seen.
    seen: Option<(Timestamp, Instant)>,
}

impl Claimant {
    pub(in crate::backup) fn new() -> Self {
        Self { name: format!("{:016x}", RandomState::new().hash_one(())), seen: None }
    }

    /// Returns the claim on the backup that was due at `slot`, or `None` if another replica has it.
    pub(in crate::backup) async fn claim(
        &mut self,
        store: &BackupStore,
        cluster: &str,
        slot: Timestamp,
    ) -> Result<Option<Path>, BackupError> {
        store.prepare_directory(cluster).await?;
        let path = directory(cluster).join(format!("{}.claim", stem(slot)));
        // The answer may be lost, so the object itself shows who was first.
        let created = store.create(&path, self.name.clone().into()).await;
        let Some((holder, renewed)) = store.small(&path).await? else {
            return created.map(|_| None);
        };
        if holder == self.name.as_bytes() {
            return Ok(Some(path));
        }
        // The clock of the store may be ahead of ours.
        self.seen.take_if(|(known, _)| *known != renewed);
        let (_, seen) = *self.seen.get_or_insert_with(|| (renewed, Instant::now()));
        if seen.elapsed() < LIFETIME && SystemClock.now() < after(renewed, LIFETIME) {
            info!(cluster, %renewed, "another replica is taking this backup; waiting for it");
            return Ok(None);
        }
        warn!(cluster, %renewed, "another replica's lock on this backup has expired, so this replica tries to take the backup");
        match store.delete_object(&path).await {
            // Nobody can take over this claim, and the backup must not wait for that.
            Err(error) if error.is_locked() || error.is_forbidden() => return Ok(Some(path)),
            deleted => deleted?,
        }
        Ok(store.create(&path, self.name.clone().into()).await?.then_some(path))
    }

    /// Renews a claim until the future is dropped.
    pub(in crate::backup) async fn renew(self, store: BackupStore, claim: Path) -> Infallible {
        loop {
            sleep(RENEWAL).await;
            if let Err(error) = store.replace(&claim, self.name.clone().into()).await {
                warn!(%error, "the lock on this backup could not be renewed, so another replica may take the same backup");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use object_store::memory::InMemory;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_claim_is_renewed_and_expires_whatever_the_wall_clock_says() {
        let store = BackupStore::new(Arc::new(InMemory::new()));
        let (mut first, mut second, slot) =
            (Claimant::new(), Claimant::new(), Timestamp::UNIX_EPOCH);
        let claim = first.claim(&store, "a", slot).await.unwrap().unwrap();
        let written = store.files("a").await.unwrap();
        timeout(LIFETIME / 2, first.renew(store.clone(), claim.clone())).await.unwrap_err();
        assert_ne!(store.files("a").await.unwrap(), written);
        assert_eq!(second.claim(&store, "a", slot).await.unwrap(), None);
        sleep(LIFETIME).await;
        assert_eq!(second.claim(&store, "a", slot).await.unwrap(), Some(claim));
    }
}
