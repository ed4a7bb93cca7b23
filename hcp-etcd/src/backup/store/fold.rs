//! Folds a backup and its segments into the state of a later moment.

use std::fs::File;
use std::io::Seek as _;
use std::path::PathBuf;

use jiff::Timestamp;
use object_store::path::Path;
use tokio::task::spawn_blocking;
use tracing::warn;

use super::BackupStore;
use super::upload::Verified;
use crate::backup::codec::Encoding;
use crate::backup::continuous::chain::Chain;
use crate::backup::continuous::coverage::{Coverage, EMPTY, Stretch};
use crate::backup::error::unusable_file;
use crate::backup::manifest::new_file;
use crate::backup::scratch::unnamed_file;
use crate::backup::{Backup, BackupError, Folded, Imported, ImportedKind, Moment};
use crate::clock::{Clock, SystemClock};
use crate::snapshot::fold::Fold;
use crate::snapshot::import::seal;
use crate::snapshot::{Index, RestoreError};

/// A revision of a chain, and the backups that a fold of it can use.
pub(super) struct Target<'a> {
    pub(super) chain: &'a Chain,
    pub(super) revision: u64,
    /// The backups to build on, the best first.
    pub(super) bases: Vec<&'a Backup>,
    /// The newest earlier backup with an attachment.
    pub(super) whole: Option<&'a Backup>,
}

/// A fold that has reached some revision.
struct Progress {
    fold: Fold,
    base: u64,
    reached: u64,
    target: u64,
    /// It has every write that was acknowledged before this time.
    time: Timestamp,
    old_values: OldValues,
    damaged_bases: Vec<String>,
}

/// The fate of the values that later revisions have replaced.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum OldValues {
    /// A reader may ask for them.
    Kept,
    /// They would count against the quota of a restored etcd.
    Dropped,
}

impl<'a> Target<'a> {
    pub(super) fn new(coverage: &'a Coverage, stretch: &Stretch<'a>, revision: u64) -> Self {
        let mut bases = coverage.bases(stretch.chain);
        bases.retain(|base| (stretch.base.revision..=revision).contains(&base.revision));
        bases.reverse();
        // After a gap, the chain begins with a backup of etcd alone.
        let earlier = coverage.backups.iter().filter(|backup| {
            backup.imported.is_none()
                && backup.openshift_id == stretch.base.openshift_id
                && backup.time <= stretch.base.time
        });
        let whole = bases.iter().copied().chain(earlier).find(|backup| backup.has_attachment());
        Self { chain: stretch.chain, revision, bases, whole }
    }
}

impl BackupStore {
    /// Makes an ordinary backup with the state of a recorded moment, for a restore, a recovery or a drill. It has the
    /// attachment of the newest whole backup before that moment. [`Backup::folded`] has its proof.
    ///
    /// As an import does, it stays until you [`delete`](Self::delete) it. It never counts as the newest backup. If the same
    /// revision was folded before, that backup is checked and returned. Without recipients, a fold of encrypted data is encrypted to the
    /// store's identities. The scratch directory needs room for twice the snapshot, and twice the changes.
    ///
    /// # Errors
    /// [`BackupError::NotRecorded`] with the last good revision, if a segment is missing or damaged, or the moment
    /// is not covered. [`BackupError::Damaged`] if the result has another hash than etcd had.
    pub async fn fold(&self, cluster: &str, moment: Moment) -> Result<Backup, BackupError> {
        self.signatures.check_writable()?;
        let mut lists = 0;
        loop {
            let listed = self.coverage(cluster).await?;
            match Box::pin(self.store_fold(&listed, moment)).await {
                Err(error) if self.is_overtaken(cluster, &listed, &error, &mut lists).await => {}
                folded => return folded,
            }
        }
    }

    async fn store_fold(&self, coverage: &Coverage, moment: Moment) -> Result<Backup, BackupError> {
        let target = Box::pin(self.target(coverage, moment)).await?;
        let Target { bases, whole, .. } = &target;
        let is_same = |it: &&Backup| {
            let is_of_chain = |folded: &Folded| bases.iter().any(|base| base.id() == folded.base);
            it.revision == target.revision
                && it.has_attachment() == whole.is_some()
                && it.folded.as_deref().is_some_and(is_of_chain)
        };
        let same: Vec<_> = coverage.backups.iter().filter(is_same).collect();
        for earlier in same {
            match Box::pin(self.check(earlier)).await {
                Err(error @ BackupError::Damaged { .. }) => warn!(%error, "this fold is not used"),
                checked => return checked.map(|_| earlier.clone()),
            }
        }
        let _turn = self.turns.acquire().await;
        let (mut backup, snapshot) = Box::pin(self.build(&target, OldValues::Dropped)).await?;
        let mut store = self.clone();
        if bases.iter().any(|base| base.is_encrypted()) {
            store.codec.keep_encrypting();
        }
        if let Some(sealed) = self.inherit_attachment(&target, &mut backup).await? {
            self.put_file(sealed, Encoding::default(), &backup.attachment_path()).await?;
        }
        Box::pin(store.put(backup, snapshot)).await
    }

