//! Signed backups. The keys were made by `minisign`, and protect nothing.

use std::fs;
use std::path::{Path, PathBuf};

use hcp_etcd::backup::{
    Backup, BackupError, BackupStore, Flaw, ImportOptions, Retention, SigningKey, TrustedKeys,
    Unchecked,
};

use super::{PROD, files, make_old, manifests};

const FROZEN: &str = "../../hcp-etcd/tests/data/released/store-signed";

fn signing(name: &str) -> SigningKey {
    SigningKey::read(format!("{FROZEN}/{name}.key")).unwrap()
}

fn trusted() -> TrustedKeys {
    TrustedKeys::read(format!("{FROZEN}/test.pub")).unwrap()
}

async fn import(store: &BackupStore, cluster: &str) -> Result<Backup, BackupError> {
    store
        .import(cluster, Path::new("../../hcp-etcd/tests/data/small.db"), &ImportOptions::default())
        .await
}

fn signature(directory: &Path) -> PathBuf {
    files(directory).into_iter().find(|file| file.extension().unwrap() == "minisig").unwrap()
}

#[tokio::test]
async fn the_frozen_signatures_of_this_crate_and_of_minisign_are_accepted() {
    let store = BackupStore::directory(FROZEN).unwrap().with_trusted_keys(trusted());
    let backups = store.list(PROD).await.unwrap();
    assert_eq!(backups.len(), 2);
    for backup in &backups {
        assert_eq!(store.check(backup).await.unwrap().unchecked, []);
    }
}

#[tokio::test]
async fn only_what_a_trusted_key_has_signed_is_read() {
    type Change = fn(&Path);
    let edit: Change = |at| {
        let manifest = manifests(at).remove(0);
        fs::write(&manifest, fs::read_to_string(&manifest).unwrap().replace("unknown", "etcd-0"))
            .unwrap();
    };
    let rows: [(&str, Change, Flaw); 4] = [
        ("test", edit, Flaw::WrongSignature),
        ("test", |at| fs::remove_file(signature(at)).unwrap(), Flaw::Unsigned),
        ("test", |at| fs::write(signature(at), "").unwrap(), Flaw::WrongSignature),
        ("other", |_| (), Flaw::WrongSignature),
    ];
    for (key, change, expected) in rows {
        let directory = tempfile::tempdir().unwrap();
        let open = BackupStore::directory(&directory).unwrap();
        let backup = import(&open.clone().with_signing_key(signing(key)), PROD).await.unwrap();
        change(directory.path());
        let strict = open.clone().with_trusted_keys(trusted());
        let listing = strict.listing(PROD).await.unwrap();
        assert_eq!((listing.backups.len(), &listing.flawed[0].flaw), (0, &expected));
        let error = strict.get(PROD, backup.id()).await.unwrap_err();
        assert!(matches!(error, BackupError::Signature { .. }), "{error}");

        // Nothing is lost, and a store without trusted keys opens it as before.
        let count = files(directory.path()).len();
        for file in files(directory.path()) {
            make_old(&file);
        }
        fs::write(directory.path().join(PROD).join("today"), "").unwrap();
        for store in [&strict, &open] {
            store.prune(PROD, &Retention::default()).await.unwrap();
        }
        assert_eq!(files(directory.path()).len(), count + 1);
        let checked = open.check(&open.list(PROD).await.unwrap()[0]).await.unwrap();
        assert_eq!(checked.unchecked, [Unchecked::Signature]);
    }
}

#[tokio::test]
async fn the_signed_backup_of_another_cluster_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let store = BackupStore::directory(&directory).unwrap();
    let store = store.with_signing_key(signing("test")).with_trusted_keys(trusted());
    let theirs = import(&store, "clusters/theirs").await.unwrap();
    fs::rename(directory.path().join("clusters/theirs"), directory.path().join(PROD)).unwrap();
    assert!(store.get(PROD, theirs.id()).await.unwrap_err().to_string().contains("is a copy of"));
    let manifest = manifests(directory.path()).remove(0);
    fs::write(&manifest, fs::read_to_string(&manifest).unwrap().replace("theirs", "prod")).unwrap();
    assert_eq!(store.listing(PROD).await.unwrap().flawed[0].flaw, Flaw::WrongSignature);
}

#[tokio::test]
async fn no_backup_is_written_that_the_store_would_refuse() {
    let directory = tempfile::tempdir().unwrap();
    let open = BackupStore::directory(&directory).unwrap();
    let strict = open.clone().with_trusted_keys(trusted());
    for store in [strict.clone(), strict.clone().with_signing_key(signing("other"))] {
        assert!(import(&store, PROD).await.unwrap_err().needs_signing_key());
    }
    assert!(files(directory.path()).is_empty());
    let writer = strict.with_signing_key(signing("test"));
    let backup = import(&writer, PROD).await.unwrap();
    assert!(import(&open, PROD).await.unwrap_err().needs_signing_key());
    open.delete(&backup).await.unwrap();
    assert!(files(directory.path()).is_empty());
}

#[test]
fn a_private_key_in_the_wrong_place_is_not_repeated() {
    let text = fs::read_to_string(format!("{FROZEN}/test.key")).unwrap();
    let key = text.lines().nth(1).unwrap();
    let errors = [text.parse::<TrustedKeys>().unwrap_err(), SigningKey::read(key).unwrap_err()];
    let texts = errors.map(|error| error.to_string());
    for text in texts.into_iter().chain([format!("{:?}", signing("test"))]) {
        assert!(!text.contains(&key[90..120]), "{text}");
    }
}
