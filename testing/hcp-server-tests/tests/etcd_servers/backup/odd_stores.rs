//! Stores that break connections, lack features, or are shared with a group.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path as FilePath;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use std::{fmt, io};

use futures_util::stream::{self, BoxStream};
use hcp_etcd::backup::{Backup, BackupStore, Backups, Flaw, ImportOptions, Schedule};
use hcp_testkit::KubeFault::Before;
use hcp_testkit::{Harm, S3Server, eventually};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, GetResultPayload, ListResult, MultipartUpload,
    ObjectMeta, ObjectStore, ObjectStoreExt, PutMode, PutMultipartOptions, PutOptions, PutPayload,
    PutResult, Result,
};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{PATIENCE, PROD, files, make_old, manifests, single};

const SNAPSHOT: &str = "../../hcp-etcd/tests/data/small.db";

#[derive(Debug, Clone, Copy, PartialEq)]
enum Oddity {
    NoHardLinks,
    IgnoresIfNoneMatch,
    /// Each download breaks after 5,000 bytes.
    BreaksDownloads,
    /// The first listing is from before the other replica's backup.
    ListsLate,
    /// The marker of a deleted object counts for `If-None-Match`, as with `NooBaa`.
    KeepsDeleteMarkers,
    /// No object can be replaced or deleted, as under a retention policy of Google.
    Immutable,
}

#[derive(Debug)]
struct Odd {
    oddity: Oddity,
    objects: InMemory,
    lists: AtomicUsize,
    uploads: AtomicUsize,
    deletions: AtomicUsize,
}

fn odd(oddity: Oddity) -> (Arc<Odd>, BackupStore) {
    let [lists, uploads, deletions] = [0; 3].map(AtomicUsize::new);
    let odd = Arc::new(Odd { oddity, objects: InMemory::new(), lists, uploads, deletions });
    (Arc::clone(&odd), BackupStore::new(odd))
}

fn failure(kind: io::ErrorKind) -> Error {
    Error::Generic { store: "odd", source: Box::new(io::Error::from(kind)) }
}

fn locked(at: &Path) -> Error {
    let source = "status code: 403 Forbidden: <Code>RetentionPolicyNotMet</Code>".into();
    Error::PermissionDenied { path: at.to_string(), source }
}

#[async_trait::async_trait]
impl ObjectStore for Odd {
    async fn put_opts(&self, at: &Path, content: PutPayload, how: PutOptions) -> Result<PutResult> {
        match (self.oddity, &how.mode) {
            (Oddity::NoHardLinks, PutMode::Create) => Err(failure(io::ErrorKind::PermissionDenied)),
            (Oddity::KeepsDeleteMarkers, PutMode::Create) if at.extension() == Some("claim") => {
                Err(Error::AlreadyExists { path: at.to_string(), source: "a delete marker".into() })
            }
            (Oddity::Immutable, PutMode::Overwrite) if self.objects.head(at).await.is_ok() => {
                Err(locked(at))
            }
            (Oddity::IgnoresIfNoneMatch, _) => self.objects.put(at, content).await,
            _ => self.objects.put_opts(at, content, how).await,
        }
    }

    async fn put_multipart_opts(
        &self,
        at: &Path,
        how: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.uploads.fetch_add(1, Ordering::SeqCst);
        self.objects.put_multipart_opts(at, how).await
    }

    async fn get_opts(&self, at: &Path, how: GetOptions) -> Result<GetResult> {
        let mut found = self.objects.get_opts(at, how.clone()).await?;
        if self.oddity == Oddity::BreaksDownloads && at.extension() == Some("db") {
            let mut content = self.objects.get_opts(at, how).await?.bytes().await?;
            content.truncate(5_000);
            let pieces = [Ok(content), Err(failure(io::ErrorKind::ConnectionReset))];
            found.payload = GetResultPayload::Stream(Box::pin(stream::iter(pieces)));
        }
        Ok(found)
    }

    fn delete_stream(
        &self,
        all: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.deletions.fetch_add(1, Ordering::SeqCst);
        if self.oddity == Oddity::Immutable {
            return Box::pin(futures_util::StreamExt::map(all, |at| Err(locked(&at?))));
        }
        self.objects.delete_stream(all)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.objects.list(prefix)
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        let mut listed = self.objects.list_with_delimiter(prefix).await?;
        if self.oddity == Oddity::ListsLate && self.lists.fetch_add(1, Ordering::SeqCst) == 0 {
            listed.objects.clear();
        }
        Ok(listed)
    }

