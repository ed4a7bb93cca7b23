//! Finds the clusters of a store.

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use object_store::path::Path;

use super::{BackupStore, READERS};
use crate::backup::BackupError;
use crate::backup::formats::chain::chains_of;
use crate::backup::formats::manifest::stem_of;

/// The parts of the longest name, such as `clusters/prod`.
const DEPTH: usize = 2;

impl BackupStore {
    /// Returns the sorted names of all clusters that have backups or recorded changes in the store.
    /// Only names of the form `NAME` or `NAMESPACE/NAME` are found. Reads no manifest.
    ///
    /// # Errors
    /// [`BackupError::Store`] if the store cannot list its folders.
    pub async fn clusters(&self) -> Result<Vec<String>, BackupError> {
        self.check_present().await?;
        let (mut clusters, mut folders) = (Vec::new(), vec![Path::default()]);
        for depth in 0..=DEPTH {
            let list = |folder: Path| async move {
                let listing = self.objects.list_with_delimiter(Some(&folder));
                self.ask("list", &folder, listing).await.map(|listed| (folder.to_string(), listed))
            };
            let listings = stream::iter(std::mem::take(&mut folders)).map(list).buffered(READERS);
            for (name, listed) in listings.boxed().try_collect::<Vec<_>>().await? {
                let has_backups =
                    listed.objects.iter().any(|file| stem_of(&file.location).is_some());
                if has_backups || listed.common_prefixes.contains(&chains_of(&name)) {
                    clusters.extend((depth > 0).then_some(name));
                }
                folders.extend(listed.common_prefixes);
            }
        }
        clusters.sort();
        Ok(clusters)
    }
}
