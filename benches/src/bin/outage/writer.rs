//! A client that writes through the hosted API, and notes the time of each acknowledgement.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, Patch, PatchParams};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

const PAUSE: Duration = Duration::from_millis(100);
/// The time after which a write counts as failed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);

/// Writes to each API whenever it answers, until the value is dropped.
pub(crate) struct Writer {
    acknowledged: Arc<Mutex<Vec<Instant>>>,
    _tasks: JoinSet<()>,
}

impl Writer {
    /// Returns after the first writes.
    pub(crate) async fn start(servers: impl IntoIterator<Item = kube::Client>) -> Self {
        let acknowledged = Arc::default();
        let tasks = servers.into_iter().map(|server| write(server, Arc::clone(&acknowledged)));
        let tasks = tasks.collect();
        let writer = Self { acknowledged, _tasks: tasks };
        writer.wait_for_more().await;
        writer
    }

    /// Returns the longest time between two writes, after some more of them.
    pub(crate) async fn longest_gap(self) -> Duration {
        self.wait_for_more().await;
        let times = locked(&self.acknowledged);
        times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
    }

    async fn wait_for_more(&self) {
        let wanted = locked(&self.acknowledged).len() + 20;
        while locked(&self.acknowledged).len() < wanted {
            sleep(PAUSE).await;
        }
    }
}

async fn write(server: kube::Client, acknowledged: Arc<Mutex<Vec<Instant>>>) {
    let kind = ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", "ConfigMap"));
    let maps = Api::<DynamicObject>::namespaced_with(server, "default", &kind);
    let options = PatchParams::apply("writer");
    for number in 0_u64.. {
        let data = json!({ "number": number.to_string() });
        let map = json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "writer" }, "data": data });
        let map = Patch::Apply(map);
        if let Ok(Ok(_)) = timeout(WRITE_TIMEOUT, maps.patch("writer", &options, &map)).await {
            locked(&acknowledged).push(Instant::now());
        }
        sleep(PAUSE).await;
    }
}

fn locked(times: &Mutex<Vec<Instant>>) -> MutexGuard<'_, Vec<Instant>> {
    times.lock().unwrap_or_else(PoisonError::into_inner)
}
