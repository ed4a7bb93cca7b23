//! The requests of a [`BackupStore`] for single objects.

use std::error::Error as _;
use std::future::ready;
use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{io, iter};

use futures_util::{StreamExt as _, TryStreamExt, stream};
use hcp_core::redact;
use jiff::Timestamp;
use object_store::path::Path;
use object_store::{Error, ObjectMeta, ObjectStoreExt, PutMode, PutPayload};

use super::BackupStore;
use crate::backup::clouds::file_threads::no_answer;
use crate::backup::formats::error::damaged;
use crate::backup::formats::failure::{Distrust, StoreFailure};
use crate::backup::formats::manifest::{directory, stem};
use crate::backup::{Backup, BackupError};

/// The greatest length of a manifest in bytes. The rest of a longer file is not read.
const MANIFEST: usize = 1 << 20;
/// The time limit for a request, with its retries.
pub(super) const PATIENCE: Duration = Duration::from_secs(5 * 60);
/// The words with which Google, Azure, `MinIO` and Amazon refuse to change a locked object.
const LOCKS: [&str; 7] = [
    "RetentionPolicyNotMet",
    "ObjectUnderActiveHold",
    "BlobImmutableDueTo",
    "blob is immutable",
    "WORM protected",
    "protected by object lock",
    "subject to bucket's retention policy",
];

/// The error for one key of a bulk deletion. The request itself has the status 200.
struct KeyFailure<'a> {
    key: &'a str,
    code: &'a str,
    message: &'a str,
}

impl<'a> KeyFailure<'a> {
    /// `object_store` has these parts only in the text of its error.
    fn parse(text: &'a str) -> Option<Self> {
        let (key, rest) = text.split_once(" request failed for key ")?.1.split_once(": ")?;
        let (message, code) = rest.strip_suffix(')')?.rsplit_once(" (code: ")?;
        Some(Self { key, code, message })
    }
}

impl BackupStore {
    /// Writes the manifest. The backup exists from then on.
    pub(in crate::backup) async fn publish(&self, backup: &Backup) -> Result<(), BackupError> {
        let path = backup.manifest_path();
        let json = serde_json::to_vec_pretty(backup);
        let json = json.map_err(|error| BackupError::Config(error.to_string()))?;
        if json.len() >= MANIFEST {
            let _ = self.delete_files(backup).await;
            let keys = backup.encryption_keys.len();
            let reason = format!(
                "the backup's manifest would be too large to read; it lists the names of the {keys} \
                 encryption keys that values in etcd use; check why there are so many, or why their \
                 names are so long"
            );
            return Err(Distrust::Lasting.of(&backup.cluster, reason));
        }
        if let Err(error) = self.put_signature(backup, &json).await {
            let _ = self.delete_files(backup).await;
            return Err(error);
        }
        let created = self.create(&path, json.into()).await;
        // The manifest may exist although the answer was lost, or be missing although the answer was good.
        match (self.manifest(path.clone()).await, created) {
            (Ok(Some(found)), _) if found == backup.as_stored() => Ok(()),
            (Ok(Some(_)), _) | (Err(BackupError::Signature { .. }), Ok(false)) => {
                let _ = self.delete_files(backup).await;
                Err(BackupError::AlreadyTaken { object: path.to_string() })
            }
            (Ok(None), Err(refusal)) if !refusal.is_retryable() => {
                let _ = self.delete_files(backup).await;
                Err(refusal)
            }
            // The manifest may still arrive. So the snapshot stays, and `prune` decides tomorrow.
            (_, Err(error)) | (Err(error), _) => Err(error),
            (Ok(None), Ok(_)) => {
                let problem = "is missing, though the store has confirmed the upload";
                Err(damaged(&path, problem).with_remedy("try again"))
            }
        }
    }

    /// Writes the signature of a manifest, if the store has a signing key.
    async fn put_signature(&self, backup: &Backup, manifest: &[u8]) -> Result<(), BackupError> {
        let Some(signature) = self.signatures.sign(manifest)? else { return Ok(()) };
        let path = backup.signature_path();
        self.create(&path, signature.clone().into()).await?;
        if self.small(&path).await?.is_some_and(|(stored, _)| stored == signature) {
            return Ok(());
        }
        let problem = "was uploaded, but the backup store returns different content or none \
            when it is read back";
        Err(damaged(&path, problem).with_remedy("try again"))
    }

