//! Chooses where a recorder begins: at the end of the newest chain, at the newest backup, or at a
//! new backup, in this order.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::{PERIODS, Recorder};
use crate::backup::formats::chain::ChainId;
use crate::backup::formats::clock_watch::SKEW;
use crate::backup::formats::step::ClockStep;
use crate::backup::history::catalog::{BackupCatalog, RecordedRange};
use crate::backup::history::timeline::TICK;
use crate::backup::tasks::allowance::Allowance;
use crate::backup::tasks::continuous::early_watch::EarlyWatch;
use crate::backup::tasks::continuous::end::Gap;
use crate::backup::tasks::continuous::etcd::Live;
use crate::backup::tasks::continuous::resume::Start;
use crate::backup::{Backup, BackupError};
use crate::time::after;

/// The longest wait for the next segment of another cluster.
const RIVAL_SILENCE: Duration = Duration::from_secs(15);

impl Recorder {
    pub(super) async fn find_start(
        &self,
    ) -> Result<(Live, Start, Option<EarlyWatch>), BackupError> {
        self.memory().writer = None;
        loop {
            // An etcd that is down must cost no requests to the store.
            self.etcd.find_member(&self.cluster).await?;
            let catalog = self.store.catalog(&self.cluster).await?;
            self.check_protection(&catalog).await?;
            // Only a read after the listing has all that another recorder has stored.
            let live = self.etcd.find_member(&self.cluster).await?;
            let catalog = catalog.for_writer(Some(live.cluster_id));
            let mut spans = catalog.recorded_ranges();
            spans.retain(|recorded_range| !catalog.is_superseded(recorded_range.chain));
            if let Some(start) = self.start_at_end(&catalog, &spans, &live).await? {
                return Ok((live, start, None));
            }
            if let Some(newest) = spans.first() {
                self.check_name_is_free(newest, &live).await?;
            }
            if let Some(base) = self.stored_base(&catalog, spans.first(), &live) {
                self.store_step(base, &catalog).await?;
                let mut start = Start::at_base(base);
                start.needs_hash = true;
                return Ok((live, start, None));
            }
            if self.may_take_base(&live) {
                let (start, early) = self.take_base(&catalog, &live).await?;
                return Ok((live, start, early));
            }
            while !self.may_take_base(&self.etcd.find_member(&self.cluster).await?) {
                sleep(self.period).await;
            }
        }
    }

    /// A restored cluster has a new id, and does not wait for the backups of the old one.
    fn may_take_base(&self, live: &Live) -> bool {
        let memory = self.memory();
        memory.last_base.is_none_or(|(at, cluster_id)| {
            let is_allowed = memory.bases.allows(self.period * PERIODS, Instant::now());
            at.elapsed() >= self.period && (is_allowed || cluster_id != live.cluster_id)
        })
    }

    fn count_base(&self, live: &Live) {
        let now = Instant::now();
        let mut memory = self.memory();
        if memory
            .last_base
            .replace((now, live.cluster_id))
            .is_some_and(|(_, id)| id != live.cluster_id)
        {
            memory.bases = Allowance::default();
        }
        memory.bases.spend(self.period * PERIODS, now);
    }

