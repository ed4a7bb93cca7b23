//! A store of 0.1.3 whose etcd has lost its data.
#![cfg(test)]

use std::fs;
use std::process::Command;

use hcp_etcd::backup::{BackupError, BackupStore, DataChoice, Moment, Retention};
use tempfile::TempDir;

const GOOD: &str = "20270102T144842.552Z-57e1f8a686d93317";

fn copy() -> (TempDir, BackupStore) {
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new("cp");
    command
        .args(["-R", "../../hcp-etcd/tests/data/released/store-lost/main"])
        .arg(directory.path());
    assert!(command.status().unwrap().success());
    let store = BackupStore::directory(directory.path()).unwrap();
    (directory, store)
}

async fn keys_at(store: &BackupStore, moment: Moment) -> Result<Vec<String>, BackupError> {
    let chosen = Box::pin(store.choose("main", &DataChoice::At(moment))).await?;
    let pairs = chosen.store.read(&chosen.backup, "/").await?;
    Ok(pairs.into_keys().map(|key| String::from_utf8(key).unwrap()).collect())
}

#[tokio::test]
async fn the_loss_and_the_last_proof_are_listed() {
    let (_directory, store) = copy();
    let backups = store.listing("main").await.unwrap().backups;
    let [marked @ .., good] = &backups[..] else { panic!("no backup") };
    assert_eq!((marked.len(), good.id(), good.open_loss()), (3, GOOD, None));
    for backup in marked {
        let loss = backup.open_loss().unwrap();
        assert_eq!((&*loss.last_good, loss.revision, loss.is_recorded), (GOOD, 7, true));
        assert_eq!(loss.time.to_string(), "2027-01-02T14:48:48.666Z");
    }
    // Only `last.proof` has the five idle seconds after the last segment.
    let span = store.recorded("main", &backups).await.unwrap().spans.remove(0);
    assert_eq!(format!("{:.3}", span.until), "2027-01-02T14:48:53.665Z");
    assert_eq!(span.last_revision, 7);
}

#[tokio::test]
async fn the_good_data_are_chosen_before_and_after_pruning() {
    let (_directory, store) = copy();
    let nothing = r#"{"last": 0, "hourly": 0, "daily": 0, "weekly": 0, "monthly": 0}"#;
    let nothing: Retention = serde_json::from_str(nothing).unwrap();
    for has_expired in [true, false] {
        assert!(matches!(keys_at(&store, Moment::Latest).await, Err(BackupError::DataLost(_))));
        assert_eq!(keys_at(&store, Moment::LastGood).await.unwrap(), ["/b", "/c", "/d", "/e"]);
        let deleted = store.prune("main", &nothing).await.unwrap();
        assert_eq!(!deleted.is_empty(), has_expired);
    }
}

#[tokio::test]
async fn the_acceptance_makes_the_newest_backup_the_default() {
    let (directory, store) = copy();
    let target = directory.path().join("main/last.acceptance");
    fs::copy("../../hcp-etcd/tests/data/released/last.acceptance", target).unwrap();
    assert!(store.list("main").await.unwrap()[0].loss.as_ref().unwrap().is_accepted);
    assert_eq!(keys_at(&store, Moment::Latest).await.unwrap(), ["/x", "/y", "/z"]);
}