    /// Names the target's attachment in the manifest of its fold, and returns the stored bytes.
    pub(super) async fn inherit_attachment(
        &self,
        target: &Target<'_>,
        fold: &mut Backup,
    ) -> Result<Option<Vec<u8>>, BackupError> {
        let Some(file) = target.whole.and_then(Backup::attachment_file) else { return Ok(None) };
        let mut sealed = Vec::new();
        self.download(&file, &mut sealed).await?;
        fold.attachment = target.whole.and_then(|whole| whole.attachment.clone());
        Ok(Some(sealed))
    }

    /// Does the same as [`index`](Self::index) for a recorded moment, and writes nothing to the store. The returned manifest
    /// only describes the result.
    ///
    /// # Errors
    /// The same as for [`fold`](Self::fold).
    pub async fn index_at(
        &self,
        cluster: &str,
        moment: Moment,
        prefix: &str,
    ) -> Result<(Index, Backup), BackupError> {
        let mut lists = 0;
        let (backup, Verified { file, .. }) = loop {
            let listed = self.coverage(cluster).await?;
            let building =
                async { self.build(&self.target(&listed, moment).await?, OldValues::Kept).await };
            match Box::pin(building).await {
                Err(error) if self.is_overtaken(cluster, &listed, &error, &mut lists).await => {}
                built => break built?,
            }
        };
        let (size, prefix) = (backup.size, prefix.to_owned());
        let index = self.blocking(move || {
            Ok(Index::of_file(file, size, "the fold".as_ref(), prefix.as_bytes())
                .map_err(RestoreError::from)?)
        });
        Ok((index.await?, backup))
    }

    pub(super) async fn target<'a>(
        &self,
        coverage: &'a Coverage,
        moment: Moment,
    ) -> Result<Target<'a>, BackupError> {
        let stretch = coverage.find(moment)?;
        Ok(Target::new(coverage, &stretch, self.revision_at(&stretch, moment).await?))
    }

    /// A backup can have writes from after its time. So only the arrivals in the segments decide about a time.
    async fn revision_at(&self, stretch: &Stretch<'_>, moment: Moment) -> Result<u64, BackupError> {
        let time = match moment {
            Moment::Latest => return Ok(stretch.span.last_revision),
            Moment::Revision(revision) => return Ok(revision),
            Moment::Time(time) => time,
        };
        let folder = stretch.chain.id.directory(&stretch.base.cluster);
        let end = stretch.files.iter().position(|file| file.until >= time).map_or(0, |it| it + 1);
        for &file in stretch.files[..end].iter().rev() {
            let (store, folder, path) =
                (self.clone(), folder.clone(), folder.clone().join(file.name()));
            let last_good = file.first.saturating_sub(1).max(stretch.base.revision);
            let bytes = self.segment_bytes(&path).await.map_err(|it| interrupted(it, last_good))?;
            let search = self.blocking(move || {
                let mut found = None;
                // A file that is cut between two segments would give an earlier revision.
                for segment in store.all_segments(&folder, &file, &bytes)? {
                    let batch = store.open_segment(&path, &segment)?;
                    if let Some(doubtful) = batch.first_in_doubt(time) {
                        let problem = format!("no recorder was listening at {time}, so its revision is unknown; name a revision");
                        return Err(BackupError::NotRecorded { problem, last_good: Some(doubtful - 1) });
                    }
                    found = found.max(
                        batch.revisions.iter().filter(|it| it.at <= time).map(|it| it.number).max(),
                    );
                }
                Ok(found)
            });
            if let Some(revision) = search.await.map_err(|error| interrupted(error, last_good))? {
                return Ok(revision.max(stretch.base.revision));
            }
        }
        Ok(stretch.base.revision)
    }

    /// Returns a verified snapshot of the revision `target`, and its manifest as a plain file.
    pub(super) async fn build(
        &self,
        target: &Target<'_>,
        old_values: OldValues,
    ) -> Result<(Backup, Verified), BackupError> {
        let (base, copy, damaged_bases) = self.copy_base(&target.bases).await?;
        let (chain, target) = (target.chain, target.revision);
        let [tail, output] = [(); 2].map(|()| unnamed_file(&self.scratch));
        let (fold, revision) = (Fold::new(copy, base.size, tail?), base.revision);
        let mut progress = Progress {
            fold,
            base: revision,
            reached: revision,
            target,
            time: base.time,
            old_values,
            damaged_bases,
        };
        let (folder, mut problem) = (chain.id.directory(&base.cluster), None);
        // If a file is damaged, that of another recorder may have the same revisions.
        for file in &chain.files {
            if progress.reached == target
                || file.last <= progress.reached
                || file.first > progress.reached + 1
            {
                continue;
            }
            let (store, folder, path) =
                (self.clone(), folder.clone(), folder.clone().join(file.name()));
            let bytes = self.segment_bytes(&path).await?;
            let added;
            (added, progress) = self
                .blocking(move || Ok((progress.add(&store, &folder, &path, &bytes), progress)))
                .await?;
            match added {
                Err(error @ (BackupError::File { .. } | BackupError::Key { .. })) => {
                    return Err(error);
                }
                added => problem = added.err().or(problem).filter(|_| progress.reached < file.last),
            }
        }
        if progress.reached < target {
            let missing = || BackupError::Damaged {
                object: folder.to_string(),
                problem: "lacks a revision".to_owned(),
            };
            return Err(interrupted(problem.unwrap_or_else(missing), progress.reached));
        }
        let (base, output, scratch) = (base.clone(), output?, self.scratch.clone());
        self.blocking(move || progress.finish(&base, output, &scratch)).await
    }

    /// Downloads the first intact backup. Also returns the ids of damaged ones.
    async fn copy_base<'a>(
        &self,
        mut bases: &[&'a Backup],
    ) -> Result<(&'a Backup, File, Vec<String>), BackupError> {
        let mut damaged = Vec::new();
        loop {
            let base = *bases.split_off_first().expect("a span has a base");
            let copy = unnamed_file(&self.scratch)?;
            let content = copy.try_clone().map_err(unusable_file(&self.scratch))?;
            match self.copy_to_file(base, content.into(), &self.scratch).await {
                Err(error @ BackupError::Damaged { .. }) if !bases.is_empty() => {
                    warn!(%error, "the fold builds on an older backup");
                    damaged.push(base.id().to_owned());
                }
                copied => return copied.map(|()| (base, copy, damaged)),
            }
        }
    }

    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
    ) -> Result<T, BackupError> {
        spawn_blocking(work).await.map_err(|panic| unusable_file(&self.scratch)(panic.into()))?
    }
}

