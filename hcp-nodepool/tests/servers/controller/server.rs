//! One API server for many tests. Each of them has pools and nodes with names of its own.

use std::error::Error;
use std::sync::{Arc, LazyLock, Weak};

use hcp_core::api::crds;
use hcp_testkit::{KubeEnv, PlayedNodes};
use kube::Client;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::Mutex;

use super::pool::{Result, machines_of};

const POOLS: [&str; 28] = [
    "large", "killed", "bad", "paused", "drained", "kept", "empty", "sized", "vanished", "shared",
    "opened", "lost", "silent", "foreign", "mixed", "pruned", "late", "behind", "moved", "left",
    "own", "timed", "beating", "garbled", "held", "visited", "older", "newer",
];

/// The server runs as long as a test holds it. A static value would never be dropped.
static RUNNING: Mutex<Weak<KubeEnv>> = Mutex::const_new(Weak::new());
/// The runtime of a test ends with it, and may have a paused clock.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime")
});

pub(super) struct Server {
    pub(super) env: Arc<KubeEnv>,
    /// The client of this test. The client of `env` is shared, and its connections close when another test ends.
    pub(super) client: Client,
}

impl Server {
    /// Returns the server that another test uses, or starts one. `None` leaves the test out.
    pub(super) async fn shared() -> Result<Option<Self>> {
        let mut running = RUNNING.lock().await;
        let env = match running.upgrade() {
            Some(env) => env,
            None => match RUNTIME.spawn(start()).await?.map_err(|error| error as Box<dyn Error>)? {
                Some(env) => Arc::new(env),
                None => return Ok(None),
            },
        };
        *running = Arc::downgrade(&env);
        let client = env.client_for("test", &["system:masters"])?;
        Ok(Some(Self { env, client }))
    }
}

async fn start() -> std::result::Result<Option<KubeEnv>, Box<dyn Error + Send + Sync>> {
    let Some(env) = KubeEnv::builder().start_or_skip().await? else { return Ok(None) };
    env.install_crds(&[crds(), PlayedNodes::definitions()?].concat()).await?;
    env.create_namespace("clusters").await?;
    for pool in POOLS {
        env.create_namespace(&machines_of(pool)).await?;
    }
    Ok(Some(env))
}
