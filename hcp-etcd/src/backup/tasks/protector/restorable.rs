//! Finds out before a disaster whether this version of etcd can be restored.

use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;

use tokio::sync::watch::{Receiver, Sender};

use super::{Protector, Target};
use crate::backup::{Backup, BackupError};
use crate::snapshot::etcdutl::{Etcdutl, ON_PATH};
use crate::version::{NEWEST_MINOR, parse};

const OLDEST_MINOR: [u32; 2] = [3, 5];

/// The reason why a restore may fail.
#[derive(Debug, thiserror::Error)]
pub(super) enum Obstacle {
    #[error("etcd {} is not supported, so a restore may fail; upgrade etcd to 3.5.12 or newer", .0.escape_debug())]
    Unsupported(String),
    #[error("a restore of etcd {} would fail on this machine: {}", .0.escape_debug(), .1)]
    Etcdutl(String, BackupError),
}

impl Protector {
    /// Checks each newest backup, so the result follows an upgrade of etcd and a new `etcdutl`.
    pub(super) async fn check_restores(
        &self,
        mut newest: Receiver<Option<Backup>>,
        obstacle: &Sender<Option<Arc<Obstacle>>>,
    ) -> Infallible {
        loop {
            let version =
                newest.borrow_and_update().as_ref().map(|backup| backup.etcd_version.clone());
            if let Some(version) = version {
                obstacle.send_replace(self.obstacle(version).await.map(Arc::new));
            }
            if newest.changed().await.is_err() {
                return pending().await;
            }
        }
    }

    async fn obstacle(&self, version: String) -> Option<Obstacle> {
        let minor = parse(&version).map(|[major, minor, _]| [major, minor]);
        let Some(minor) = minor.filter(|minor| *minor >= OLDEST_MINOR) else {
            return Some(Obstacle::Unsupported(version));
        };
        let program = self.store.etcdutl().await;
        let is_needed = minor > NEWEST_MINOR || program.as_os_str() != ON_PATH;
        // The restore of a StatefulSet runs the program in the image of etcd.
        if !is_needed || !matches!(self.target, Target::Endpoints(..)) {
            return None;
        }
        let text = version.clone();
        let checking =
            self.store.blocking(move || Ok(Etcdutl::find(&program, None)?.check_reads(&text)?));
        checking.await.err().map(|error| Obstacle::Etcdutl(version, error))
    }
}
