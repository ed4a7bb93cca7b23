//! [`Presence`]: notices that a store in a directory is gone, as after an unmount.
//!
//! The first write creates the empty file `hcp.store-ID`. The id is in the name, so each user who can
//! enter the directory can check it, and two writers who race both keep their file.

use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tracing::warn;

use super::BackupStore;
use super::directory::restrict;
use super::remembered::RememberedStore;
use super::sign::{MARKER_PREFIX, StoreSign};
use crate::backup::BackupError;

/// The directory of a store, shared by all clones.
pub(super) struct Presence {
    root: PathBuf,
    state: Mutex<PresenceState>,
}

struct PresenceState {
    sign: StoreSign,
    /// The place where the next write saves the sign for later processes.
    unsaved: Option<RememberedStore>,
}

impl Presence {
    pub(super) fn new(root: PathBuf, remembered: Option<RememberedStore>) -> Self {
        let state = PresenceState { sign: StoreSign::of_directory(&root), unsaved: remembered };
        Self { root, state: Mutex::new(state) }
    }

    fn checked(&self) -> Result<MutexGuard<'_, PresenceState>, BackupError> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.sign.check(&self.root)?;
        // Another process may have begun the store.
        if state.sign.marker().is_none() {
            match StoreSign::of_directory(&self.root) {
                StoreSign::Directory => {}
                found => state.sign = found,
            }
        }
        Ok(state)
    }

    fn mark(&self) -> Result<(), BackupError> {
        let mut state = self.checked()?;
        // A user who can write only to the folder of one cluster still gets the weaker sign.
        if state.sign.marker().is_none()
            && let Ok(name) = self.create_marker()
        {
            state.sign = StoreSign::Marker(name);
        }
        if state.sign != StoreSign::Directory
            && let Some(remembered) = state.unsaved.take()
            && let Err(error) = remembered.save(&state.sign)
        {
            warn!(target: "hcp_etcd::unchecked", %error, "cannot remember the backup store in {}, \
                so a later command will not notice if its volume is unmounted",
                remembered.file().display());
        }
        Ok(())
    }

    fn create_marker(&self) -> io::Result<String> {
        let name = format!("{MARKER_PREFIX}{:016x}", RandomState::new().hash_one(()));
        let path = self.root.join(&name);
        let marker = File::create_new(&path)?;
        restrict(&path);
        // A marker that a crash takes back would look like an unmount. Some file systems cannot sync.
        let _ = marker.sync_all().and_then(|()| File::open(&self.root)?.sync_all());
        Ok(name)
    }
}

impl BackupStore {
    /// Checks that a store in a directory is still there. Each listing and each write makes this
    /// check by itself, so only a readiness probe needs to call it. Sends no request to a bucket.
    ///
    /// # Errors
    /// [`BackupError::StoreGone`] until the directory is back, and [`BackupError::Store`] if its
    /// file system does not answer within a minute.
    pub async fn check_present(&self) -> Result<(), BackupError> {
        self.with_presence(|presence| presence.checked().map(drop)).await
    }

    /// Precedes each write. Fails if the store is gone, and gives a new store its marker.
    pub(super) async fn mark_directory(&self) -> Result<(), BackupError> {
        self.with_presence(Presence::mark).await
    }

    async fn with_presence(
        &self,
        work: fn(&Presence) -> Result<(), BackupError>,
    ) -> Result<(), BackupError> {
        let Some(presence) = self.presence.as_ref().map(Arc::clone) else { return Ok(()) };
        let root = presence.root.display().to_string();
        self.on_volume("reach", &root, move || work(&presence)).await?.unwrap_or(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;
    use std::thread;

    use futures_util::future::join_all;
    use tokio::time::advance;

    use super::*;
    use crate::backup::clouds::file_threads::FILE_PATIENCE;

    #[tokio::test(start_paused = true)]
    async fn a_hung_directory_is_a_timeout_and_blocks_no_task() {
        let directory = tempfile::tempdir().unwrap();
        let store = BackupStore::directory(directory.path()).unwrap();
        let presence = Arc::clone(store.presence.as_ref().unwrap());
        let [(hangs, is_hanging), (mount, is_mounted)] = [(); 2].map(|()| channel());
        let first_call = thread::spawn(move || {
            let _state = presence.state.lock().unwrap();
            hangs.send(()).unwrap();
            is_mounted.recv().unwrap();
        });
        is_hanging.recv().unwrap();

        // These calls are more than the runtime has threads.
        for _ in 0..20 {
            let calls = join_all((0..30).map(|_| store.prepare_directory("main")));
            for result in tokio::join!(biased; calls, advance(FILE_PATIENCE)).0 {
                let error = result.unwrap_err();
                assert!(matches!(error, BackupError::Store { .. }) && error.is_retryable());
            }
        }
        store.blocking(|| Ok(())).await.unwrap();
        mount.send(()).unwrap();
        first_call.join().unwrap();
        store.prepare_directory("main").await.unwrap();
    }
}
