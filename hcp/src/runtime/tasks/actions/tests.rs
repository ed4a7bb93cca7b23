use std::future::ready;
use std::sync::atomic::{AtomicUsize, Ordering};

use hcp_core::upgrade::Fleet;
use http::{Request, Response};
use kube::client::Body;
use kube::runtime::reflector;
use serde_json::json;
use tower::service_fn;

use super::*;
use crate::runtime::test_log::log_of;

#[tokio::test]
async fn two_replicas_log_one_backup_once() {
    let fleet =
        Fleet::from_yaml(include_str!("../../../../../examples/data/preflight.yaml")).unwrap();
    let cluster = Cluster::of(fleet.clusters().next().unwrap().hosted_cluster.unwrap());
    // Without the permission for Events, the replicas cannot agree, and the backup is not lost.
    for (codes, lines) in [([201, 409], 1), ([403, 403], 2)] {
        let requests = AtomicUsize::new(0);
        let server = service_fn(move |_: Request<Body>| {
            let code: u16 = codes[requests.fetch_add(1, Ordering::SeqCst)];
            let body = json!({ "metadata": {}, "status": "Failure", "code": code }).to_string();
            ready(Response::builder().status(code).body(Body::from(body.into_bytes())))
        });
        let client = Client::new(server, "default");
        let replicas = async {
            for _ in codes {
                let board = Arc::new(Board::new(reflector::store().0, reflector::store().0));
                let (recorder, writing) =
                    Recorder::new(client.clone(), Arc::clone(&board), Arc::default());
                recorder.record_at(Timestamp::UNIX_EPOCH, &cluster, BACKUP_TAKEN, "revision 7");
                drop(recorder);
                writing.await;
                assert_eq!(board.note(&cluster.id, |notes| notes.actions.len()), 1);
            }
        };
        let log = log_of(replicas).await;
        assert_eq!(log.matches(r#"action="BackupTaken""#).count(), lines, "{log}");
    }
}