    async fn start_at_end(
        &self,
        catalog: &BackupCatalog,
        spans: &[RecordedRange<'_>],
        live: &Live,
    ) -> Result<Option<Start>, BackupError> {
        let own = spans.iter().find(|recorded_range| recorded_range.chain.id.owner == live.owner);
        // After the undo of a restore, the old chain would enclose that of the restored cluster.
        let own = own.filter(|own| spans.iter().all(|other| other.span.from <= own.span.until));
        // If lost data have come back, only a new backup ends the loss.
        let marked = catalog.taken().next().filter(|newest| newest.open_loss().is_some());
        let own = own.filter(|own| marked.is_none() || own.base.open_loss().is_some());
        // Only a new chain gets a record of the true order.
        let own = own.filter(|own| !catalog.has_future_backup(own.chain, self.now()));
        let Some((own, file)) = own.and_then(|own| Some((own, own.files.last()?))) else {
            return Ok(None);
        };
        let beyond = catalog.backups_beyond(own);
        if beyond.iter().any(|backup| backup.revision > live.position.revision) {
            return Ok(None);
        }
        match self.store.last_header(&own.folder(), file).await {
            Ok(last) => {
                Ok(Start::at_end(own, last, &beyond).filter(|start| self.may_begin(start, live)))
            }
            Err(error @ BackupError::Store { .. }) => Err(error),
            Err(error) => {
                warn!(error = %error.without_damage_remedy(),
                    "the continuous backup cannot continue this series of recorded \
                    changes, and will start a new series by itself; no action is needed, but the \
                    points in time in the old series' last file may not be restorable");
                Ok(None)
            }
        }
    }

    fn stored_base<'a>(
        &self,
        catalog: &'a BackupCatalog,
        newest: Option<&RecordedRange<'_>>,
        live: &Live,
    ) -> Option<&'a Backup> {
        catalog.taken().find(|backup| !catalog.is_misdated(backup)).filter(|base| {
            (base.born.is_some() || base.revision == live.position.revision)
                && newest.is_none_or(|old| {
                    base.time > after(old.span.until, TICK) && !catalog.is_base(base, old.chain)
                })
                && self.may_begin(&Start::at_base(base), live)
        })
    }

    fn may_begin(&self, Start { cursor, .. }: &Start, live: &Live) -> bool {
        cursor.chain.owner == live.owner
            && cursor.proved <= after(self.now(), SKEW)
            && !self.has_clock_stepped()
            && !self.has_other_history(&cursor.chain)
            && !self.memory().broken.iter().any(|(end, _)| end.is_at(cursor))
    }

    fn has_other_history(&self, chain: &ChainId) -> bool {
        self.memory().broken.iter().any(|(end, gap)| {
            end.chain == *chain && matches!(gap, Gap::DataLost | Gap::OtherHistory)
        })
    }

    /// Fails if the newest span is of another etcd, and still grows.
    async fn check_name_is_free(
        &self,
        newest: &RecordedRange<'_>,
        live: &Live,
    ) -> Result<(), BackupError> {
        let chain = newest.chain;
        let silence = (self.period * 3).min(RIVAL_SILENCE);
        let left = after(newest.span.until, silence).duration_since(self.now());
        if left.is_negative() || chain.id.owner == live.owner && !self.has_other_history(&chain.id)
        {
            return Ok(());
        }
        sleep(left.unsigned_abs().min(silence)).await;
        let present = self.store.chains(&self.cluster).await?.chains;
        if present
            .iter()
            .any(|now| now.id == chain.id && now.last_revision() > chain.last_revision())
        {
            return Err(BackupError::NameInUse { folder: newest.folder().to_string() });
        }
        Ok(())
    }

    async fn take_base(
        &self,
        earlier: &BackupCatalog,
        live: &Live,
    ) -> Result<(Start, Option<EarlyWatch>), BackupError> {
        self.now();
        let steps = self.memory().clock.steps;
        let running = self.underway.begin();
        let backup = self.etcd.back_up(&self.store, &self.cluster);
        let (taken, early) = EarlyWatch::during(&*self.etcd, live, backup).await;
        drop(running);
        self.count_base(live);
        info!(
            hosted_cluster = self.label,
            is_taken = taken.is_ok(),
            "the continuous backup has tried to take the snapshot backup that it needs to start \
             a new series of recorded changes; is_taken says whether the attempt succeeded"
        );
        let base = taken?;
        self.store_step(&base, earlier).await?;
        let mut start = Start::at_base(&base);
        start.is_new_base = true;
        let early = match early.filter(|_| start.cursor.chain.owner == live.owner) {
            Some(early) => early.spanning(start.cursor.revision()).await,
            None => None,
        };
        let mut memory = self.memory();
        memory.settled_steps = steps;
        if memory.clock.steps == steps {
            memory.clock.repeated.clear();
        }
        Ok((start, early))
    }

    async fn store_step(&self, base: &Backup, earlier: &BackupCatalog) -> Result<(), BackupError> {
        let repeated = self.memory().clock.repeated.clone();
        let step = ClockStep::of(base, &earlier.chains, earlier.taken(), repeated);
        let is_new = |step: &ClockStep| {
            earlier.steps.iter().all(|old| old.path(&self.cluster) != step.path(&self.cluster))
        };
        let Some(step) = step.filter(is_new) else { return Ok(()) };
        self.store.put_record(&step.path(&self.cluster), &step).await
    }
}
