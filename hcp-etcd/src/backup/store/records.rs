//! Small records beside the backups: a line of JSON, and a line with its signature.

use object_store::ObjectMeta;
use object_store::path::Path;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::BackupStore;
use crate::backup::BackupError;
use crate::backup::formats::error::{BOOKKEEPING, damaged};

const FORMAT: u32 = 1;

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
    /// Writes or replaces a record, and reads it back.
    pub(in crate::backup) async fn put_record(
        &self,
        path: &Path,
        record: &(impl Serialize + Sync),
    ) -> Result<(), BackupError> {
        self.replace(path, self.enveloped(path, record)?).await?;
        self.read_record_back::<Value>(path).await.map(drop)
    }

    /// Writes a record unless there is one, and returns the stored one.
    pub(super) async fn create_record<T: Serialize + DeserializeOwned + Sync>(
        &self,
        path: &Path,
        record: &T,
    ) -> Result<T, BackupError> {
        self.create(path, self.enveloped(path, record)?.into()).await?;
        self.read_record_back(path).await
    }

    fn enveloped(&self, path: &Path, record: &impl Serialize) -> Result<Vec<u8>, BackupError> {
        let json = json!({ "format": FORMAT, "path": path.as_ref(), "record": record }).to_string();
        self.signatures.signed_lines(json.as_bytes())
    }

    async fn read_record_back<T: DeserializeOwned>(&self, path: &Path) -> Result<T, BackupError> {
        let stored = self.record(path, &[]).await?;
        stored.ok_or_else(|| {
            let problem = "is missing, though the store has confirmed the upload; check that \
                nothing else deletes files in the backup store, and try again";
            damaged(path, &format!("{BOOKKEEPING} {problem}"))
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
        let unreadable = |_| {
            damaged(path, &format!("{BOOKKEEPING} is damaged, or was not written by this program"))
        };
        let Envelope { format, path: own, record } =
            serde_json::from_slice(json).map_err(unreadable)?;
        if format > FORMAT {
            return Err(BackupError::NewerFormat { object: path.to_string(), format });
        } else if own != path.as_ref() {
            let problem = "is a copy of a file that was written to another path";
            return Err(damaged(path, &format!("{BOOKKEEPING} {problem}")));
        }
        self.signatures.check_lines(path, json, signature)?;
        serde_json::from_value(record).map(Some).map_err(unreadable)
    }
}
