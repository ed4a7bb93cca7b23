//! Merges small files of segments, and deletes expired ones.

use jiff::Timestamp;
use object_store::path::Path;
use tracing::warn;

use super::BackupStore;
use super::segments::Sealed;
use crate::backup::BackupError;
use crate::backup::formats::chain::{Chain, SegmentFile};
use crate::backup::history::catalog::{BackupCatalog, slot, to_merge};

impl BackupStore {
    /// Deletes the segments that no moment since `oldest` needs, and merges small files.
    pub(in crate::backup) async fn tidy_segments(
        &self,
        cluster: &str,
        catalog: &BackupCatalog,
        oldest: Timestamp,
        now: Timestamp,
    ) -> Result<(), BackupError> {
        let steps = catalog.steps.iter().filter(|step| catalog.is_needless(step, oldest));
        let mut needless: Vec<_> = steps.map(|step| step.path(cluster)).collect();
        let mut kept = catalog.chains.clone();
        for chain in &mut kept {
            let expired = catalog.expired(chain, oldest);
            needless
                .extend(expired.iter().map(|file| chain.id.directory(cluster).join(file.name())));
            chain.files.retain(|file| !expired.contains(file));
        }
        // All deletions come first, because a merge fails in a full store.
        self.delete_objects(needless).await?;
        for chain in kept {
            for group in to_merge(&chain, now) {
                match self.merge(chain.id.directory(cluster), &chain, &group).await {
                    Err(error @ BackupError::Store { .. }) => return Err(error),
                    Err(error) => {
                        warn!(error = %error.without_damage_remedy(),
                            "could not merge a group of segments (files of recorded \
                            changes) into one file, so they stay as they are; if one is damaged, \
                            point-in-time recovery stops at it until the next backup, so take a \
                            backup");
                    }
                    Ok(()) => {}
                }
            }
        }
        self.retain_segments(|path| {
            let file = path.filename().and_then(|name| SegmentFile::parse(name, 0));
            file.is_some_and(|file| slot(file.until) >= slot(now))
        });
        Ok(())
    }

    /// A file is deleted only for a longer one that was read back. So two recorders cannot delete
    /// each other's copy.
    async fn merge(
        &self,
        folder: Path,
        chain: &Chain,
        group: &[SegmentFile],
    ) -> Result<(), BackupError> {
        let (Some(first), Some(last)) = (group.first(), group.last()) else { return Ok(()) };
        let _turn = self.budgets.merges.acquire().await;
        let (merged, mut parts) = (SegmentFile { first: first.first, ..*last }, Vec::new());
        let path = |file: &SegmentFile| folder.clone().join(file.name());
        for file in group {
            parts.push(match self.kept_segment(&path(file)) {
                Some(kept) => kept,
                None => self.checked_segments(&folder, file).await?.0.into(),
            });
        }
        let replaced = chain.files.iter().filter(|file| merged.exceeds(file)).map(path).collect();
        self.put_segment(&Sealed { folder, file: merged, content: parts.into_iter().collect() })
            .await?;
        self.delete_objects(replaced).await
    }
}
