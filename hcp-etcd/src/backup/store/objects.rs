//! The requests of a [`BackupStore`] for single objects.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path as FilePath;
use std::time::Duration;

use futures_util::TryStreamExt;
use jiff::Timestamp;
use object_store::path::Path;
use object_store::{Error, ObjectMeta, ObjectStoreExt, PutMode, WriteMultipart};
use sha2::{Digest, Sha256};
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::clock::{Clock, SystemClock};
use crate::snapshot::Sha256Digest;
use crate::time::after;

use super::{BackupStore, make_private, unusable_file};
use crate::backup::manifest::{directory, stem, stem_of};
use crate::backup::{Backup, BackupError};

/// The number of bytes that are read and hashed at once.
const PIECE: usize = 256 << 10;
/// The greatest length of a manifest in bytes. The rest of a longer file is not read.
const MANIFEST: usize = 1 << 20;
/// The number of bytes in one request. S3 accepts 10,000 such parts.
const PART: usize = 8 << 20;
/// The number of parts that are sent at the same time.
const PARTS: usize = 4;
/// The time limit for a request. The store itself tries again for three minutes.
const PATIENCE: Duration = Duration::from_secs(5 * 60);
/// The age at which a claim counts as abandoned, because its replica was killed.
const CLAIM: Duration = Duration::from_secs(60 * 60);

impl BackupStore {
    /// Sends the snapshot, and reads it back.
    pub(super) async fn put(&self, backup: &Backup, content: File) -> Result<(), BackupError> {
        let path = backup.path();
        self.hide(&backup.cluster)?;
        let sent = self.send(content, &path).await;
        match self.download(backup, None).await {
            // The backup is complete, even if the last answer was lost.
            Ok(()) => Ok(()),
            Err(error) => Err(sent.err().unwrap_or(error)),
        }
    }

    /// Closes the directory of a cluster to other users. The store itself creates files that everybody can read.
    fn hide(&self, cluster: &str) -> Result<(), BackupError> {
        let Some(local) = &self.local else { return Ok(()) };
        let path = directory(cluster);
        let path = local.path_to_filesystem(&path).map_err(|e| failed("write", &path, &e))?;
        let hidden =
            make_private(&path).and_then(|()| match fs::metadata(&path)?.permissions().mode() {
                // The kubelet may have opened the directory to the group of the pod.
                mode if mode & 0o007 != 0 => {
                    fs::set_permissions(&path, Permissions::from_mode(0o700))
                }
                _ => Ok(()),
            });
        hidden.map_err(unusable_file(&path))
    }

    async fn send(&self, mut content: File, to: &Path) -> Result<(), BackupError> {
        let upload = self.ask("write", to, self.objects.put_multipart(to)).await?;
        let mut upload = WriteMultipart::new_with_chunk_size(upload, PART);
        let mut piece = vec![0; PIECE];
        let sending = async {
            loop {
                let read = content.read(&mut piece).await;
                let read = read.map_err(unusable_file(&self.scratch))?;
                let Some(read) = piece.get(..read).filter(|read| !read.is_empty()) else {
                    return Ok(());
                };
                upload.wait_for_capacity(PARTS).await.map_err(|e| failed("write", to, &e))?;
                upload.write(read);
            }
        };
        match sending.await {
            Ok(()) => self.ask("write", to, upload.finish()).await.map(drop),
            Err(error) => {
                // Uploaded parts cost money until somebody aborts the upload.
                let _ = self.ask("abort", to, upload.abort()).await;
                Err(error)
            }
        }
    }

    /// Reads a snapshot to its end, and compares it with its manifest. Writes it to the file in `to`, if there is one.
    pub(super) async fn download(
        &self,
        backup: &Backup,
        mut to: Option<(File, &FilePath)>,
    ) -> Result<(), BackupError> {
        let path = backup.path();
        let mut pieces = self.ask("read", &path, self.objects.get(&path)).await?.into_stream();
        let (mut hasher, mut size) = (Sha256::new(), 0);
        while let Some(piece) = self.ask("read", &path, pieces.try_next()).await? {
            hasher.update(&piece);
            size += piece.len() as u64;
            if size > backup.size {
                let problem = format!("has more than its {} bytes", backup.size);
                return Err(BackupError::Damaged { object: path.to_string(), problem });
            }
            if let Some((file, name)) = &mut to {
                file.write_all(&piece).await.map_err(unusable_file(name))?;
            }
        }
        if let Some((file, name)) = &mut to {
            // `sync_all` alone does not report that the last write has failed.
            file.flush().await.map_err(unusable_file(name))?;
            file.sync_all().await.map_err(unusable_file(name))?;
        }
        let sha256 = digest(hasher);
        if (size, sha256) == (backup.size, backup.sha256) {
            return Ok(());
        }
        let problem = format!(
            "has {size} bytes with SHA-256 {sha256}, not {} with {}",
            backup.size, backup.sha256
        );
        Err(BackupError::Damaged { object: path.to_string(), problem })
    }