    /// Writes a small object. Returns `false` if there is one with this name.
    pub(super) async fn create(
        &self,
        path: &Path,
        content: PutPayload,
    ) -> Result<bool, BackupError> {
        self.mark_directory().await?;
        let creating = async {
            if !self.lacks_conditions.load(Ordering::Relaxed) {
                match self.objects.put_opts(path, content.clone(), PutMode::Create.into()).await {
                    Ok(_) => return Ok(true),
                    // NooBaa counts the marker of a deleted object as an object.
                    Err(Error::AlreadyExists { .. }) => {}
                    Err(error) if status_of(&error) == Some(501) => {
                        self.lacks_conditions.store(true, Ordering::Relaxed);
                    }
                    // A directory needs hard links for a conditional write.
                    Err(error) if is_unsupported(&error) => {}
                    Err(error) => return Err(error),
                }
            }
            // If two writers race here, both do the work, and one result stays.
            match self.objects.head(path).await {
                Err(Error::NotFound { .. }) => self.objects.put(path, content).await.map(|_| true),
                found => found.map(|_| false),
            }
        };
        let is_new = self.ask("write", path, creating).await?;
        self.restrict(path).await.map(|()| is_new)
    }

    /// Reads a manifest, or returns `None` if it was deleted meanwhile.
    pub(super) async fn manifest(&self, path: Path) -> Result<Option<Backup>, BackupError> {
        self.listed_manifest(path, &[]).await
    }

    pub(super) async fn listed_manifest(
        &self,
        path: Path,
        listed: &[ObjectMeta],
    ) -> Result<Option<Backup>, BackupError> {
        let Some(json) = self.small_listed(&path, listed).await? else { return Ok(None) };
        let mut backup = Backup::parse(&json, &path)?;
        if backup.manifest_path() != path {
            let problem = format!("is a copy of {}", backup.manifest_path());
            return Err(BackupError::Manifest { object: path.to_string(), problem });
        }
        if self.signatures.are_required() {
            let signature = self.small_listed(&backup.signature_path(), listed).await?;
            self.signatures.check(&path, &json, signature.as_deref())?;
        }
        // Somebody may have saved the keys since the backup.
        backup.unsaved_keys = self.unsaved(&backup);
        Ok(Some(backup))
    }

