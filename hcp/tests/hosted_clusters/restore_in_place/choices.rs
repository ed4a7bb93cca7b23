//! A hosted restore shares its choice of data and its record with the other restores.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::FutureExt as _;
use hcp::etcd::backup::{DataChoice, Moment};
use hcp::runbooks::{Delivery, RestoreChoices, RunOptions};
use hcp_testkit::KubeFault;

use super::{PROD, World};
use crate::keys;
use crate::requests::RequestExt as _;

#[tokio::test(flavor = "multi_thread")]
async fn after_the_restore_of_an_older_backup_latest_means_the_restored_data() {
    let world = World::new().boxed_local().await;
    let _kubelet = world.etcd.hide_pods().await.unwrap();
    world.put("kept").await;
    let older = world.back_up().await;
    world.put("discarded").await;
    let newer = world.back_up().await;
    let request = |choices| {
        let options = RunOptions::default().with_delivery(Delivery::ApiServer);
        world.request(&world.env.client()).options(options).choices(choices)
    };
    let plan_of_latest = async || {
        let plan = request(RestoreChoices::default().with_moment(Moment::Latest)).ready().await;
        plan.unwrap().to_string()
    };
    let downloads = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&downloads);
    let file = older.file.clone();
    world.s3.harm(move |call| -> Option<KubeFault> {
        let is_download = call.method == "GET" && call.path.ends_with(&file);
        count.fetch_add(is_download.into(), Ordering::Relaxed);
        None
    });

    let test = async {
        assert!(plan_of_latest().await.contains(newer.id()));
        let restore = request(RestoreChoices::default().with_backup(older.id()));
        let result = restore.run(|progress| eprintln!("{progress}")).await.unwrap();
        assert!(!result.notes.concat().contains("does not know of this restore"));
        assert_eq!(downloads.load(Ordering::Relaxed), 1);

        let plan = plan_of_latest().await;
        assert!(plan.contains(older.id()) && plan.contains("Check the choice of data"), "{plan}");
        let chosen = world.store.choose(PROD, &DataChoice::default()).await.unwrap();
        assert_eq!(chosen.backup.id(), older.id());
    };
    world.with_operators(test.boxed_local()).await;
    assert_eq!(keys(&world.etcd).await, ["kept"]);
    let first = world.back_up().await;
    assert!(first.open_loss().is_none(), "{first}");
    let branches = world.store.branches(PROD).await.unwrap().to_string();
    assert!(branches.contains("branch 2, restored from"), "{branches}");
}
