//! A store keeps its encryption and its signatures, and notices that its directory is gone.

use std::fs;
use std::path::Path;

use hcp_etcd::backup::MissingProtection::{self, Encryption, Signature, UnreadableRule};
use hcp_etcd::backup::{
    Backup, BackupError, BackupStore, Backups, Identities, ImportOptions, Moment, Recorder,
    SigningKey,
};
use hcp_testkit::KubeFault::Before;
use hcp_testkit::{Harm, S3Server, eventually};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::{PATIENCE, PROD, files, single};

const IDENTITY: &str = "../../hcp-runbooks/tests/data/released/bundle/test-identity.txt";
const SIGNING_KEY: &str = "../../hcp-etcd/tests/data/released/store-signed/test.key";
const PERIOD: std::time::Duration = std::time::Duration::from_millis(100);

fn identities() -> Identities {
    Identities::read(IDENTITY).unwrap()
}

fn encrypting(store: &BackupStore) -> BackupStore {
    store.clone().with_recipients(identities().recipients())
}

fn signing(store: &BackupStore) -> BackupStore {
    store.clone().with_signing_key(SigningKey::read(SIGNING_KEY).unwrap())
}

async fn import(store: &BackupStore) -> Result<Backup, BackupError> {
    store
        .import(PROD, Path::new("../../hcp-etcd/tests/data/small.db"), &ImportOptions::default())
        .await
}

fn missing<T>(result: Result<T, BackupError>) -> Vec<MissingProtection> {
    match result {
        Err(BackupError::Unprotected(missing)) => missing,
        other => other.map(|_| Vec::new()).unwrap(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_backup_that_was_allowed_to_lack_a_protection_lowers_it() {
    let ((_cluster, client), directory) = (single().await, tempfile::tempdir().unwrap());
    let bare = BackupStore::directory(&directory).unwrap();
    bare.take(PROD, &client).await.unwrap();
    signing(&encrypting(&bare)).take(PROD, &client).await.unwrap();
    let stored = files(directory.path());
    assert_eq!(missing(bare.take(PROD, &client).await), [Encryption, Signature]);
    assert_eq!(missing(import(&encrypting(&bare)).await), [Signature]);
    assert_eq!(missing(signing(&bare).take("clusters/new", &client).await), [Encryption]);
    assert_eq!(files(directory.path()), stored);

    let lenient = bare.clone().allowing_unencrypted().allowing_unsigned();
    import(&lenient).await.unwrap();
    assert_eq!(missing(bare.check_writable(PROD).await), [Encryption, Signature]);
    signing(&lenient).take(PROD, &client).await.unwrap();
    assert_eq!(missing(bare.check_writable(PROD).await), [Signature]);
    lenient.take(PROD, &client).await.unwrap();
    bare.take(PROD, &client).await.unwrap();
    bare.take("clusters/new", &client).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_snapshots_are_a_choice() {
    let ((_cluster, client), directory) = (single().await, tempfile::tempdir().unwrap());
    let bare = BackupStore::directory(&directory).unwrap();
    encrypting(&bare).take(PROD, &client).await.unwrap();
    assert!(encrypting(&bare).with_plain_snapshots().take(PROD, &client).await.unwrap().is_plain());
    bare.take(PROD, &client).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_writer_with_all_private_keys_goes_on_encrypting() {
    let ((cluster, client), directory) = (single().await, tempfile::tempdir().unwrap());
    let bare = BackupStore::directory(&directory).unwrap();
    let reader = bare.clone().with_identities(identities());
    encrypting(&bare).take(PROD, &client).await.unwrap();
    reader.take(PROD, &client).await.unwrap();
    let recorder = Recorder::new(reader.clone(), PROD, client.clone()).with_period(PERIOD);
    let mut state = recorder.subscribe();
    let recording = JoinSet::from_iter([recorder.run(CancellationToken::new())]);
    state.wait_for(|state| state.proved.is_some()).await.unwrap();
    let put = cluster.client(0).await.unwrap().put("greeting", "again", None).await.unwrap();
    let revision = put.header().unwrap().revision().cast_unsigned();
    state.wait_for(|state| state.revision >= revision).await.unwrap();
    drop(recording);
    reader.fold(PROD, Moment::Latest).await.unwrap();
    for file in files(directory.path()) {
        let content = fs::read(&file).unwrap();
        assert!(!content.windows(8).any(|bytes| bytes == b"greeting"), "{}", file.display());
    }

    // The second recipient could not read the new backups.
    let second = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
    let first = format!("{:?}", identities());
    let both = format!("{}\n{second}", first.split(['[', ']']).nth(1).unwrap());
    bare.clone().with_recipients(both.parse().unwrap()).take(PROD, &client).await.unwrap();
    assert_eq!(missing(reader.take(PROD, &client).await), [Encryption]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_recorder_ends_when_the_backups_become_encrypted() {
    let ((_cluster, client), directory) = (single().await, tempfile::tempdir().unwrap());
    let bare = BackupStore::directory(&directory).unwrap();
    let recorder = Recorder::new(bare.clone(), PROD, client.clone()).with_period(PERIOD);
    let mut state = recorder.subscribe();
    let mut recording = JoinSet::from_iter([recorder.try_run(CancellationToken::new())]);
    state.wait_for(|state| state.proved.is_some()).await.unwrap();
    encrypting(&bare).take(PROD, &client).await.unwrap();
    let ended = tokio::time::timeout(PATIENCE, recording.join_next()).await.unwrap();
    assert!(ended.unwrap().unwrap().unwrap_err().needs_recipients());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_that_cannot_be_read_permits_no_plain_data() {
    let server = S3Server::start().await.unwrap();
    import(&server.store()).await.unwrap();
    server.harm(|call| {
        call.path.ends_with("hcp.require-encryption").then_some(Before(Harm::Status(403)))
    });
    let bare = BackupStore::s3(server.config()).unwrap();
    assert_eq!(missing(import(&bare).await), [UnreadableRule]);
    import(&server.store()).await.unwrap();
    import(&encrypting(&bare)).await.unwrap();

    // Without a listing, nobody knows of the encrypted backup.
    server.harm(|call| call.query.contains("list-type").then_some(Before(Harm::Status(403))));
    assert!(import(&bare).await.unwrap_err().is_forbidden());
    import(&encrypting(&bare)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schedule_waits_for_its_directory() {
    let ((_cluster, client), directory) = (single().await, tempfile::tempdir().unwrap());
    let (path, volume) = (directory.path().join("store"), directory.path().join("volume"));
    let store = BackupStore::directory(&path).unwrap();
    import(&store).await.unwrap();
    fs::rename(&path, &volume).unwrap();
    let backups = Backups::new(store.clone(), PROD, client);
    let (problem, mut newest) = (backups.problem(), backups.subscribe());
    let _running = JoinSet::from_iter([backups.try_run(CancellationToken::new())]);
    let error = eventually("the error", PATIENCE, async || problem.borrow().clone()).await.unwrap();
    assert!(matches!(*error, BackupError::StoreGone { .. }) && !error.is_fatal(), "{error}");
    assert!(matches!(store.listing(PROD).await, Err(BackupError::StoreGone { .. })));
    assert!(!path.exists());
    fs::rename(&volume, &path).unwrap();
    newest.wait_for(Option::is_some).await.unwrap();
}