    /// Returns the content of a small object, and the time at which it was written.
    pub(super) async fn small(
        &self,
        path: &Path,
    ) -> Result<Option<(Vec<u8>, Timestamp)>, BackupError> {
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

    /// Returns `true` if there is a manifest for the backup that was due at `slot`.
    pub(in crate::backup) async fn has_manifest(
        &self,
        cluster: &str,
        slot: Timestamp,
    ) -> Result<bool, BackupError> {
        Ok(self.small(&directory(cluster).join(format!("{}.json", stem(slot)))).await?.is_some())
    }

    /// Lists the files of a cluster, in the order that [`entry_of`] needs.
    pub(super) async fn files(&self, cluster: &str) -> Result<Vec<ObjectMeta>, BackupError> {
        self.files_in(&directory(cluster)).await
    }

    pub(super) async fn files_in(&self, directory: &Path) -> Result<Vec<ObjectMeta>, BackupError> {
        self.check_present().await?;
        let listing = self.objects.list_with_delimiter(Some(directory));
        let mut files = self.ask("list", directory, listing).await?.objects;
        files.sort_unstable_by(|a, b| a.location.cmp(&b.location));
        Ok(files)
    }

    /// Deletes the snapshot, the attachment and the signature of a backup.
    pub(super) async fn delete_files(&self, backup: &Backup) -> Result<(), BackupError> {
        if backup.has_attachment() {
            self.delete_object(&backup.attachment_path()).await?;
        }
        self.delete_object(&backup.path()).await?;
        // A bucket with versions would keep a marker for the deletion of a missing object.
        let signature = backup.signature_path();
        if self.small(&signature).await?.is_some() {
            self.delete_object(&signature).await?;
        }
        Ok(())
    }

    /// Deletes an object, if it is there.
    pub(in crate::backup) async fn delete_object(&self, path: &Path) -> Result<(), BackupError> {
        let deleting = async {
            match self.objects.delete(path).await {
                Err(error) if is_missing(&error) => Ok(()),
                deleted => deleted,
            }
        };
        self.ask("delete", path, deleting).await
    }

    /// Deletes objects with as few requests as the store allows.
    pub(super) async fn delete_objects(&self, paths: Vec<Path>) -> Result<(), BackupError> {
        let Some(first) = paths.first().cloned() else { return Ok(()) };
        let deleted = self.objects.delete_stream(stream::iter(paths).map(Ok).boxed());
        let mut deleted =
            deleted.filter(|next| ready(!next.as_ref().is_err_and(is_missing))).boxed();
        while self.ask("delete", &first, deleted.try_next()).await?.is_some() {}
        Ok(())
    }

    /// Writes a small object, whether or not there is one with this name.
    pub(in crate::backup) async fn replace(
        &self,
        path: &Path,
        content: Vec<u8>,
    ) -> Result<(), BackupError> {
        self.mark_directory().await?;
        self.ask("write", path, self.objects.put(path, content.into())).await?;
        self.restrict(path).await
    }

    pub(super) async fn ask<T>(
        &self,
        action: &'static str,
        object: &Path,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, BackupError> {
        ask_within(PATIENCE, action, object, request).await
    }
}

pub(super) async fn ask_within<T>(
    patience: Duration,
    action: &'static str,
    object: &Path,
    request: impl Future<Output = object_store::Result<T>>,
) -> Result<T, BackupError> {
    let answer = tokio::time::timeout(patience, request).await;
    let late = |_| StoreFailure::Transient.of(action, object, no_answer(patience));
    answer.map_err(late)?.map_err(|error| failed(action, object, &error))
}

/// Finds a file in the result of [`BackupStore::files`].
pub(super) fn entry_of<'a>(path: &Path, listed: &'a [ObjectMeta]) -> Option<&'a ObjectMeta> {
    listed.get(listed.binary_search_by(|file| file.location.cmp(path)).ok()?)
}

pub(super) fn written_at(object: &ObjectMeta) -> Timestamp {
    Timestamp::from_second(object.last_modified.timestamp()).unwrap_or(Timestamp::MAX)
}

pub(super) fn failed(action: &'static str, object: &Path, error: &Error) -> BackupError {
    let text = error.to_string();
    let (object, answer) = match KeyFailure::parse(&text) {
        Some(KeyFailure { key, code, message }) => (key, format!("{code}: {message}")),
        None => (object.as_ref(), text.clone()),
    };
    let reason = reason(&redact::text(&answer)).replace(char::is_control, " ");
    let kind = kind_of(error);
    let failure = kind.of(action, &object.replace(char::is_control, " "), reason);
    let is_of_directory =
        matches!(error, Error::Generic { store: "LocalFileSystem", .. } | Error::NotFound { .. })
            && io_kind(error).is_some();
    match kind {
        StoreFailure::Denied if is_of_directory => {
            failure.with_remedy("check the owner and mode of the backup store's directory")
        }
        StoreFailure::Lasting if is_of_directory => {
            failure.with_remedy("check that the backup store's directory exists and is mounted")
        }
        _ => failure,
    }
}

/// Returns `true` if the store cannot write conditionally. Linux refuses a hard link on FAT as it refuses access.
fn is_unsupported(error: &Error) -> bool {
    matches!(error, Error::NotImplemented { .. })
        || matches!(
            io_kind(error),
            Some(io::ErrorKind::PermissionDenied | io::ErrorKind::Unsupported)
        )
}

fn io_kind(error: &Error) -> Option<io::ErrorKind> {
    let mut causes = iter::successors(error.source(), |&cause| cause.source());
    causes.find_map(|cause| cause.downcast_ref::<io::Error>()).map(io::Error::kind)
}

