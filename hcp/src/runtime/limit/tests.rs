//! Runs a whole runtime against a played API server, with paused time.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use hcp_core::upgrade::Fleet;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tower::BoxError;

use super::*;
use crate::runtime::test_log::log_of;
use crate::runtime::{Config, Runtime};

const SECOND: Duration = Duration::from_secs(1);

/// The time and the path of each request.
type Requests = Arc<Mutex<Vec<(Instant, String)>>>;

/// Returns a server with this number of clusters, whose control planes are missing.
fn server(count: usize) -> (Client, Requests) {
    let fleet = Fleet::from_yaml(include_str!("../../../../examples/data/preflight.yaml")).unwrap();
    let sample = json!(fleet.clusters().next().unwrap().hosted_cluster.unwrap());
    let copy = |number| {
        let name = format!("prod-{number:03}");
        let mut cluster = sample.clone();
        cluster["metadata"] = json!({
            "namespace": "clusters", "name": name, "uid": name, "resourceVersion": "1",
            "labels": { "name": name },
        });
        cluster
    };
    let clusters: Arc<[Value]> = (0..count).map(copy).collect();
    let requests = Requests::default();
    let seen = Arc::clone(&requests);
    let service = service_fn(move |request: Request<Body>| {
        seen.lock().unwrap().push((Instant::now(), request.uri().path().to_owned()));
        answer(request.uri().to_string(), Arc::clone(&clusters))
    });
    (Client::new(service, "default"), requests)
}

async fn answer(url: String, clusters: Arc<[Value]>) -> Result<Response<Body>, BoxError> {
    if url.contains("watch=true") {
        std::future::pending::<()>().await;
    }
    let has_clusters = url.contains("/hostedclusters") && url.contains("limit=100");
    let items = if has_clusters { &clusters[..] } else { &[] };
    let (code, body) = if url.contains("/namespaces/") {
        (404, json!({ "status": "Failure", "code": 404, "message": "not found" }))
    } else {
        (200, json!({ "metadata": { "resourceVersion": "1" }, "items": items }))
    };
    Ok(Response::builder().status(code).body(Body::from(body.to_string().into_bytes()))?)
}

/// Runs a runtime for this time. Returns its log.
async fn run(client: Client, config: &str, time: Duration) -> String {
    let runtime = Runtime::from_config(client, &Config::from_yaml(config).unwrap()).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stop = CancellationToken::new();
    let stopping = async {
        sleep(time).await;
        stop.cancel();
    };
    log_of(async {
        tokio::join!(runtime.run(listener, stop.clone()), stopping);
    })
    .await
}

/// Returns the highest number of requests in any second.
fn peak(requests: &Requests) -> usize {
    let requests = requests.lock().unwrap();
    let within_a_second = |(index, (start, _)): (usize, &(Instant, String))| {
        requests[index..].partition_point(|(time, _)| *time < *start + SECOND)
    };
    requests.iter().enumerate().map(within_a_second).max().unwrap()
}

async fn get(client: &Client, path: &str) -> Duration {
    let began = Instant::now();
    client.send(Request::get(path).body(Body::empty()).unwrap()).await.unwrap();
    began.elapsed()
}

#[tokio::test(start_paused = true)]
async fn many_failing_clusters_keep_the_limit_and_share_one_log_line() {
    for limit in [100, 20] {
        let (client, requests) = server(300);
        let store = tempfile::tempdir().unwrap();
        let only = |name: &str| json!({ "matchLabels": { "name": name } });
        let mut config = json!({
            "inside": { "check": false }, "directory": "unused", "store": { "url": store.path() },
            "repairs": [{ "selector": only("prod-299") }],
            "backups": [{ "selector": only("prod-298"), "continuous": "1h" }],
        });
        if limit != 100 {
            config["requests_per_second"] = limit.into();
        }
        let began = Instant::now();
        let log = run(client, &config.to_string(), SECOND * 50).await;

        // The two watches and the heartbeat begin at once.
        assert!((limit - 5..=limit + 5).contains(&peak(&requests)), "{}", peak(&requests));
        let mut first_requests = BTreeMap::new();
        for (time, path) in requests.lock().unwrap().iter() {
            if path.ends_with("/statefulsets/etcd") {
                first_requests.entry(path.clone()).or_insert(*time - began);
            }
        }
        assert_eq!(first_requests.len(), 300);
        // The clusters with repairs and with a recording do not wait for the others.
        for (path, wait) in first_requests.iter().rev().take(2) {
            assert!(*wait < SECOND, "{path}: {wait:?}");
        }

        let lines: Vec<_> = log.lines().filter(|line| !line.contains(r#"task="backup"#)).collect();
        assert_eq!(lines.len(), 5, "{log}");
        assert!(lines[..3].iter().all(|line| line.contains("a failed task is restarted")), "{log}");
        assert!(lines[3].contains("in 300 clusters") && lines[3].contains("not found"), "{log}");
        assert!(lines[4].ends_with("may not be recorded: clusters/prod-298"), "{log}");
    }
}

#[tokio::test(start_paused = true)]
async fn repairs_and_leases_pass_a_long_queue_and_no_request_waits_long() {
    let (server, requests) = server(0);
    let limit = RequestLimit::new(100, &mut Registry::default());
    let normal = limit.client(&server, Priority::Normal);
    let probe = async || {
        limit.turn(Job::Probe).await;
        // This is more than the estimate for the job.
        for _ in 0..8 {
            let waits = join_all((0..3).map(|_| get(&normal, "/api/v1/pods"))).await;
            assert!(waits.iter().all(|wait| *wait < LONGEST_WAIT), "{waits:?}");
        }
    };
    let repair = async {
        sleep(SECOND * 5).await;
        assert!(timeout(SECOND, limit.turn(Job::Repair)).await.is_ok());
        let urgent = limit.client(&server, Priority::Urgent);
        assert_eq!(get(&urgent, "/api/v1/pods").await, Duration::ZERO);
        let pools = limit.client(&server, Priority::NodePool);
        assert_eq!(get(&pools, "/apis/coordination.k8s.io/v1/leases").await, Duration::ZERO);
    };
    tokio::join!(join_all((0..100).map(|_| probe())), repair);
    assert!(peak(&requests) <= 102, "{}", peak(&requests));

    // Work without a turn exceeds the limit rather than its time limits.
    let waits = join_all((0..500).map(|_| get(&normal, "/api/v1/pods"))).await;
    assert!(waits.iter().all(|wait| *wait <= LONGEST_WAIT + limit.interval), "{waits:?}");
}

#[tokio::test(start_paused = true)]
async fn many_repairs_are_probed_often_enough_to_keep_their_waiting_times() {
    let limit = RequestLimit::new(100, &mut Registry::default());
    let began = Instant::now();
    join_all((0..1000).map(|_| limit.turn(Job::Repair))).await;
    let max_gap = hcp_etcd::diagnosis::DiagnosisPolicy::default().max_gap;
    assert!((max_gap / 4..max_gap * 2 / 3).contains(&began.elapsed()), "{:?}", began.elapsed());
}