impl Progress {
    /// Adds the revisions of a file that come next, up to the target or the first damage.
    fn add(
        &mut self,
        store: &BackupStore,
        folder: &Path,
        path: &Path,
        mut rest: &[u8],
    ) -> Result<(), BackupError> {
        loop {
            let segment = store.next_segment(folder, path, &mut rest)?;
            let header = &segment.header;
            if header.last > self.reached && header.first <= self.reached + 1 {
                let batch = store.open_segment(path, &segment)?;
                self.fold.add_leases(&batch.leases);
                for next in batch.revisions {
                    if next.number == self.reached + 1 && next.number <= self.target {
                        self.fold
                            .add(next.number, &next.changes)
                            .map_err(unusable_file(&store.scratch))?;
                        self.reached = next.number;
                    }
                }
            }
            if let Some(witness) =
                header.witness.filter(|it| (self.base..=self.reached).contains(&it.revision))
            {
                self.fold.add_witness(witness);
            }
            if header.last <= self.reached {
                self.time = self.time.max(header.until);
            }
            if rest.is_empty() || self.reached == self.target {
                return Ok(());
            }
        }
    }

    fn finish(
        self,
        base: &Backup,
        mut file: File,
        scratch: &std::path::Path,
    ) -> Result<(Backup, Verified), BackupError> {
        let name = PathBuf::from(format!("the fold of {}", base.path()));
        let compaction = (self.old_values == OldValues::Dropped).then_some(self.target);
        let written = self.fold.write(&file, &name, compaction).map_err(RestoreError::from)?;
        let wrong =
            |problem| Err(BackupError::Damaged { object: name.display().to_string(), problem });
        if let Some((witness, false)) = written.witness {
            return wrong(format!(
                "has another hash at revision {} than etcd had",
                witness.revision
            ));
        }
        let (snapshot, crc) = seal(&name, &file, written.size).map_err(RestoreError::from)?;
        if snapshot.revision.max(EMPTY) != self.target {
            return wrong(format!("has revision {}, and not {}", snapshot.revision, self.target));
        }
        let (now, proved_revision) =
            (SystemClock.now(), written.witness.map(|(witness, _)| witness.revision));
        let backup = Backup {
            time: self.time,
            revision: snapshot.revision,
            keys: snapshot.keys,
            size: snapshot.size,
            sha256: snapshot.file_sha256,
            encryption_keys: snapshot.contents.encryption_keys,
            file: new_file(now),
            // Older versions then neither count nor delete it.
            imported: Some(Imported { at: now, kind: ImportedKind::Snapshot, archive: None }),
            folded: Some(Box::new(Folded {
                base: base.id().to_owned(),
                base_revision: self.base,
                proved_revision,
                damaged_bases: self.damaged_bases,
            })),
            encoded: None,
            attachment: None,
            ..base.clone()
        };
        file.rewind().map_err(unusable_file(scratch))?;
        Ok((backup, Verified { file, crc }))
    }
}

/// Names the damage of a segment together with the last revision before it.
fn interrupted(error: BackupError, last_good: u64) -> BackupError {
    let problem = match error {
        BackupError::Damaged { object, problem } => format!("{object} {problem}"),
        BackupError::Signature { object, .. } => format!("{object} has no trusted signature"),
        other => return other,
    };
    BackupError::NotRecorded { problem, last_good: Some(last_good) }
}
