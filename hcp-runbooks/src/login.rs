//! [`Login`]: a client from a person's kubeconfig, for runs that last longer than a token.

use std::path::PathBuf;
use std::sync::Arc;

use hcp_core::with_readable_times;
use http::{Request, Response, StatusCode, Uri};
use kube::client::Body;
use kube::config::{InferConfigError, Kubeconfig, KubeconfigError};
use kube::{Client, Config};
use tokio::sync::Mutex;
use tower::service_fn;

use crate::kubeconfig::client_of;
use crate::proxy::config_with_proxy;

/// A kubeconfig and a context in it. The default chooses them as `kubectl` does.
///
/// ```no_run
/// # use hcp_runbooks as hcp;
/// # async fn example() -> Result<(), hcp::LoginError> {
/// let (client, server) = hcp::Login::default().connect().await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Login {
    /// The file. `None` takes `KUBECONFIG` or `~/.kube/config`, or else the service account of the pod.
    pub kubeconfig: Option<PathBuf>,
    /// The context. `None` takes the current one.
    pub context: Option<String>,
    /// The user or service account to act as, like `kubectl --as`.
    pub as_user: Option<String>,
    /// The groups of that user, like `kubectl --as-group`. They count only with `as_user`.
    pub as_groups: Vec<String>,
}

/// A [`Login`] that gives no client.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LoginError {
    /// The kubeconfig is missing or wrong, or lacks the context.
    #[error("cannot use the kubeconfig; check its path and the context")]
    Kubeconfig(#[from] KubeconfigError),
    /// There is no kubeconfig, and this is no pod.
    #[error("cannot use the kubeconfig; check its path and the context")]
    Missing(#[source] Box<InferConfigError>),
    /// The certificates, the plugin or the proxy of the kubeconfig cannot be used.
    #[error("cannot make a client from the kubeconfig; check its user and its cluster")]
    Client(#[source] Box<kube::Error>),
}

/// The client that is in use, and the way to its successor.
struct Session {
    login: Login,
    server: Uri,
    client: Mutex<Client>,
}

impl Login {
    /// Returns a client, and the URL of its server. Does not send a request yet.
    ///
    /// If the server answers 401, the client reads the kubeconfig again, and repeats the request once. So a run
    /// goes on if somebody has logged in again. It never follows the kubeconfig to another context or server.
    /// The client also follows `NO_PROXY`, and does what [`with_readable_times`] does.
    /// With the feature `rustls-tls`, the CA may be the server's own certificate, as for `kubectl`.
    ///
    /// # Errors
    /// [`LoginError`] if the kubeconfig cannot be used.
    pub async fn connect(&self) -> Result<(Client, Uri), LoginError> {
        let (config, context) = Box::pin(self.config()).await?;
        let (server, namespace) = (config.cluster_url.clone(), config.default_namespace.clone());
        let client = client_of(config).map_err(|error| LoginError::Client(error.into()))?;
        let login = Self { context, ..self.clone() };
        let session = Arc::new(Session { login, server: server.clone(), client: client.into() });
        let service = service_fn(move |request| Arc::clone(&session).send(request));
        Ok((with_readable_times(&Client::new(service, namespace)), server))
    }

    /// Returns the context that [`connect`](Self::connect) would use now, or `None` for the service
    /// account of a pod.
    ///
    /// # Errors
    /// [`LoginError`] if the kubeconfig cannot be used.
    pub async fn resolved_context(&self) -> Result<Option<String>, LoginError> {
        Ok(Box::pin(self.own_config()).await?.1)
    }

    /// Returns the configuration, and the name of its context.
    async fn config(&self) -> Result<(Config, Option<String>), LoginError> {
        let (mut config, context) = self.own_config().await?;
        if self.as_user.is_some() {
            config.auth_info.impersonate.clone_from(&self.as_user);
            config.auth_info.impersonate_groups = Some(self.as_groups.clone());
        }
        Ok((config, context))
    }

    async fn own_config(&self) -> Result<(Config, Option<String>), LoginError> {
        let is_chosen = self.kubeconfig.is_some()
            || self.context.is_some()
            || std::env::var_os("KUBECONFIG").is_some_and(|it| !it.is_empty());
        let of_file = async {
            let file =
                self.kubeconfig.as_ref().map_or_else(Kubeconfig::read, Kubeconfig::read_from)?;
            let context = self.context.clone().or_else(|| file.current_context.clone());
            Ok((config_with_proxy(file, context.as_deref(), |url| url).await?, context))
        };
        match of_file.await {
            // A broken choice must not fall back to the cluster in which this program runs.
            Err(_) if !is_chosen => Ok((
                Config::infer().await.map_err(|error| LoginError::Missing(error.into()))?,
                None,
            )),
            found => found,
        }
    }
}

impl Session {
    async fn send(self: Arc<Self>, request: Request<Body>) -> kube::Result<Response<Body>> {
        let (head, body) = request.into_parts();
        let again = body.try_clone().map(|body| Request::from_parts(head.clone(), body));
        let client = self.client.lock().await.clone();
        let answer = client.send(Request::from_parts(head, body)).await?;
        if answer.status() == StatusCode::UNAUTHORIZED
            && let Some(again) = again
            && let Some(client) = Box::pin(self.renew()).await
        {
            return client.send(again).await;
        }
        Ok(answer)
    }

    async fn renew(&self) -> Option<Client> {
        let mut current = self.client.lock().await;
        let (config, _) = self.login.config().await.ok()?;
        if config.cluster_url != self.server {
            return None;
        }
        *current = client_of(config).ok()?;
        Some(current.clone())
    }
}