    /// Writes the manifest. The backup exists from then on.
    pub(super) async fn publish(&self, backup: &Backup) -> Result<(), BackupError> {
        let path = backup.manifest_path();
        let json = serde_json::to_vec_pretty(backup);
        let json = json.map_err(|error| BackupError::Config(error.to_string()))?;
        let creating = self.objects.put_opts(&path, json.into(), PutMode::Create.into());
        let created = self.ask("write", &path, creating).await;
        // The manifest may exist although the answer was lost, or be missing although the answer was good.
        match (self.manifest(path.clone()).await, created) {
            (Ok(Some(found)), _) if found == *backup => Ok(()),
            (Ok(Some(_)), _) => {
                let _ = self.delete_object(&backup.path()).await;
                Err(BackupError::AlreadyTaken { object: path.to_string() })
            }
            // The manifest may still arrive. So the snapshot stays, and `prune` decides tomorrow.
            (_, Err(error)) | (Err(error), _) => Err(error),
            (Ok(None), Ok(_)) => {
                let problem = "is missing, though the store has accepted it".to_owned();
                Err(BackupError::Damaged { object: path.to_string(), problem })
            }
        }
    }

    /// Reads a manifest, or returns `None` if it was deleted meanwhile.
    pub(super) async fn manifest(&self, path: Path) -> Result<Option<Backup>, BackupError> {
        let Some((json, _)) = self.small(&path).await? else { return Ok(None) };
        let mut backup = Backup::parse(&json, &path)?;
        if backup.manifest_path() != path {
            let problem = format!("is a copy of {}", backup.manifest_path());
            return Err(BackupError::Manifest { object: path.to_string(), problem });
        }
        // Somebody may have saved the keys since the backup.
        backup.unsaved_keys = self.unsaved(&backup.encryption_keys);
        Ok(Some(backup))
    }

    /// Returns the content of a small object, and the time at which it was written.
    async fn small(&self, path: &Path) -> Result<Option<(Vec<u8>, Timestamp)>, BackupError> {
        let reading = async {
            let found = match self.objects.get(path).await {
                Err(Error::NotFound { .. }) => return Ok(None),
                found => found?,
            };
            let at = written_at(&found.meta);
            let (mut content, mut pieces) = (Vec::new(), found.into_stream());
            while content.len() < MANIFEST
                && let Some(piece) = pieces.try_next().await?
            {
                content.extend_from_slice(&piece);
            }
            Ok(Some((content, at)))
        };
        self.ask("read", path, reading).await
    }

    /// Lists the files of a cluster.
    pub(super) async fn files(&self, cluster: &str) -> Result<Vec<ObjectMeta>, BackupError> {
        let directory = directory(cluster);
        let listing = self.objects.list_with_delimiter(Some(&directory));
        Ok(self.ask("list", &directory, listing).await?.objects)
    }

    /// Removes unfinished files of killed processes from a directory. The store does not list them.
    pub(super) fn remove_unfinished(&self, cluster: &str, age: Duration) {
        let Some(local) = &self.local else { return };
        let directory = local.path_to_filesystem(&directory(cluster));
        let entries = directory.map(fs::read_dir).into_iter().flatten().flatten();
        for entry in entries.flatten() {
            let modified = entry.metadata().and_then(|metadata| metadata.modified());
            let is_old = modified.is_ok_and(|at| at.elapsed().is_ok_and(|elapsed| elapsed > age));
            let name = entry.file_name();
            let name = name.to_str().and_then(|name| name.split_once('#'));
            if is_old && name.is_some_and(|(name, _)| stem_of(&Path::from(name)).is_some()) {
                // A file that stays only costs space.
                let _ = fs::remove_file(entry.path());
            }
        }
    }