    async fn copy_opts(&self, from: &Path, to: &Path, how: CopyOptions) -> Result<()> {
        self.objects.copy_opts(from, to, how).await
    }
}

impl fmt::Display for Odd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.oddity)
    }
}

async fn import(store: &BackupStore) -> Backup {
    store.import(PROD, FilePath::new(SNAPSHOT), &ImportOptions::default()).await.unwrap()
}

#[tokio::test]
async fn each_odd_store_keeps_backups_and_a_trial_names_its_fault() {
    for oddity in [Oddity::NoHardLinks, Oddity::IgnoresIfNoneMatch, Oddity::BreaksDownloads] {
        let (odd, store) = odd(oddity);
        let backup = import(&store).await;
        let mut copy = Vec::new();
        store.copy_to(&store.list(PROD).await.unwrap()[0], &mut copy).await.unwrap();
        assert!(copy == fs::read(SNAPSHOT).unwrap() && backup.size > 10_000, "{oddity:?}");
        if oddity != Oddity::BreaksDownloads {
            let trial = store.try_out().await.unwrap();
            assert_eq!(trial.refuses_overwrites, oddity == Oddity::NoHardLinks, "{trial}");
        }
        assert_eq!(futures_util::StreamExt::count(odd.list(None)).await, 2, "{oddity:?}");
    }
}

