//! Writes, lists, merges and deletes the files of chains.

use futures_util::TryStreamExt as _;
use jiff::Timestamp;
use object_store::path::Path;
use object_store::{Error, ObjectMeta, ObjectStoreExt as _};
use tracing::warn;

use super::BackupStore;
use crate::backup::continuous::batch::Batch;
use crate::backup::continuous::chain::{Chain, ChainId, SegmentFile, chains_of};
use crate::backup::continuous::coverage::{Coverage, to_merge};
use crate::backup::continuous::segment::{Header, LARGEST, Segment};
use crate::backup::{Backup, BackupError, Recorded};
use crate::health::HashKv;

/// The number of lists after which a reader gives up, because merges overtake it each time.
const MOST_LISTS: u8 = 10;

impl BackupStore {
    /// Returns the times that a [`Recorder`](crate::backup::Recorder) has covered, and the files that cannot be used.
    /// `backups` are those of the cluster's [`listing`](Self::listing). Reads only names.
    ///
    /// # Errors
    /// [`BackupError::Store`] if the store cannot list its files.
    pub async fn recorded(
        &self,
        cluster: &str,
        backups: &[Backup],
    ) -> Result<Recorded, BackupError> {
        Ok(self.chains(cluster).await?.with_backups(backups.to_vec()).recorded(cluster))
    }

    /// Reads all segments, and returns the damage of each file that fails its digest or its signature. Needs no private key.
    ///
    /// # Errors
    /// [`BackupError::Store`] if the store cannot be read.
    pub async fn check_segments(&self, cluster: &str) -> Result<Vec<BackupError>, BackupError> {
        let mut lists = 0;
        loop {
            let listed = self.chains(cluster).await?;
            match self.damage_in(cluster, &listed).await {
                Err(error) if self.is_overtaken(cluster, &listed, &error, &mut lists).await => {}
                checked => return checked,
            }
        }
    }

    /// Returns `true` if a read may have failed because a recorder has merged or deleted a listed
    /// file. The reader then begins again; `lists` counts its attempts.
    pub(super) async fn is_overtaken(
        &self,
        cluster: &str,
        listed: &Coverage,
        error: &BackupError,
        lists: &mut u8,
    ) -> bool {
        *lists += 1;
        if *lists >= MOST_LISTS || !matches!(error, BackupError::Store { action: "read", .. }) {
            return false;
        }
        let Ok(present) = self.chains(cluster).await else { return false };
        listed.chains.iter().any(|old| {
            let new = present.chains.iter().find(|new| new.id == old.id);
            old.files.iter().any(|file| new.is_none_or(|new| !new.files.contains(file)))
        })
    }

    async fn damage_in(
        &self,
        cluster: &str,
        listed: &Coverage,
    ) -> Result<Vec<BackupError>, BackupError> {
        let mut damage = Vec::new();
        for chain in &listed.chains {
            for file in &chain.files {
                match self.checked_segments(&chain.id.directory(cluster), file).await {
                    Err(error @ BackupError::Store { .. }) => return Err(error),
                    checked => damage.extend(checked.err()),
                }
            }
        }
        Ok(damage)
    }

    pub(in crate::backup) async fn coverage(&self, cluster: &str) -> Result<Coverage, BackupError> {
        // A backup that is taken meanwhile must not be missing for its new chain.
        let chains = self.chains(cluster).await?;
        let mut backups = self.listing(cluster).await?.backups;
        backups.retain(|backup| Some(backup) != self.unstored_backup(cluster));
        Ok(chains.with_backups(backups))
    }

    /// Returns a coverage without backups.
    async fn chains(&self, cluster: &str) -> Result<Coverage, BackupError> {
        let list = async |folder: &Path| {
            self.ask("list", folder, self.objects.list_with_delimiter(Some(folder))).await
        };
        let listed = list(&chains_of(cluster)).await?;
        let mut unknown: Vec<_> = listed.objects.into_iter().map(|file| file.location).collect();
        let mut chains = Vec::new();
        for folder in listed.common_prefixes {
            let Some(id) = folder.filename().and_then(ChainId::parse) else {
                unknown.push(folder);
                continue;
            };
            let listed = list(&folder).await?;
            unknown.extend(listed.common_prefixes);
            let mut files = Vec::new();
            for ObjectMeta { location, size, .. } in listed.objects {
                match location.filename().and_then(|name| SegmentFile::parse(name, size)) {
                    Some(file) => files.push(file),
                    None => unknown.push(location),
                }
            }
            chains.push(Chain::new(id, files));
        }
        let unknown = unknown.iter().map(Path::to_string).collect();
        Ok(Coverage { backups: Vec::new(), chains, unknown })
    }

    pub(in crate::backup) async fn put_segment(
        &self,
        cluster: &str,
        chain: &ChainId,
        batch: Batch,
        until: Timestamp,
        witness: Option<HashKv>,
    ) -> Result<(), BackupError> {
        let folder = chain.directory(cluster);
        let [first, last] = [batch.revisions.first(), batch.revisions.last()]
            .map(|it| it.map_or(0, |it| it.number));
        let (store, name) = (self.clone(), folder.clone());
        let bytes = self.blocking(move || store.seal(&name, &batch, until, witness)).await?;
        self.put_segments(&folder, &SegmentFile { first, last, until, size: 0 }, bytes).await
    }

