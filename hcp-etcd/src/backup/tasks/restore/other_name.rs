//! Refuses to replace the data of an etcd that is backed up under another name.

use std::path::Path;

use futures_util::{FutureExt as _, StreamExt as _, TryStreamExt as _, stream};

use super::Review;
use crate::backup::history::survey::Reference;
use crate::backup::{Backup, BackupError, RestoreRefusal};
use crate::topology::{ClusterId, MemberName};

/// The number of names whose manifests are read at the same time.
const NAMES_AT_ONCE: usize = 8;

impl Review<'_> {
    /// `id` is the cluster id of the member's data. Clusters with equal peer URLs have equal ids,
    /// so the `database` decides if both names have that id.
    pub(crate) async fn check_name(
        &mut self,
        member: &MemberName,
        id: ClusterId,
        database: Option<&Path>,
    ) -> Result<(), RestoreRefusal> {
        // A copy has its own guard, and is refreshed from another name on purpose.
        if self.request.replace_other || self.request.is_copy {
            return Ok(());
        }
        match Box::pin(self.other_name(id, database)).await {
            Ok(Some(name)) => Err(RestoreRefusal::DataOfOtherName { member: member.clone(), name }),
            Ok(None) => Ok(()),
            Err(error) => {
                self.not_compared(member.as_str(), &error);
                Ok(())
            }
        }
    }

    async fn other_name(
        &self,
        id: ClusterId,
        database: Option<&Path>,
    ) -> Result<Option<String>, BackupError> {
        let own = self.catalog.backups.iter().find(|backup| backup.cluster_id == id);
        if own.is_some() && database.is_none() {
            return Ok(None);
        }
        let mut others = self.newest_of_other_names().await?;
        others.retain(|backup| backup.cluster_id == id);
        if let Some((own, database)) = own.zip(database).filter(|_| !others.is_empty()) {
            // Any etcd continues an empty one.
            others.retain(|backup| backup.keys > 0);
            let references = others.iter().chain([own]).map(Reference::of).collect();
            let surveyed = self.survey(database, references).await?;
            let is_own = own.keys > 0 && surveyed.continues(others.len()).is_yes();
            let continued = (0..others.len()).find(|index| surveyed.continues(*index).is_yes());
            return Ok(continued
                .filter(|_| !is_own)
                .map(|index| others.swap_remove(index).cluster));
        }
        Ok(others.pop().map(|backup| backup.cluster))
    }

    async fn newest_of_other_names(&self) -> Result<Vec<Backup>, BackupError> {
        let mut names = match self.store.clusters().await {
            // The credentials are limited to one name, so no other name can be restored by mistake.
            Err(error) if error.is_forbidden() => Vec::new(),
            names => names?,
        };
        names.retain(|name| *name != self.request.cluster);
        let reads: Vec<_> =
            names.iter().map(|name| self.store.newest_taken(name, None).boxed()).collect();
        let newest: Vec<_> = stream::iter(reads).buffered(NAMES_AT_ONCE).try_collect().await?;
        Ok(newest.into_iter().flatten().collect())
    }
}
