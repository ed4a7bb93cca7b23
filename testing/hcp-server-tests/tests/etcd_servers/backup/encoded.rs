//! Compressed and encrypted backups, and attachments.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use hcp_etcd::backup::{
    Attachment, Backup, BackupError, BackupStore, Backups, Identities, ImportOptions, Recipients,
};
use hcp_testkit::{S3Server, find_asset};
use serde_json::json;
use tokio::io::sink;

use super::{PROD, Turns, files, keep_least, make_old, single};

const SNAPSHOT: &str = "../../hcp-etcd/tests/data/tree.db";
const OBJECTS: &[u8] = br#"{"password": "hunter2"}"#;

fn output_of(program: &str, arguments: &[&Path]) -> Vec<u8> {
    let output =
        Command::new(find_asset(program, |_| Ok(())).unwrap()).args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

fn new_key() -> (String, Identities) {
    let text = String::from_utf8(output_of("age-keygen", &[])).unwrap();
    (text.clone(), text.parse().unwrap())
}

fn attachment() -> Attachment {
    Attachment::new(OBJECTS.to_vec(), vec!["key1".to_owned()])
}

fn attachment_of(backup: &Backup) -> String {
    format!("{}.json.age", backup.file.split_once(".db").unwrap().0)
}

async fn import(store: &BackupStore) -> Backup {
    store.import(PROD, Path::new(SNAPSHOT), &ImportOptions::default()).await.unwrap()
}

#[tokio::test]
async fn a_backup_is_taken_without_the_private_key_and_opens_without_this_crate() {
    let ((cluster, client), server) = (single().await, S3Server::start().await.unwrap());
    let mut etcd = cluster.client(0).await.unwrap();
    etcd.put("/registry/secrets/a/b", "k8s:enc:aescbc:v1:key1:...", None).await.unwrap();
    let (text, key) = new_key();
    let plain = server.store();
    let refused = plain.take_with(PROD, &client, attachment()).await.unwrap_err();
    assert!(refused.needs_recipients(), "{refused}");
    assert_eq!(files(&server.bucket()).len(), 0);

    let store = plain.clone().with_compression().with_recipients(key.recipients());
    let backup = store.take_with(PROD, &client, attachment()).await.unwrap();
    assert_eq!(plain.list(PROD).await.unwrap(), std::slice::from_ref(&backup));
    plain.verify(&backup).await.unwrap();
    assert!(backup.unsaved_keys.is_empty() && backup.stored_size() < backup.size, "{backup}");
    for file in files(&server.bucket()) {
        let stored = fs::read(file).unwrap().escape_ascii().to_string();
        assert!(!stored.contains("hello") && !stored.contains("hunter2"));
    }

    let reader =
        plain.clone().with_identities(key).with_programs(cluster.assets().etcd.parent().unwrap());
    assert_eq!(reader.attachment(&backup).await.unwrap().unwrap(), OBJECTS);
    assert_eq!(reader.drill(&backup).await.unwrap().keys, 2);
    let mut snapshot = Vec::new();
    reader.copy_to(&backup, &mut snapshot).await.unwrap();

    let key = cluster.dir().join("key.txt");
    fs::write(&key, text).unwrap();
    let opened = |file: &str| {
        output_of(
            "age",
            &["-d".as_ref(), "-i".as_ref(), &key, &server.bucket().join(PROD).join(file)],
        )
    };
    assert_eq!(opened(&attachment_of(&backup)), OBJECTS);
    assert_eq!(zstd::decode_all(&opened(&backup.file)[..]).unwrap(), snapshot);

    assert_eq!(json!(backup)["format"], 2);
    assert_eq!(json!(plain.take(PROD, &client).await.unwrap())["format"], 1);
}

#[tokio::test]
async fn each_encoding_gives_the_snapshot_back_and_notices_damage() {
    let (directory, (_, key)) = (tempfile::tempdir().unwrap(), new_key());
    let plain = BackupStore::directory(directory.path()).unwrap().with_identities(key.clone());
    let encrypted = plain.clone().with_recipients(key.recipients());
    for (store, ending) in [
        (encrypted.clone().with_plain_snapshots(), ".db"),
        (plain.with_compression(), ".db.zst"),
        (encrypted.clone(), ".db.age"),
        (encrypted.with_compression(), ".db.zst.age"),
    ] {
        let backup = import(&store).await;
        assert!(backup.file.ends_with(ending), "{}", backup.file);
        assert_eq!(backup.is_plain(), ending == ".db");
        let mut copy = Vec::new();
        store.copy_to(&backup, &mut copy).await.unwrap();
        assert_eq!(copy, fs::read(SNAPSHOT).unwrap());

        let mut full = tokio::fs::File::options().write(true).open("/dev/full").await.unwrap();
        let error = store.copy_to(&backup, &mut full).await.unwrap_err();
        assert!(matches!(error, BackupError::Output { .. }), "{error}");

        // The size in the manifest is the limit for unpacking.
        let (mut smaller, mut copy) = (backup.clone(), Vec::new());
        smaller.size = 1000;
        let error = store.copy_to(&smaller, &mut copy).await.unwrap_err().to_string();
        let words =
            if backup.is_plain() { "more than its original" } else { "exceed the expected" };
        assert!(error.contains(&format!("{words} 1000 bytes")) && copy.len() <= 1000, "{error}");

        let file = directory.path().join(PROD).join(&backup.file);
        let good = fs::read(&file).unwrap();
        for at in [0, 40, good.len() / 2, good.len() - 1] {
            let mut flipped = good.clone();
            flipped[at] ^= 1;
            for damaged in [&good[..at], &flipped] {
                fs::write(&file, damaged).unwrap();
                for result in
                    [store.verify(&backup).await, store.copy_to(&backup, &mut sink()).await]
                {
                    assert!(
                        matches!(result, Err(BackupError::Damaged { .. })),
                        "{ending} {at}: {result:?}"
                    );
                }
            }
        }
    }
}

#[tokio::test]
async fn each_recipient_opens_a_backup_and_another_key_is_named() {
    let directory = tempfile::tempdir().unwrap();
    let [first, second, other] = [(); 3].map(|()| new_key());
    let both: Identities = (first.0.replace('\n', "\r") + &second.0).parse().unwrap();
    let store =
        BackupStore::directory(directory.path()).unwrap().with_recipients(both.recipients());
    let backup = import(&store).await;
    for key in [first.1, second.1] {
        store.clone().with_identities(key).copy_to(&backup, &mut sink()).await.unwrap();
    }
    for (store, expected) in [
        (store.clone(), "no private key (age identity)"),
        (store.with_identities(other.1), "private key (age identity) belongs to age1"),
    ] {
        let error = store.fetch(&backup, &directory.path().join("copy")).await.unwrap_err();
        assert!(
            matches!(error, BackupError::Key { .. }) && error.to_string().contains(expected),
            "{error}"
        );
        assert_eq!(files(directory.path()).len(), 2);
    }
}

#[test]
fn a_private_key_in_the_wrong_place_is_not_repeated() {
    let (text, key) = new_key();
    let secret = text.lines().last().unwrap();
    for (shown, expected) in [
        (text.parse::<Recipients>().unwrap_err().to_string(), "line 3 is not a public key"),
        (
            secret[..70].parse::<Identities>().unwrap_err().to_string(),
            "line 1 is not a private key",
        ),
        ("# nobody\n".parse::<Recipients>().unwrap_err().to_string(), "there is no public key"),
        (Identities::read(secret).unwrap_err().to_string(), "where a file name is expected"),
        (format!("{key:?}"), "age1"),
    ] {
        assert!(shown.contains(expected) && !shown.contains(&secret[20..40]), "{shown}");
    }
}

#[tokio::test]
async fn the_snapshot_is_stored_once_while_its_attachment_fails() {
    let (cluster, client) = single().await;
    let store = BackupStore::directory(cluster.dir().join("backups"))
        .unwrap()
        .with_recipients(new_key().1.recipients());
    let calls = AtomicUsize::new(0);
    let mut turns =
        Turns::of(Backups::new(store.clone(), PROD, client).with_attachment(move || {
            let fails = calls.fetch_add(1, Ordering::SeqCst) < 2;
            async move { if fails { Err("forbidden".into()) } else { Ok(attachment()) } }
        }));
    for expected in [&[false][..], &[false], &[true, false], &[true, false]] {
        match turns.next().await.as_deref() {
            Some(BackupError::Attachment { .. }) => assert!(!expected[0]),
            problem => assert!(expected[0] && problem.is_none(), "{problem:?}"),
        }
        let attached: Vec<_> =
            store.list(PROD).await.unwrap().iter().map(Backup::has_attachment).collect();
        assert_eq!(attached, expected);
    }
}

#[tokio::test]
async fn a_changed_attachment_gets_one_extra_backup_also_after_a_restart() {
    let (cluster, client) = single().await;
    let folder = cluster.dir().join("backups");
    let store = BackupStore::directory(&folder).unwrap().with_recipients(new_key().1.recipients());
    let count_after = async |version: &'static str| {
        // The present period has begun in 2024, and that of the schedule in 2019.
        let period = std::time::Duration::from_secs(55 * 365 * 24 * 60 * 60);
        let backups = Backups::new(store.clone(), PROD, client.clone())
            .with_attachment(async || Ok(attachment()))
            .with_attachment_version(period, move || Some(version.to_owned()));
        assert!(Turns::of(backups).next().await.is_none());
        store.list(PROD).await.unwrap().len()
    };
    assert_eq!(count_after("a").await, 1);
    let manifest = super::manifests(&folder).remove(0);
    let mut older: serde_json::Value =
        serde_json::from_slice(&fs::read(&manifest).unwrap()).unwrap();
    older["time"] = "2022-01-01T00:00:00Z".into();
    fs::write(manifest, older.to_string()).unwrap();
    for (version, expected) in [("a", 1), ("b", 2), ("c", 2)] {
        assert_eq!(count_after(version).await, expected, "{version}");
    }
    assert_eq!(json!(store.list(PROD).await.unwrap()[0])["attachment"]["is_extra"], true);
    store.take("main", &client).await.unwrap();
    assert_eq!(store.clusters().await.unwrap(), [PROD, "main"]);
}

