//! [`SharedKubeEnv`]: one API server for tests that only need names of their own.

use std::error::Error;
use std::sync::{Arc, LazyLock, Weak};

use futures_util::future::BoxFuture;
use kube::Client;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::Mutex;

use super::KubeEnv;

/// The runtime that starts the servers. The runtime of a test ends with the test, and may have a paused clock.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime")
});

type Prepare = fn(&KubeEnv) -> BoxFuture<'_, Result<(), Box<dyn Error + Send + Sync>>>;

/// An API server for a `static`. The server runs as long as any test holds a [`KubeShare`].
///
/// Each test must use its own namespaces or names. A test that lists all namespaces, or changes a
/// definition, needs its own [`KubeEnv`].
#[derive(Debug)]
pub struct SharedKubeEnv {
    running: Mutex<Weak<KubeEnv>>,
    prepare: Prepare,
}

/// One test's access to a [`SharedKubeEnv`].
#[non_exhaustive]
#[expect(missing_debug_implementations, reason = "`Client` has no `Debug`")]
pub struct KubeShare {
    /// The server.
    pub env: Arc<KubeEnv>,
    /// An administrator's client for this test.
    pub client: Client,
}

impl SharedKubeEnv {
    /// Declares a server. `prepare` runs after each start, and installs what all tests need.
    #[must_use]
    pub const fn new(prepare: Prepare) -> Self {
        Self { running: Mutex::const_new(Weak::new()), prepare }
    }

    /// Joins the running server, or starts the server.
    ///
    /// # Errors
    /// The error of the start, or of the preparation.
    pub async fn share(&self) -> Result<KubeShare, Box<dyn Error>> {
        let mut running = self.running.lock().await;
        let env = if let Some(env) = running.upgrade() {
            env
        } else {
            let started = RUNTIME.spawn(start(self.prepare)).await?;
            Arc::new(started.map_err(|error| error as Box<dyn Error>)?)
        };
        *running = Arc::downgrade(&env);
        let client = env.client_for("test", &["system:masters"])?;
        Ok(KubeShare { env, client })
    }
}

async fn start(prepare: Prepare) -> Result<KubeEnv, Box<dyn Error + Send + Sync>> {
    let env = KubeEnv::builder().start().await?;
    prepare(&env).await?;
    Ok(env)
}