#[tokio::test]
async fn a_replica_looks_for_the_manifest_again_when_it_has_the_claim() {
    let (_cluster, client) = single().await;
    let (odd, store) = odd(Oddity::ListsLate);
    for replica in 1..=2 {
        odd.lists.store(0, Ordering::SeqCst);
        let schedule = Schedule::every(Duration::from_secs(50 * 365 * 24 * 60 * 60));
        let backups = Backups::new(store.clone(), PROD, client.clone()).with_schedule(schedule);
        let has_released = async || (odd.deletions.load(Ordering::SeqCst) >= replica).then_some(());
        tokio::select! {
            () = backups.run(CancellationToken::new()) => unreachable!("nobody stops the backups"),
            released = eventually("the end of the claim", PATIENCE, has_released) => released.unwrap(),
        }
    }
    assert_eq!(odd.uploads.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn an_upload_outlasts_an_outage_of_the_store() {
    let server = S3Server::start().await.unwrap();
    let mut began = None;
    server.harm(move |call| {
        let is_down = call.query.contains("partNumber")
            && began.get_or_insert_with(Instant::now).elapsed() < Duration::from_secs(12);
        is_down.then_some(Before(Harm::Status(503)))
    });
    let store = server.store();
    assert_eq!([import(&store).await], *store.list(PROD).await.unwrap());
}

#[tokio::test]
async fn a_server_without_checksums_works_with_amazons_variable() {
    let server = S3Server::start().await.unwrap();
    server.harm(|call| {
        let mut names = call.headers.keys().map(hyper::header::HeaderName::as_str);
        names.any(|name| name.contains("checksum")).then_some(Before(Harm::Status(400)))
    });
    server.store().try_out().await.unwrap_err();
    let variables = [("AWS_REQUEST_CHECKSUM_CALCULATION", "WHEN_REQUIRED")];
    let store = BackupStore::s3_with_environment(server.config(), variables)
        .unwrap()
        .allowing_unencrypted();
    store.delete(&import(&store).await).await.unwrap();
    assert!(store.try_out().await.unwrap().refuses_overwrites);
    assert!(files(&server.bucket()).is_empty());
}

#[tokio::test]
async fn no_plain_file_has_a_name_while_a_backup_is_read() {
    let (server, scratch) = (S3Server::start().await.unwrap(), tempfile::tempdir().unwrap());
    let store = server.store().with_scratch_directory(scratch.path());
    let (backup, watched) = (import(&store).await, scratch.path().to_owned());
    let (sender, seen) = std::sync::mpsc::channel();
    server.harm(move |_| sender.send(files(&watched)).ok().and(None));
    assert!(!store.read(&backup, "/").await.unwrap().is_empty());
    assert_eq!(seen.try_iter().map(|names| names.len()).max(), Some(0));
}

#[tokio::test]
async fn new_directories_keep_the_access_of_a_group() {
    for (root, expected) in
        [(0o2770, 0o2770), (0o775, 0o2770), (0o750, 0o2750), (0o755, 0o700), (0o1777, 0o700)]
    {
        let directory = tempfile::tempdir().unwrap();
        fs::set_permissions(&directory, Permissions::from_mode(root)).unwrap();
        import(&BackupStore::directory(&directory).unwrap()).await;
        for level in ["clusters", PROD] {
            let mode = fs::metadata(directory.path().join(level)).unwrap().permissions().mode();
            assert_eq!(mode & 0o7777, expected, "{level} in {root:o}");
        }
    }
}

#[tokio::test]
async fn the_newest_snapshot_is_named_if_its_manifest_stays_away() {
    let directory = tempfile::tempdir().unwrap();
    let store = BackupStore::directory(&directory).unwrap();
    let older = import(&store).await;
    import(&store).await;
    fs::remove_file(manifests(directory.path()).pop().unwrap()).unwrap();
    // Its writer may still read it back.
    assert_eq!(store.listing(PROD).await.unwrap().newest().unwrap(), Some(&older));
    for file in files(directory.path()) {
        make_old(&file);
    }
    let listing = store.listing(PROD).await.unwrap();
    listing.newest().unwrap_err();
    assert_eq!(listing.flawed[0].flaw, Flaw::ManifestLost);
    store.delete_files_of(PROD, &listing.flawed[0].manifest).await.unwrap();
    assert_eq!(store.listing(PROD).await.unwrap().newest().unwrap(), Some(&older));
}

#[tokio::test]
async fn the_marker_of_a_deleted_claim_blocks_no_backup() {
    let (_cluster, client) = single().await;
    let backups = Backups::new(odd(Oddity::KeepsDeleteMarkers).1, PROD, client);
    let mut newest = backups.subscribe();
    let taken = tokio::time::timeout(Duration::from_secs(60), newest.wait_for(Option::is_some));
    tokio::select! {
        ended = backups.try_run(CancellationToken::new()) => panic!("{ended:?}"),
        taken = taken => assert!(taken.is_ok()),
    }
}

#[tokio::test]
async fn a_server_may_lack_conditional_writes_or_ask_for_a_request_again() {
    for (status, code, times) in [
        (501, "NotImplemented", 99),
        (409, "ConditionalRequestConflict", 1),
        (400, "RequestTimeout", 1),
    ] {
        let server = S3Server::start().await.unwrap();
        let (store, mut left) = (server.store(), times);
        server.harm(move |call| {
            let is_meant = if status == 400 {
                call.query.contains("partNumber")
            } else {
                call.headers.contains_key("if-none-match")
            };
            left -= i32::from(is_meant);
            (is_meant && left >= 0).then_some(Before(Harm::S3(status, code)))
        });
        let backup = import(&store).await;
        assert_eq!(store.listing(PROD).await.unwrap().backups, [backup], "{code}");
    }
}

#[tokio::test]
async fn an_immutable_bucket_keeps_each_decision_and_a_deletion_names_its_policy() {
    let ((_cluster, client), (odd, store)) = (single().await, odd(Oddity::Immutable));
    let backup = store.take(PROD, &client).await.unwrap();
    for _ in 0..3 {
        store.accept_loss(PROD).await.unwrap();
        store.accept_branch(&backup).await.unwrap();
    }
    for record in ["acceptance", "branch"] {
        odd.head(&format!("{PROD}/last.{record}.edition-2").into()).await.unwrap();
    }
    let error = store.delete(&backup).await.unwrap_err();
    assert!(error.to_string().ends_with("shorten its retention policy"), "{error}");
    assert!(!error.is_retryable() && !error.is_fatal() && !error.is_forbidden());
}

#[tokio::test]
async fn a_request_that_the_server_does_not_implement_is_not_blamed_on_its_space() {
    let server = S3Server::start().await.unwrap();
    server.harm(|call| {
        call.query.contains("uploads").then_some(Before(Harm::S3(501, "NotImplemented")))
    });
    let error = server.store().try_out().await.unwrap_err();
    let text = error.to_string();
    assert!(text.contains("NotImplemented") && text.contains("KMS key"), "{text}");
    assert!(error.is_fatal());
}