    /// Writes a file, and reads it back. Another recorder may have written the same revisions under this name.
    async fn put_segments(
        &self,
        folder: &Path,
        file: &SegmentFile,
        bytes: Vec<u8>,
    ) -> Result<(), BackupError> {
        self.prepare_directory(folder.as_ref())?;
        self.create(&folder.clone().join(file.name()), bytes).await?;
        self.checked_segments(folder, file).await.map(drop)
    }

    /// Returns the header of the last segment in a file.
    pub(in crate::backup) async fn last_header(
        &self,
        cluster: &str,
        chain: &ChainId,
        file: &SegmentFile,
    ) -> Result<Header, BackupError> {
        Ok(self.checked_segments(&chain.directory(cluster), file).await?.1)
    }

    /// Returns the bytes of a file and its last header, if it has the revisions in its name.
    async fn checked_segments(
        &self,
        folder: &Path,
        file: &SegmentFile,
    ) -> Result<(Vec<u8>, Header), BackupError> {
        let bytes = self.segment_bytes(&folder.clone().join(file.name())).await?;
        let mut segments = self.all_segments(folder, file, &bytes)?;
        let last = segments.pop().ok_or_else(|| lacks_revisions(folder, file))?.header;
        Ok((bytes, last))
    }

    /// Splits a file into its segments. Fails unless they have all the revisions in the file's name.
    pub(super) fn all_segments<'a>(
        &self,
        folder: &Path,
        file: &SegmentFile,
        mut rest: &'a [u8],
    ) -> Result<Vec<Segment<'a>>, BackupError> {
        let path = folder.clone().join(file.name());
        let (mut segments, mut next) = (Vec::new(), file.first);
        while !rest.is_empty() {
            let segment = self.next_segment(folder, &path, &mut rest)?;
            if segment.header.first <= next {
                next = next.max(segment.header.last.saturating_add(1));
            }
            segments.push(segment);
        }
        let is_whole =
            segments.last().is_some_and(|it| it.header.last == file.last) && next > file.last;
        if is_whole { Ok(segments) } else { Err(lacks_revisions(folder, file)) }
    }

    /// Reads a file that was just listed or written.
    pub(super) async fn segment_bytes(&self, path: &Path) -> Result<Vec<u8>, BackupError> {
        let reading = async {
            let mut pieces = match self.objects.get(path).await {
                Err(Error::NotFound { .. }) => return Ok(None),
                found => super::download::pieces(found?),
            };
            let mut bytes = Vec::new();
            while (bytes.len() as u64) < LARGEST
                && let Some(piece) = pieces.try_next().await?
            {
                bytes.extend_from_slice(&piece);
            }
            Ok(Some(bytes))
        };
        self.ask("read", path, reading).await?.ok_or_else(|| BackupError::Store {
            action: "read",
            object: path.to_string(),
            reason: "it is gone, probably because a recorder has merged it; try again".to_owned(),
        })
    }

    /// Deletes the segments that no moment since `oldest` needs, and merges small files.
    pub(in crate::backup) async fn tidy_segments(
        &self,
        cluster: &str,
        coverage: &Coverage,
        oldest: Timestamp,
        now: Timestamp,
    ) -> Result<(), BackupError> {
        // All deletions come first, because a merge fails in a full store.
        let mut kept = Vec::new();
        for chain in &coverage.chains {
            let (folder, expired) = (chain.id.directory(cluster), coverage.expired(chain, oldest));
            for file in &expired {
                self.delete_object(&folder.clone().join(file.name())).await?;
            }
            let mut chain = chain.clone();
            chain.files.retain(|file| !expired.contains(file));
            kept.push((folder, chain));
        }
        for (folder, chain) in kept {
            for group in to_merge(&chain, now) {
                match self.merge(&folder, &chain, &group).await {
                    Err(error @ BackupError::Store { .. }) => return Err(error),
                    Err(error) => warn!(%error, "these segments are not merged"),
                    Ok(()) => {}
                }
            }
        }
        Ok(())
    }

    /// A file is deleted only for a longer one that was read back. So two recorders cannot delete each other's copy.
    async fn merge(
        &self,
        folder: &Path,
        chain: &Chain,
        group: &[SegmentFile],
    ) -> Result<(), BackupError> {
        let (Some(first), Some(last)) = (group.first(), group.last()) else { return Ok(()) };
        let (merged, mut bytes) = (SegmentFile { first: first.first, ..*last }, Vec::new());
        for file in group {
            bytes.extend(self.checked_segments(folder, file).await?.0);
        }
        self.put_segments(folder, &merged, bytes).await?;
        for file in chain.files.iter().filter(|file| merged.exceeds(file)) {
            self.delete_object(&folder.clone().join(file.name())).await?;
        }
        Ok(())
    }
}

fn lacks_revisions(folder: &Path, file: &SegmentFile) -> BackupError {
    let object = folder.clone().join(file.name()).to_string();
    BackupError::Damaged { object, problem: "lacks some of its revisions".to_owned() }
}