    /// Deletes an object, if it is there.
    pub(in crate::backup) async fn delete_object(&self, path: &Path) -> Result<(), BackupError> {
        let deleting = async {
            match self.objects.delete(path).await {
                Err(Error::NotFound { .. }) => Ok(()),
                deleted => deleted,
            }
        };
        self.ask("delete", path, deleting).await
    }

    /// Returns the claim on the backup that was due at `slot`, or `None` if another replica has it.
    pub(in crate::backup) async fn claim(
        &self,
        slot: Timestamp,
        cluster: &str,
        replica: &str,
    ) -> Result<Option<Path>, BackupError> {
        self.hide(cluster)?;
        let path = directory(cluster).join(format!("{}.claim", stem(slot)));
        let payload = replica.to_owned().into_bytes().into();
        let creating = self.objects.put_opts(&path, payload, PutMode::Create.into());
        // The answer may be lost, so the object itself shows who was first.
        let created = self.ask("write", &path, creating).await;
        let Some((holder, since)) = self.small(&path).await? else {
            return created.map(|_| None);
        };
        if holder == replica.as_bytes() {
            return Ok(Some(path));
        }
        if after(since, CLAIM) < SystemClock.now() {
            self.delete_object(&path).await?;
        }
        Ok(None)
    }

    pub(super) async fn ask<T>(
        &self,
        action: &'static str,
        object: &Path,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, BackupError> {
        let answer = tokio::time::timeout(PATIENCE, request).await;
        let late = |_| BackupError::Store {
            action,
            object: object.to_string(),
            reason: format!("no answer within {PATIENCE:?}"),
        };
        answer.map_err(late)?.map_err(|error| failed(action, object, &error))
    }
}

pub(super) fn written_at(object: &ObjectMeta) -> Timestamp {
    Timestamp::from_second(object.last_modified.timestamp()).unwrap_or(Timestamp::MAX)
}

fn digest(hasher: Sha256) -> Sha256Digest {
    <[u8; 32]>::from(hasher.finalize()).into()
}

fn failed(action: &'static str, object: &Path, error: &Error) -> BackupError {
    BackupError::Store { action, object: object.to_string(), reason: reason(&error.to_string()) }
}

/// Returns the part of a store's answer that people may see.
///
/// S3 answers in XML. If the signature is wrong, the answer repeats the request with its session token.
fn reason(answer: &str) -> String {
    let part = |tag: &str| {
        let (_, rest) = answer.split_once(&format!("<{tag}>"))?;
        Some(rest.split_once('<')?.0)
    };
    match (part("Code"), part("Message")) {
        (Some(code), message) => format!("{code}: {}", message.unwrap_or("no explanation")),
        _ => answer.split('<').next().unwrap_or_default().trim_end_matches([' ', ':']).to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use object_store::memory::InMemory;

    use super::*;
    use crate::backup::retention::tests::backup;

    #[tokio::test]
    async fn a_copy_on_a_full_disk_is_no_copy() {
        let store = BackupStore::new(std::sync::Arc::new(InMemory::new()));
        let content = b"a snapshot";
        let mut backup = backup(0, 1, true);
        backup.size = content.len() as u64;
        backup.sha256 = digest(Sha256::new_with_prefix(content));
        store.objects.put(&backup.path(), content.to_vec().into()).await.unwrap();
        let full = FilePath::new("/dev/full");
        let file = File::options().write(true).open(full).await.unwrap();
        match store.download(&backup, Some((file, full))).await.unwrap_err() {
            BackupError::File { path, source } => {
                assert_eq!((path.as_path(), source.kind()), (full, ErrorKind::StorageFull));
            }
            other => panic!("{other}"),
        }
    }

    #[test]
    fn an_answer_is_shown_without_what_it_repeats_of_the_request() {
        let answer = "Error performing GET https://s3/backups in 2ms - Server returned non-2xx status code: 403 \
            Forbidden: <?xml version=\"1.0\"?><Error><Code>SignatureDoesNotMatch</Code><Message>The signature does not \
            match.</Message><CanonicalRequest>x-amz-security-token:SECRET</CanonicalRequest></Error>";
        assert_eq!(reason(answer), "SignatureDoesNotMatch: The signature does not match.");
        assert_eq!(reason("502 Bad Gateway: <html>SECRET</html>"), "502 Bad Gateway");
        assert_eq!(reason("connection refused"), "connection refused");
    }
}
