//! `Backups` and `Recorder` have the defaults of `hcpctl`.

use std::time::Duration;

use hcp_etcd::backup::{Backups, Recorder, Schedule};
use hcp_testkit::{Harm, KubeFault, S3Server, eventually};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::{PATIENCE, PROD, single};

#[tokio::test(flavor = "multi_thread")]
async fn a_running_backup_ends_after_the_stop() {
    let (_cluster, client) = single().await;
    for is_recorder in [false, true] {
        let (server, stop) = (S3Server::start().await.unwrap(), CancellationToken::new());
        let at_upload = stop.clone();
        // The upload takes longer than the three seconds that a recorder has for its last writes.
        server.harm(move |call| {
            call.query.starts_with("uploads").then(|| {
                at_upload.cancel();
                KubeFault::Before(Harm::Delay(Duration::from_secs(4)))
            })
        });
        if is_recorder {
            Box::pin(Recorder::new(server.store(), PROD, client.clone()).run(stop)).await;
        } else {
            Box::pin(Backups::new(server.store(), PROD, client.clone()).run(stop)).await;
        }
        assert_eq!(server.store().list(PROD).await.unwrap().len(), 1, "{is_recorder}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_role_causes_a_backup() {
    let (cluster, client) = single().await;
    let server = S3Server::start().await.unwrap();
    let schedule = Schedule::every(Duration::from_secs(50 * 365 * 24 * 60 * 60));
    let backups = Backups::new(server.store(), PROD, client).with_schedule(schedule);
    let mut newest = backups.subscribe();
    let _task = JoinSet::from_iter([backups.run(CancellationToken::new())]);
    newest.wait_for(Option::is_some).await.unwrap();
    cluster.client(0).await.unwrap().role_add("new").await.unwrap();
    let second = async || server.store().list(PROD).await.unwrap().get(1).cloned();
    eventually("an extra backup", PATIENCE, second).await.unwrap();
}
