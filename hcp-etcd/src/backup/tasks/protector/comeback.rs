//! Ends the monitor's alarm if lost data come back before any backup has seen their loss.

use std::convert::Infallible;
use std::sync::Arc;

use tokio::sync::watch::Receiver;
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::Protector;
use super::acceptance::{FallWatch, serves};
use super::problems::Seen;
use crate::backup::history::comeback::{Comeback, Fall};
use crate::backup::store::source::followed;
use crate::backup::tasks::allowance::Allowance;
use crate::backup::tasks::continuous::PERIODS;
use crate::backup::{BackupError, Recording};
use crate::{Acceptor, Client, Report};

/// A fall that the monitor reports, and the present state of the monitor and of the recorder.
#[derive(Clone)]
pub(super) struct OpenFall {
    fall: Fall,
    report: Arc<Report>,
    recording: Recording,
}

impl OpenFall {
    pub(super) fn find(watch: &mut FallWatch, seen: &Seen) -> Option<Self> {
        let report = seen.report.clone()?;
        let fall = watch.observe(&report.diagnosis, seen.newest.as_ref(), &seen.recording)?;
        Some(Self { fall, report, recording: seen.recording.clone() })
    }
}

impl Protector {
    pub(super) async fn follow_falls(
        &self,
        client: &Client,
        falls: Receiver<Option<OpenFall>>,
        acceptor: &Acceptor,
    ) -> Infallible {
        let store = self.store.clone().with_cache();
        let mut allowance = Allowance::default();
        // The retention may delete the backup that has raised a doubt.
        let mut doubted = None;
        loop {
            sleep(self.period).await;
            let open = falls.borrow().clone().filter(|open| doubted != Some(open.fall.seen));
            let Some(OpenFall { fall, report, recording }) = open else { continue };
            if recording.proved < Some(fall.seen) || recording.revision < fall.was.revision {
                continue;
            }
            // The scheduler and the recorder report a store that fails.
            let Ok(mut listing) = store.listing(&self.cluster).await else { continue };
            listing.backups.retain(|backup| backup.imported.is_none() && !backup.is_of_copy());
            let is_served =
                listing.backups.first().is_some_and(|newest| serves(&report.diagnosis, newest));
            match fall.comeback(&listing.backups) {
                Comeback::Proved if is_served => acceptor.accept(),
                Comeback::Doubted => doubted = Some(fall.seen),
                Comeback::NeedsBackup
                    if allowance.allows(self.period * PERIODS, Instant::now()) =>
                {
                    allowance.spend(self.period * PERIODS, Instant::now());
                    if let Err(error) = Box::pin(self.back_up(client)).await {
                        warn!(cluster = self.cluster, %error, "not checked whether the lost data have come back");
                    }
                }
                _ => {}
            }
        }
    }

    async fn back_up(&self, client: &Client) -> Result<(), BackupError> {
        let client = followed(client.clone(), &self.cluster).await?;
        self.store.take(&self.cluster, &client).await.map(drop)
    }
}