/// Returns the HTTP status of a failure, which `object_store` has only in the text.
fn status_of(error: &Error) -> Option<u16> {
    let text = error.to_string();
    match KeyFailure::parse(&text).map(|failure| failure.code) {
        // Azure gives a status for each key.
        Some(code) if code.starts_with(char::is_numeric) => code.parse().ok(),
        Some("NoSuchKey") => Some(404),
        Some("AccessDenied" | "AllAccessDisabled") => Some(403),
        Some("RequestTimeout" | "OperationAborted") => Some(408),
        Some("InternalError" | "ServiceUnavailable" | "XMinioServerNotInitialized") => Some(503),
        Some(code) if code.starts_with("SlowDown") => Some(503),
        Some(_) => Some(400),
        None => text.split_once("status code: ")?.1.get(..3)?.parse().ok(),
    }
}

/// Returns `true` if a deletion has found no object.
fn is_missing(error: &Error) -> bool {
    matches!(error, Error::NotFound { .. })
        || KeyFailure::parse(&error.to_string()).is_some_and(|failure| failure.code == "NoSuchKey")
}

fn kind_of(error: &Error) -> StoreFailure {
    let kind = io_kind(error);
    let text = error.to_string();
    match (error, status_of(error)) {
        // Ceph and MinIO report a full bucket with 403 and 400. Pruning frees space.
        _ if text.contains("QuotaExceeded<") => StoreFailure::Transient,
        _ if LOCKS.iter().any(|words| text.contains(words)) => StoreFailure::Locked,
        (_, Some(501)) => StoreFailure::Unsupported,
        (Error::PermissionDenied { .. }, _) | (_, Some(403)) => StoreFailure::Denied,
        _ if kind == Some(io::ErrorKind::PermissionDenied) => StoreFailure::Denied,
        // Another attempt would get the same certificate.
        _ if text.contains("invalid peer certificate") => StoreFailure::Lasting,
        // S3 reports a slow upload with 400.
        _ if text.contains("<Code>RequestTimeout<") => StoreFailure::Transient,
        (_, Some(408 | 409 | 429 | 500..)) | (Error::Generic { .. }, None) => {
            StoreFailure::Transient
        }
        _ => StoreFailure::Lasting,
    }
}

