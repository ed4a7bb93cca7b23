//! Reads the status address of a runtime.

use std::time::Duration;

use hcp::runtime::{ClusterStatus, FleetStatus, Runtime, UnfinishedWork};
use hcp_testkit::eventually;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

pub(super) const PATIENCE: Duration = Duration::from_secs(180);

pub(super) async fn get(port: u16, path: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

/// Waits until the status page has all these texts.
pub(super) async fn shows(port: u16, texts: &[&str]) -> String {
    let mut page = String::new();
    let shown = eventually("page", PATIENCE, async || {
        page = get(port, "/").await;
        texts.iter().all(|text| page.contains(text)).then_some(())
    });
    let shown = shown.await;
    assert!(shown.is_ok(), "wanted {texts:?}\n{page}");
    page
}

/// A runtime that runs until it is stopped or dropped.
pub(super) struct Served {
    pub(super) port: u16,
    stop: CancellationToken,
    task: JoinSet<Result<(), UnfinishedWork>>,
}

impl Served {
    pub(super) async fn start(runtime: Runtime) -> Self {
        let (listener, stop) =
            (TcpListener::bind("127.0.0.1:0").await.unwrap(), CancellationToken::new());
        let port = listener.local_addr().unwrap().port();
        Self { port, task: JoinSet::from_iter([runtime.try_run(listener, stop.clone())]), stop }
    }

    /// Waits for such a status of `clusters/prod`.
    pub(super) async fn until(&self, is_wanted: impl Fn(&ClusterStatus) -> bool) -> FleetStatus {
        let mut answer = String::new();
        let found = eventually("the status", PATIENCE, async || {
            answer = get(self.port, "/clusters/clusters/prod/status.json").await;
            let (_, json) = answer.strip_prefix("HTTP/1.1 200")?.split_once("\r\n\r\n")?;
            Some(serde_json::from_str::<FleetStatus>(json).unwrap())
                .filter(|fleet| is_wanted(&fleet.clusters[0]))
        });
        let found = found.await;
        assert!(found.is_ok(), "{answer}");
        found.unwrap()
    }

    /// Returns the work that the stop has left.
    pub(super) async fn stop(self) -> Option<UnfinishedWork> {
        self.stop.cancel();
        self.task.join_all().await.remove(0).err()
    }
}
