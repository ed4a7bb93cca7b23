//! One turn: rounds, and the transfers between them, for a limited time.

use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::Upgrader;
use super::audience::Audience;
use super::round::Round;
use crate::upgrade::error::UpgradeError;
use crate::upgrade::progress::Progress;
use crate::upgrade::transfers::{Delivered, Need, Work};

/// The least time for the requests of a round, and for a transfer. A short turn must get on, too.
const MIN_ROUND_TIME: Duration = Duration::from_secs(2);
const MIN_TRANSFER_TIME: Duration = Duration::from_millis(100);
/// A longer turn could overflow the clock.
const MAX_TURN_TIME: Duration = Duration::from_secs(365 * 24 * 3600);

impl Upgrader {
    /// Works until nothing more is due, or until the time is over. Returns the last round.
    pub(super) async fn take_turn(
        &mut self,
        time: Duration,
        mut audience: Option<&mut Audience<'_>>,
    ) -> Result<Round, UpgradeError> {
        let time = time.min(MAX_TURN_TIME);
        let end = Instant::now() + time;
        let mut last = None;
        loop {
            // Unless the host keeps the result of a transfer, the round that uses it must end here.
            let left = end.saturating_duration_since(Instant::now());
            let limit = MIN_ROUND_TIME.max(if self.keeps_transfers { left } else { time });
            let next = timeout(limit, Box::pin(self.round(audience.as_deref_mut()))).await;
            let Ok(round) = next else {
                return last.filter(|_| self.keeps_transfers).ok_or(UpgradeError::TooSlow(limit));
            };
            let round = round?;
            let Some(need) = &round.need else { return Ok(round) };
            if round.has_taken_a_step && end <= Instant::now() {
                return Ok(round);
            }

            let earliest = Instant::now() + MIN_TRANSFER_TIME.max(time / 4);
            let deadline = self.keeps_transfers.then(|| end.max(earliest));
            let delivered = self.transfers.advance(need, || self.transfer(need), deadline).await?;
            let is_unfinished = delivered.is_none();
            if let Some(Delivered::Backup { cluster, file }) = delivered {
                let progress = Progress::BackedUp { cluster, file };
                match audience.as_deref_mut() {
                    Some(audience) => audience.reporter.tell(&progress),
                    None => progress.log(),
                }
            }
            if is_unfinished || (self.keeps_transfers && end <= Instant::now()) {
                return Ok(round);
            }
            last = Some(round);
        }
    }

    fn transfer(&self, need: &Need) -> Work {
        match need.clone() {
            Need::Graphs(request) => {
                Box::pin(async move { Ok(Delivered::Graphs(request.load().await?.into())) })
            }
            Need::Backup { cluster, .. } => {
                let client = self.client.clone();
                let backups =
                    self.backups.clone().expect("only an upgrader with backups needs one");
                Box::pin(async move {
                    match Box::pin(backups.take(&client, &cluster)).await {
                        Ok(backup) => Ok(Delivered::Backup { cluster, file: backup.file }),
                        Err(cause) => Err(UpgradeError::Backup { cluster, cause }),
                    }
                })
            }
        }
    }
}