/// Returns the part of a store's answer that people may see.
///
/// S3 answers in XML. If the signature is wrong, the answer repeats the request with its session token. The query of a URL
/// may be a SAS token of Azure, or the token of a service account. The duration of the request would make each
/// repetition of a failure look new.
fn reason(answer: &str) -> String {
    let part = |tag: &str| {
        let (_, rest) = answer.split_once(&format!("<{tag}>"))?;
        Some(rest.split_once('<')?.0)
    };
    if let Some(code) = part("Code") {
        let message = part("Message").and_then(|text| text.lines().next());
        return format!("{code}: {}", message.unwrap_or("no explanation"));
    }
    let text = answer.split('<').next().unwrap_or_default().trim_end_matches([' ', ':']);
    let mut words: Vec<_> = text.split(' ').filter_map(|word| word.split('?').next()).collect();
    let is_duration = |word: &str| {
        word.starts_with(|first: char| first.is_ascii_digit())
            && word.trim_end_matches(',').ends_with('s')
    };
    if let Some(at) = words.windows(2).position(|pair| pair[0] == "in" && is_duration(pair[1])) {
        words.drain(at..at + 2);
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_tried_again_if_the_cause_can_pass() {
        for (answer, expected) in [
            ("tcp connect error: Connection refused (os error 111)", true),
            ("Connection reset by peer (os error 104)", true),
            ("dns error: failed to lookup address information", true),
            ("deadline has elapsed", true),
            ("non-2xx status code: 429 Too Many Requests", true),
            ("non-2xx status code: 500 Internal Server Error", true),
            ("non-2xx status code: 503 Service Unavailable: <Code>SlowDown</Code>", true),
            ("non-2xx status code: 400 Bad Request: <Code>RequestTimeout</Code>", true),
            ("non-2xx status code: 400 Bad Request", false),
            ("non-2xx status code: 403 Forbidden", false),
            ("invalid peer certificate: UnknownIssuer", false),
            ("status code: 501", false),
            ("DeleteObjects request failed for key a: Access Denied. (code: AccessDenied)", false),
            ("DeleteObjects request failed for key a: No. (code: MethodNotAllowed)", false),
            ("DeleteObjects request failed for key a: Try again. (code: InternalError)", true),
            ("DeleteObjects request failed for key a: Slow down. (code: SlowDownWrite)", true),
            ("Bulk delete request failed for key a: Forbidden (code: 403)", false),
            ("Bulk delete request failed for key a: Server Busy (code: 503)", true),
        ] {
            let error = Error::Generic { store: "S3", source: answer.into() };
            let error = failed("list", &Path::from("prod"), &error);
            assert_eq!(error.is_retryable(), expected, "{answer}");
        }
    }

    #[test]
    fn the_remedy_fits_the_cause() {
        for (action, answer, remedy) in [
            ("list", "Connection refused", "is running and can be reached"),
            ("write", "status code: 507 Insufficient Storage", "and has free space"),
            ("write", "status code: 403 <Code>QuotaExceeded</Code>", "and has free space"),
            ("write", "status code: 403 Forbidden", "have permission for this request"),
            ("list", "invalid peer certificate: UnknownIssuer", "credentials and CA certificate"),
            (
                "write",
                "status code: 501 <Code>NotImplemented</Code>",
                "configure the server for it",
            ),
            ("delete", "a request failed for key a: No (code: AccessDenied)", "for this request"),
            ("delete", "status code: 403 <Code>RetentionPolicyNotMet</Code>", "retention policy"),
            ("write", "status code: 409 <Code>BlobImmutableDueToPolicy</Code>", "retention policy"),
            (
                "delete",
                "Bulk delete request failed for key a: This operation is not permitted as the blob \
                 is immutable due to a policy. (code: 409)",
                "retention policy",
            ),
        ] {
            let error = Error::Generic { store: "S3", source: answer.into() };
            let message = failed(action, &Path::from("prod"), &error).to_string();
            assert!(message.ends_with(remedy), "{message}");
        }
    }

    #[test]
    fn the_error_of_a_bulk_deletion_names_its_own_key_and_cause() {
        let error = |code| Error::Generic {
            store: "S3",
            source: format!("DeleteObjects request failed for key a/2: No. (code: {code})").into(),
        };
        let message = failed("delete", &Path::from("a/1"), &error("AccessDenied")).to_string();
        assert!(message.starts_with("cannot delete a/2: AccessDenied: No."), "{message}");
        assert!(is_missing(&error("NoSuchKey")) && !is_missing(&error("AccessDenied")));
    }

    #[test]
    fn the_remedy_for_a_directory_names_no_bucket_and_no_credentials() {
        let cause = |code| Box::new(io::Error::from_raw_os_error(code));
        for (error, remedy) in [
            (Error::Generic { store: "LocalFileSystem", source: cause(13) }, "owner and mode"),
            (Error::NotFound { path: "/store/prod".to_owned(), source: cause(2) }, "is mounted"),
        ] {
            let error = failed("write", &Path::from("prod"), &error);
            assert!(error.to_string().contains(remedy), "{error}");
            assert!(!error.is_retryable(), "{error}");
        }
    }

    #[test]
    fn an_answer_is_shown_without_what_it_repeats_of_the_request() {
        let answer = "Error performing GET https://s3/backups in 2ms - Server returned non-2xx status code: 403 \
            Forbidden: <?xml version=\"1.0\"?><Error><Code>SignatureDoesNotMatch</Code><Message>The signature does not \
            match.</Message><CanonicalRequest>x-amz-security-token:SECRET</CanonicalRequest></Error>";
        assert_eq!(reason(answer), "SignatureDoesNotMatch: The signature does not match.");
        assert_eq!(reason("502 Bad Gateway: <html>SECRET</html>"), "502 Bad Gateway");
        assert_eq!(
            reason("POST https://sts/?WebIdentityToken=SECRET in 2.04ms - HTTP error"),
            "POST https://sts/ - HTTP error"
        );
        assert_eq!(reason("connection refused"), "connection refused");
    }
}
