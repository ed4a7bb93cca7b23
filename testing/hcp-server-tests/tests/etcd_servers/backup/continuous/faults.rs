//! Recordings that meet another history, a frozen process, a full store or damaged files.

use std::fs;
use std::path::{Path, PathBuf};

use super::*;

pub(super) async fn put(cluster: &EtcdCluster, key: &str) -> u64 {
    let written = cluster.client(0).await.unwrap().put(key, "a", None).await.unwrap();
    written.header().unwrap().revision().unsigned_abs()
}

pub(super) fn directory(cluster: &EtcdCluster) -> BackupStore {
    BackupStore::directory(cluster.dir().join("backups")).unwrap()
}

pub(super) fn segments(folder: &Path) -> Vec<PathBuf> {
    let mut found = files(folder);
    found.retain(|file| file.extension().is_some_and(|extension| extension == "segments"));
    found.sort();
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chain_that_ends_with_a_deletion_is_continued_only_by_its_own_history() {
    let (cluster, client) = single().await;
    let store = directory(&cluster);
    for key in ["first", "second"] {
        let recorder = Running::start(&store, &client);
        recorder.caught_up().await;
        put(&cluster, key).await;
        cluster.client(0).await.unwrap().delete(key, None).await.unwrap();
        recorder.caught_up().await;
    }
    let old = spans(&store).await;
    assert_eq!((old.len(), old[0].last_revision), (1, 6));

    // The same cluster id, and other writes up to a higher revision.
    cluster.control().stop(cluster.name(0)).await.unwrap();
    fs::remove_dir_all(cluster.data_dir(0).join("member")).unwrap();
    cluster.control().start_new(cluster.name(0)).await.unwrap();
    cluster.leader().await.unwrap();
    for key in 0..9 {
        put(&cluster, &format!("new/{key}")).await;
    }
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    put(&cluster, "new/9").await;
    recorder.caught_up().await;
    store.fold(PROD, Moment::Latest).await.unwrap_err();
    store.accept_loss(PROD).await.unwrap();
    let latest = store.fold(PROD, Moment::Latest).await.unwrap();
    assert_eq!((store.read(&latest, "new/").await.unwrap().len(), latest.keys), (10, 10));
    assert_eq!(spans(&store).await[1..], old);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_time_at_which_the_recorder_was_frozen_is_refused() {
    let (cluster, client) = single().await;
    let store = directory(&cluster);
    let recorder = Recorder::new(store.clone(), PROD, client).with_period(PERIOD);
    let mut state = recorder.subscribe();
    let mut running = Box::pin(recorder.run(CancellationToken::new()));
    let mut run_until = async |revision| {
        tokio::select! {
            () = &mut running => unreachable!(),
            _ = state.wait_for(|state| state.revision >= revision) => {}
        }
    };
    run_until(2).await;
    let written = put(&cluster, "unseen").await;
    // Nothing polls the recorder for longer than its tolerance.
    sleep(Duration::from_secs(6)).await;
    let during = SystemClock.now();
    sleep(Duration::from_millis(10)).await;
    run_until(written).await;
    let refused = store.fold(PROD, Moment::Time(during)).await.unwrap_err();
    assert!(refused.to_string().contains("no continuous backup was running"), "{refused}");
    assert_eq!(store.fold(PROD, Moment::Revision(written)).await.unwrap().keys, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_fold_has_no_old_values() {
    const VALUE: usize = 100_000;
    let (cluster, client) = single().await;
    let store = directory(&cluster).with_programs(cluster.assets().etcd.parent().unwrap());
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    let mut etcd = cluster.client(0).await.unwrap();
    for round in 0..30 {
        etcd.put("big", vec![round; VALUE], None).await.unwrap();
    }
    etcd.delete("greeting", None).await.unwrap();
    let revision = recorder.caught_up().await;
    let fold = store.fold(PROD, Moment::Latest).await.unwrap();
    assert!(fold.revision == revision && fold.size < 2 * VALUE as u64, "{fold}");
    assert!(store.read(&fold, "").await.unwrap() == [("big".into(), vec![29; VALUE])].into());
    store.drill(&fold).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn intact_files_replace_a_damaged_base_and_a_damaged_fold() {
    let (cluster, client) = single().await;
    let store = directory(&cluster);
    let damage = |name: &str| {
        let file = cluster.dir().join("backups").join(PROD).join(name);
        let mut bytes = fs::read(&file).unwrap();
        bytes[9_000] ^= 1;
        fs::write(file, bytes).unwrap();
    };
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    put(&cluster, "a").await;
    let base = store.take(PROD, &client).await.unwrap();
    recorder.caught_up().await;
    put(&cluster, "b").await;
    recorder.caught_up().await;
    damage(&store.fold(PROD, Moment::Latest).await.unwrap().file);
    damage(&base.file);

    let fold = store.fold(PROD, Moment::Latest).await.unwrap();
    assert_eq!(store.read(&fold, "").await.unwrap().len(), 3);
    let proof = fold.folded.as_ref().unwrap().to_string();
    assert!(proof.contains(&format!("{} is DAMAGED", base.id())), "{proof}");
    assert_eq!(store.fold(PROD, Moment::Latest).await.unwrap(), fold);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_between_the_list_and_the_read_fails_no_reader() {
    let (cluster, client) = single().await;
    let server = S3Server::start().await.unwrap();
    let store = server.store();
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    put(&cluster, "a").await;
    recorder.caught_up().await;
    drop(recorder);
    // As in a merge, a file with another name takes over the revisions.
    let merge_at_next_read = |year: u16| {
        let mut old = segments(&server.bucket()).pop();
        server.harm(move |call| {
            let old = old.take_if(|_| call.path.ends_with(".segments"))?;
            let name = old.file_name().unwrap().to_str().unwrap();
            fs::rename(&old, old.with_file_name(format!("{}{year}{}", &name[..40], &name[44..])))
                .unwrap();
            None
        });
    };
    merge_at_next_read(3000);
    assert!(store.verify_segments(PROD).await.unwrap().damage.is_empty());
    merge_at_next_read(3001);
    assert_eq!(store.changes(PROD, |_| Some(())).await.unwrap().list.len(), 1);
    merge_at_next_read(3002);
    assert_eq!(store.index_at(PROD, Moment::Latest, "").await.unwrap().1.keys, 2);
    merge_at_next_read(3003);
    assert_eq!(store.fold(PROD, Moment::Latest).await.unwrap().keys, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_store_is_tidied() {
    let (cluster, client) = single().await;
    let server = S3Server::start().await.unwrap();
    let store = server.store();
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    put(&cluster, "old").await;
    recorder.caught_up().await;
    drop(recorder);
    store.take(PROD, &client).await.unwrap();
    put(&cluster, "new").await;
    // The bucket is over its quota until this file is deleted.
    let expired = segments(&server.bucket()).remove(0);
    server.harm(move |call| {
        (call.method == "PUT" && expired.exists()).then_some(Before(Harm::Status(403)))
    });

    let recorder = Recorder::new(store, PROD, client).with_period(PERIOD).keeping(Duration::ZERO);
    assert_eq!(Running::of(recorder).caught_up().await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn hashes_are_stored_although_each_session_is_shorter_than_their_period() {
    let (cluster, client) = single().await;
    let server = S3Server::start().await.unwrap();
    let store = server.store();
    let mut writes = 0;
    server.harm(move |call| {
        let is_segment = call.method == "PUT" && call.path.ends_with(".segments");
        writes += usize::from(is_segment);
        // A refused listing ends the session.
        let is_refused = call.query.contains("list-type") && std::mem::take(&mut writes) > 0;
        is_refused.then_some(Before(Harm::Status(403)))
    });
    let recorder = Recorder::new(store, PROD, client).with_period(PERIOD);
    let recorder = Running::of(recorder.with_hash_period(PERIOD * 15));
    recorder.caught_up().await;
    let store = BackupStore::directory(server.bucket()).unwrap();
    let has_hash = async || {
        put(&cluster, "a").await;
        recorder.caught_up().await;
        store
            .index_at(PROD, Moment::Latest, "")
            .await
            .unwrap()
            .1
            .folded
            .as_deref()
            .and_then(later_proof)
    };
    eventually("a hash", PATIENCE, has_hash).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_store_gives_the_same_fold_again_after_more_writes() {
    let (cluster, client) = single().await;
    let server = S3Server::start().await.unwrap();
    let store = protected(server.store());
    let store = store.with_programs(cluster.assets().etcd.parent().unwrap());
    let attachment = hcp_etcd::backup::Attachment::new(b"objects".to_vec(), Vec::new());
    store.take_with(PROD, &client, attachment).await.unwrap();
    let record = async |key| {
        let recorder = Running::start(&store, &client);
        recorder.caught_up().await;
        put(&cluster, key).await;
        recorder.caught_up().await;
        server.harm(|call| call.write.map(|_| Before(Harm::Status(403))));
    };
    record("a").await;
    let first = store.fold_locally(PROD, Moment::Latest).await.unwrap();
    let recipe = serde_json::to_string(&first.recipe).unwrap();
    server.harm(|_| None);
    store.take(PROD, &client).await.unwrap();
    record("b").await;

    let again = store.fold_again(PROD, &serde_json::from_str(&recipe).unwrap()).await.unwrap();
    let (shown, backup) = (again.store, again.backup);
    assert_eq!(backup, first.backup);
    assert_eq!(shown.get(PROD, backup.id()).await.unwrap().as_ref(), Some(&backup));
    assert_eq!(shown.list(PROD).await.unwrap().last(), Some(&backup));
    assert_eq!(shown.attachment(&backup).await.unwrap().unwrap(), b"objects");
    assert_eq!(shown.drill(&backup).await.unwrap().keys, 2);
    assert!(matches!(shown.presigned_url(&backup, PERIOD).await, Err(BackupError::Config(_))));
    assert_eq!(store.get(PROD, backup.id()).await.unwrap(), None);
}
