//! A client that reads a hosted cluster while its API servers are being replaced.
//!
//! A replica that starts or stops answers with `Retry-After`. A port-forward stays with its pod, so
//! only a new client can reach another replica.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::{ClusterName, with_time_limit};
use hcp_etcd::kube::Access;
use http::header::RETRY_AFTER;
use http::{Method, Request, Response};
use kube::Client;
use kube::client::Body;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use crate::hosted_api::{is_busy, refusal};
use crate::readers::Error;
use crate::status::Seen;
use crate::{HostedApiError, connect_hosted};

/// The number of further attempts if an API server asks for one.
const RETRIES: usize = 3;

type Connect = Box<dyn Fn() -> BoxFuture<'static, Result<Client, HostedApiError>> + Send + Sync>;

struct Replicas {
    connect: Connect,
    pause: Duration,
    current: Mutex<Option<Client>>,
    /// A port-forward ends with its client, and another read may still receive a body through it.
    replaced: Mutex<Vec<Client>>,
}

/// Returns a client of a hosted cluster. The time limit applies to the connection and to each request.
pub(crate) async fn connect(
    management: &Client,
    cluster: &str,
    access: Access,
    limit: Duration,
) -> Seen<Client> {
    let target = match cluster.parse::<ClusterName>() {
        Ok(name) => (management.clone(), name),
        Err(error) => return Seen::of_error(&error),
    };
    let connect = Box::new(move || {
        let (management, name) = target.clone();
        async move { connect_hosted(&management, &name, access).await }.boxed()
    });
    let replicas = Replicas::new(connect, limit / 10);
    match timeout(limit, replicas.current()).await {
        Ok(Ok(_)) => Seen::Read(with_time_limit(&replicas.into_client(), limit)),
        Ok(Err(error)) => refusal(&error).map_or_else(|| Seen::of_error(&error), Seen::Forbidden),
        Err(_) => {
            Seen::Failed(format!("the API server of {cluster} does not answer within {limit:?}"))
        }
    }
}

impl Replicas {
    fn new(connect: Connect, pause: Duration) -> Self {
        Self { connect, pause, current: Mutex::default(), replaced: Mutex::default() }
    }

    fn into_client(self) -> Client {
        let shared = Arc::new(self);
        let send = move |request| Arc::clone(&shared).send(request).boxed();
        Client::new(tower::service_fn(send), "default")
    }

    async fn current(&self) -> Result<Client, HostedApiError> {
        let mut current = self.current.lock().await;
        let mut retries = 0..RETRIES;
        loop {
            if let Some(client) = &*current {
                return Ok(client.clone());
            }
            match (self.connect)().await {
                Err(error) if is_busy(&error) && retries.next().is_some() => {
                    sleep(self.pause).await;
                }
                other => *current = Some(other?),
            }
        }
    }

    async fn send(self: Arc<Self>, request: Request<Body>) -> Result<Response<Body>, Error> {
        let (head, mut body) = request.into_parts();
        let mut retries = 0..if head.method == Method::GET { RETRIES } else { 0 };
        loop {
            let client = self.current().await?;
            let answer = client.send(Request::from_parts(head.clone(), body)).await?;
            if !answer.headers().contains_key(RETRY_AFTER) || retries.next().is_none() {
                return Ok(answer);
            }
            let old = self.current.lock().await.take();
            self.replaced.lock().await.extend(old);
            sleep(self.pause).await;
            body = Body::empty();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    /// Returns a client whose server is busy. It holds `alive` as a real one holds its port-forward.
    fn busy(alive: Arc<()>) -> Client {
        let server = tower::service_fn(move |_| {
            let _held = Arc::clone(&alive);
            async { Response::builder().status(503).header(RETRY_AFTER, 5).body(Body::empty()) }
        });
        Client::new(server, "default")
    }

    #[tokio::test]
    async fn a_retry_leaves_the_earlier_connections_open_for_other_reads() {
        let alive = Arc::new(());
        let count = Arc::downgrade(&alive);
        let connect = Box::new(move || std::future::ready(Ok(busy(Arc::clone(&alive)))).boxed());
        let client = Replicas::new(connect, Duration::from_millis(1)).into_client();
        client.send(Request::new(Body::empty())).await.unwrap();
        assert_eq!(count.strong_count() - 1, 1 + RETRIES);
    }

    #[tokio::test]
    async fn only_a_busy_server_gets_further_attempts_to_connect() {
        for (code, expected) in [(503, 1 + RETRIES), (429, 1 + RETRIES), (403, 1)] {
            let attempts = Arc::new(AtomicUsize::new(0));
            let count = Arc::clone(&attempts);
            let connect = Box::new(move || {
                count.fetch_add(1, Ordering::Relaxed);
                let server = tower::service_fn(move |_| async move {
                    Response::builder().status(code).body(Body::empty())
                });
                let (management, name) = (Client::new(server, "default"), "a/b".parse().unwrap());
                async move { connect_hosted(&management, &name, Access::PortForward).await }.boxed()
            });
            assert!(Replicas::new(connect, Duration::ZERO).current().await.is_err());
            assert_eq!(attempts.load(Ordering::Relaxed), expected, "{code}");
        }
    }

    #[tokio::test]
    async fn a_read_moves_on_to_another_replica_if_the_server_asks_for_a_retry() {
        for (method, header, stopping, expected) in [
            ("GET", "retry-after", 3, 200),
            ("GET", "retry-after", 4, 503),
            ("GET", "other", 1, 503),
            ("POST", "retry-after", 1, 503),
        ] {
            let opened = AtomicUsize::new(0);
            let connect = Box::new(move || {
                let stops = opened.fetch_add(1, Ordering::Relaxed) < stopping;
                let replica = tower::service_fn(move |_| async move {
                    let head = Response::builder();
                    if stops { head.status(503).header(header, 5) } else { head }
                        .body(Body::empty())
                });
                async move { Ok(Client::new(replica, "default")) }.boxed()
            });
            let replicas = Replicas::new(connect, Duration::ZERO);
            let request = Request::builder().method(method).body(Body::empty()).unwrap();
            let answer = replicas.into_client().send(request).await.unwrap();
            assert_eq!(answer.status().as_u16(), expected, "{method} {header} {stopping}");
        }
    }
}
