use std::sync::atomic::{AtomicUsize, Ordering};

use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::Fleet;
use http::{Request, Response};
use kube::client::Body;
use kube::runtime::reflector::store;
use serde_json::json;
use tower::{BoxError, service_fn};

use super::*;
use crate::runtime::Severity;

#[tokio::test(start_paused = true)]
async fn a_silent_watch_is_stale_until_it_has_listed_again_and_a_quiet_one_is_not() {
    let fleet =
        Fleet::from_yaml(include_str!("../../../../../examples/data/preflight.yaml")).unwrap();
    let mut prod = json!(fleet.clusters().next().unwrap().hosted_cluster.unwrap());
    let version = Arc::new(AtomicUsize::new(1));
    let listed = Arc::clone(&version);
    let server = service_fn(move |request: Request<Body>| {
        prod["metadata"]["resourceVersion"] = listed.load(Ordering::SeqCst).to_string().into();
        let list = json!({ "metadata": { "resourceVersion": "9" }, "items": [prod] });
        async move {
            if request.uri().to_string().contains("watch=true") {
                std::future::pending::<()>().await;
            }
            Ok::<_, BoxError>(Response::new(Body::from(list.to_string().into_bytes())))
        }
    });
    let ((clusters, writer), (pools, mut pool_writer)) = (store(), store());
    pool_writer.apply_watcher_event(&Event::InitDone);
    let board = Arc::new(Board::new(clusters.clone(), pools));
    let mut events =
        watch(Client::new(server, "default"), writer, Arc::clone(&board), Scope::ClusterWatch);
    let mut severities = async || {
        let mut seen = Vec::new();
        for _ in 0..200 {
            timeout(Duration::from_secs(1), events.by_ref().count()).await.unwrap_err();
            seen.push(
                board
                    .observe()
                    .judge("2026-03-01T12:00:00Z".parse::<Timestamp>().unwrap())
                    .clusters[0]
                    .severity,
            );
        }
        seen.dedup();
        seen
    };
    assert_eq!(severities().await, [Severity::Ok]);
    version.store(2, Ordering::SeqCst);
    assert_eq!(severities().await, [Severity::Ok, Severity::Unknown, Severity::Ok]);
    assert_eq!(clusters.state()[0].resource_version().unwrap(), "2");
}
