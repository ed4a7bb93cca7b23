//! Drills on a schedule.

use hcp_etcd::backup::{BackupStore, DrillState, Drills, Schedule};
use tokio_util::sync::CancellationToken;

use super::{PROD, single};

pub(super) async fn first_result(store: BackupStore) -> DrillState {
    let drills = Drills::new(store, PROD, Schedule::default());
    let mut state = drills.subscribe();
    tokio::select! {
        () = drills.run(CancellationToken::new()) => unreachable!("nobody has stopped it"),
        changed = state.changed() => changed.unwrap(),
    }
    state.borrow().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_drill_runs_at_once_and_a_missing_program_is_no_proof() {
    let (cluster, client) = single().await;
    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    store.take(PROD, &client).await.unwrap();
    let failed = first_result(store.clone().with_programs(cluster.dir())).await;
    assert!(failed.proved.is_none() && failed.problem.unwrap().needs_programs());
    let passed = first_result(store.with_programs(cluster.assets().etcd.parent().unwrap())).await;
    assert!(passed.proved.is_some() && passed.problem.is_none(), "{passed:?}");
}