#[tokio::test]
async fn a_key_in_the_newest_attachment_counts_as_saved_for_a_later_backup() {
    let (cluster, client) = single().await;
    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    let store = store.with_recipients(new_key().1.recipients());
    let mut etcd = cluster.client(0).await.unwrap();
    let whole = store.take_with(PROD, &client, attachment()).await.unwrap();
    for (key, unsaved) in [("key1", 0), ("key2", 1)] {
        let secret = format!("k8s:enc:aescbc:v1:{key}:...");
        etcd.put("/registry/secrets/a/b", secret, None).await.unwrap();
        let mut plain = store.take(PROD, &client).await.unwrap();
        let backups = Backups::new(store.clone(), PROD, client.clone());
        let newest = backups.subscribe();
        assert!(Turns::of(backups).next().await.is_none());
        let newest = newest.borrow().clone().unwrap();
        assert_eq!((newest.id(), newest.unsaved_keys.len()), (plain.id(), unsaved));

        plain.openshift_id = Some("another cluster".to_owned());
        assert_eq!(plain.with_keys_in(std::slice::from_ref(&whole)).unsaved_keys.len(), 1);
    }
}

#[tokio::test]
async fn the_newest_good_attachment_is_never_pruned() {
    let (cluster, client) = single().await;
    let store = BackupStore::directory(cluster.dir().join("backups"))
        .unwrap()
        .with_recipients(new_key().1.recipients());
    let own = cluster.dir().join("backups").join(PROD);
    let older = store.take_with(PROD, &client, attachment()).await.unwrap();
    let newer = store.take_with(PROD, &client, attachment()).await.unwrap();
    for abandoned in ["db.zst.age", "json.age"] {
        fs::write(own.join(format!("20260101T000000.000Z-1.{abandoned}")), "").unwrap();
    }
    for file in files(&own) {
        make_old(&file);
    }
    store.take(PROD, &client).await.unwrap();

    let file = own.join(attachment_of(&newer));
    let good = fs::read(&file).unwrap();
    fs::write(&file, vec![0; good.len()]).unwrap();
    assert_eq!(store.prune(PROD, &keep_least()).await.unwrap(), []);
    assert_eq!(files(&own).len(), 3 + 3 + 2);
    fs::write(&file, good).unwrap();
    assert_eq!(store.prune(PROD, &keep_least()).await.unwrap(), [older]);
    assert_eq!(files(&own).len(), 3 + 2);

    fs::remove_file(file).unwrap();
    let listed = store.list(PROD).await.unwrap().remove(1);
    assert_eq!((listed.has_attachment(), listed.file), (false, newer.file));
}

#[tokio::test]
async fn a_drill_fails_if_the_attachment_is_changed_or_gone() {
    let (cluster, client) = single().await;
    let directory = cluster.dir().join("backups");
    let store = BackupStore::directory(&directory)
        .unwrap()
        .with_programs(cluster.assets().etcd.parent().unwrap());
    let store = store.with_recipients(new_key().1.recipients()).with_plain_snapshots();
    let backup = store.take_with(PROD, &client, attachment()).await.unwrap();
    store.drill(&backup).await.unwrap();

    let file = directory.join(PROD).join(attachment_of(&backup));
    let size = fs::read(&file).unwrap().len();
    fs::write(&file, vec![0; size]).unwrap();
    assert!(store.drill(&backup).await.unwrap_err().to_string().contains(".json.age"));
    fs::remove_file(file).unwrap();
    let listed = store.list(PROD).await.unwrap().remove(0);
    assert!(store.drill(&listed).await.unwrap_err().to_string().contains(".json.age"));
}
