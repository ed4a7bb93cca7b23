//! Small records beside the backups: a line of JSON, and a line with its signature.
//!
//! If a store refuses to replace the record `NAME`, its later versions are `NAME.edition-1`,
//! `NAME.edition-2` and so on. The highest number counts.

use object_store::ObjectMeta;
use object_store::path::Path;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::BackupStore;
use super::objects::entry_of;
use crate::backup::BackupError;
use crate::backup::formats::error::damaged_record;

const FORMAT: u32 = 1;
const EDITION: &str = ".edition-";

#[derive(Deserialize)]
struct Envelope {
    format: u32,
    /// Its own path, so that a signed record cannot be copied to another cluster.
    #[serde(default)]
    path: String,
    #[serde(default)]
    record: Value,
}

impl BackupStore {
    /// Writes or supersedes a record in the folder of a cluster, and reads it back.
    pub(in crate::backup) async fn put_record(
        &self,
        path: &Path,
        record: &(impl Serialize + Sync),
    ) -> Result<(), BackupError> {
        let files = self.files_beside(path).await?;
        let older = editions(path, &files);
        if older.is_empty() {
            match self.replace(path, self.enveloped(path, record)?).await {
                Ok(()) => return self.read_record_back::<Value>(path).await.map(drop),
                // At Google, a replacement needs the permission to delete.
                Err(error)
                    if (error.is_locked() || error.is_forbidden())
                        && entry_of(path, &files).is_some() => {}
                Err(error) => return Err(error),
            }
        }
        let mut number = older.last().map_or(0, |(number, _)| u64::from(*number));
        let edition = loop {
            number += 1;
            let edition = Path::parse(format!("{path}{EDITION}{number}")).unwrap_or_default();
            if self.create(&edition, self.enveloped(&edition, record)?.into()).await? {
                break edition;
            }
        };
        self.read_record_back::<Value>(&edition).await?;
        for (_, older) in older {
            // The later editions are locked for even longer. They only cost space.
            if self.delete_object(older).await.is_err() {
                break;
            }
        }
        Ok(())
    }

    /// Writes a record unless there is one, and returns the stored one.
    pub(super) async fn create_record<T: Serialize + DeserializeOwned + Sync>(
        &self,
        path: &Path,
        record: &T,
    ) -> Result<T, BackupError> {
        // Some stores ignore the condition of a write.
        if let Some(stored) = self.record(path, &[]).await? {
            return Ok(stored);
        }
        self.create(path, self.enveloped(path, record)?.into()).await?;
        self.read_record_back(path).await
    }

    /// Reads the last version that [`put_record`](Self::put_record) has written.
    pub(in crate::backup) async fn last_record<T: DeserializeOwned>(
        &self,
        path: &Path,
    ) -> Result<Option<T>, BackupError> {
        let files = self.files_beside(path).await?;
        self.record(last_edition(path, &files).unwrap_or(path), &[]).await
    }

    /// Lists the folder of a record. Credentials that cannot list see no editions.
    async fn files_beside(&self, path: &Path) -> Result<Vec<ObjectMeta>, BackupError> {
        match self.files_in(&path.parent().unwrap_or_default()).await {
            Err(error) if error.is_forbidden() => Ok(Vec::new()),
            listed => listed,
        }
    }

    pub(super) fn enveloped(
        &self,
        path: &Path,
        record: &impl Serialize,
    ) -> Result<Vec<u8>, BackupError> {
        let json = json!({ "format": FORMAT, "path": path.as_ref(), "record": record }).to_string();
        self.signatures.signed_lines(json.as_bytes())
    }

    async fn read_record_back<T: DeserializeOwned>(&self, path: &Path) -> Result<T, BackupError> {
        let stored = self.record(path, &[]).await?;
        stored.ok_or_else(|| {
            damaged_record(path, "is missing, though the store has confirmed the upload")
                .with_remedy(
                    "check that nothing else deletes files in the backup store, and try again",
                )
        })
    }

    /// Reads a record. `listed` may have its entry in a listing.
    pub(in crate::backup) async fn record<T: DeserializeOwned>(
        &self,
        path: &Path,
        listed: &[ObjectMeta],
    ) -> Result<Option<T>, BackupError> {
        let Some(bytes) = self.small_listed(path, listed).await? else { return Ok(None) };
        let mut lines = bytes.splitn(2, |byte| *byte == b'\n');
        let [json, signature] = [(); 2].map(|()| lines.next().unwrap_or_default());
        let unreadable = |_| damaged_record(path, "is damaged, or was not written by this program");
        let Envelope { format, path: own, record } =
            serde_json::from_slice(json).map_err(unreadable)?;
        if format > FORMAT {
            return Err(BackupError::NewerFormat { object: path.to_string(), format });
        } else if own != path.as_ref() {
            let problem = "is a copy of a file that was written to another path";
            return Err(damaged_record(path, problem));
        }
        self.signatures.check_lines(path, json, signature)?;
        serde_json::from_value(record).map(Some).map_err(unreadable)
    }
}

/// Returns the listed file with the last version of a record.
pub(super) fn last_edition<'a>(path: &Path, files: &'a [ObjectMeta]) -> Option<&'a Path> {
    let edition = editions(path, files).pop().map(|(_, edition)| edition);
    edition.or_else(|| Some(&entry_of(path, files)?.location))
}

/// Returns the numbered editions of a record, the oldest first.
fn editions<'a>(path: &Path, files: &'a [ObjectMeta]) -> Vec<(u32, &'a Path)> {
    let numbered = |file: &'a ObjectMeta| {
        let number = file.location.as_ref().strip_prefix(path.as_ref())?.strip_prefix(EDITION)?;
        Some((number.parse().ok()?, &file.location))
    };
    let mut editions: Vec<_> = files.iter().filter_map(numbered).collect();
    editions.sort_unstable();
    editions
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[tokio::test]
    async fn the_frozen_edition_supersedes_lower_ones_and_is_superseded() {
        let directory = tempfile::tempdir().unwrap();
        let folder = directory.path().join("main");
        fs::create_dir(&folder).unwrap();
        for name in ["last.acceptance", "last.acceptance.edition-10"] {
            fs::copy(format!("tests/data/released/{name}"), folder.join(name)).unwrap();
        }
        fs::write(folder.join("last.acceptance.edition-9"), "{").unwrap();
        let store = BackupStore::directory(directory.path()).unwrap();
        let files = store.files("main").await.unwrap();
        let accepted = store.acceptance("main", &files).await.unwrap();
        assert_eq!(accepted.at.to_string(), "2027-01-08T14:00:00Z");

        let path = Path::from("main/last.acceptance");
        store.put_record(&path, &7).await.unwrap();
        assert_eq!(store.last_record(&path).await.unwrap(), Some(7));
        let files = store.files("main").await.unwrap();
        let names: Vec<_> = files.iter().filter_map(|file| file.location.filename()).collect();
        assert_eq!(names, ["last.acceptance", "last.acceptance.edition-11"]);
    }
}
