//! Faults between a client and a real Kubernetes API server.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body_util::BodyExt as _;
use jiff::{SignedDuration, Timestamp};
use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};
use tokio::sync::Notify;
use tokio::time::sleep;
use tower::{BoxError, service_fn};

/// A request of a client with faults, as its script sees it.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct KubeCall {
    /// The number of this request, counted from 1.
    pub number: usize,
    /// The number of this request among those that may change something; `None` for a `GET` or a dry run.
    pub write: Option<usize>,
    /// The HTTP method.
    pub method: Method,
    /// The path, such as `/api/v1/namespaces/clusters/configmaps/a`.
    pub path: String,
    /// The query, such as `watch=true`; empty if there is none.
    pub query: String,
    /// The headers.
    pub headers: HeaderMap,
}

/// A failure of one request, before or after it takes effect.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KubeFault {
    /// The API server never receives the request, unless the harm is only a delay.
    Before(Harm),
    /// The request takes effect, and then its answer is harmed.
    After(Harm),
}

/// The failure as the client notices it.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Harm {
    /// The connection is lost.
    Lost,
    /// The request or its answer arrives later.
    Delay(Duration),
    /// The answer is an error with this HTTP status, such as 409, 429 or 500.
    Status(u16),
    /// No answer ever comes.
    Hang,
    /// S3 refuses the request with this status and error code.
    S3(u16, &'static str),
}

/// Counts the faults of one client.
#[derive(Debug, Clone, Default)]
pub struct KubeFaults {
    struck: Arc<AtomicUsize>,
    hangs: Arc<Notify>,
}

/// The script of one client, with the numbers of its requests.
pub(crate) struct Script<F> {
    decide: F,
    calls: usize,
    writes: usize,
}

/// Returns a client like `client`, with faults in front of the server. `script` decides about each request.
///
/// ```no_run
/// # async fn example(env: &hcp_testkit::KubeEnv) {
/// use hcp_testkit::{Harm, KubeFault, faulty_client};
///
/// // The connection is lost after the second write took effect.
/// let (client, faults) = faulty_client(&env.client(), |call| {
///     (call.write == Some(2)).then_some(KubeFault::After(Harm::Lost))
/// });
/// // … act through `client` …
/// assert_eq!(faults.struck(), 1);
/// # }
/// ```
pub fn faulty_client(
    client: &Client,
    script: impl FnMut(&KubeCall) -> Option<KubeFault> + Send + 'static,
) -> (Client, KubeFaults) {
    let faults = KubeFaults::default();
    let script = Mutex::new(Script::new(script));
    let (server, counted) = (client.clone(), faults.clone());
    let service = service_fn(move |request: Request<Body>| {
        let fault = script.lock().unwrap_or_else(PoisonError::into_inner).next(&request);
        if fault.is_some() {
            counted.struck.fetch_add(1, Ordering::SeqCst);
        }
        let (server, hangs) = (server.clone(), Arc::clone(&counted.hangs));
        async move {
            let answer = async { server.send(request).await.map_err(BoxError::from) };
            strike(fault, &hangs, refusal, answer).await
        }
    });
    (Client::new(service, client.default_namespace()), faults)
}

/// Runs `run` until its n-th write took effect, counted from 1, and drops it there, as if the process were killed.
/// Returns `None` if it was killed, and its result if it needed fewer writes.
///
/// Reads leave no trace on the server. So a sweep over all writes covers every moment at which a process can die:
///
/// ```no_run
/// # async fn create(_: kube::Client) {}
/// # async fn example(env: &hcp_testkit::KubeEnv) {
/// for write in 1.. {
///     // … set up fresh objects …
///     let ended = hcp_testkit::killed_after_write(&env.client(), write, create).await;
///     create(env.client()).await;
///     // … compare with a run that nobody killed …
///     if ended.is_some() {
///         break;
///     }
/// }
/// # }
/// ```
pub async fn killed_after_write<T>(
    client: &Client,
    write: usize,
    run: impl AsyncFnOnce(Client) -> T,
) -> Option<T> {
    let (client, faults) = faulty_client(client, move |call| {
        (call.write == Some(write)).then_some(KubeFault::After(Harm::Hang))
    });
    tokio::select! {
        ended = run(client) => Some(ended),
        () = faults.hangs.notified() => None,
    }
}

/// Returns a client like `client`, for tests that pause Tokio's clock: the clock stands still during each request.
///
/// Otherwise, a paused clock jumps to the next timeout whenever the test only waits for the server.
#[must_use]
pub fn frozen_clock_client(client: &Client) -> Client {
    let server = client.clone();
    let service = service_fn(move |request: Request<Body>| {
        let server = server.clone();
        async move {
            // The clock does not jump while a blocking task runs.
            let (end, wait) = std::sync::mpsc::channel::<()>();
            tokio::task::spawn_blocking(move || wait.recv());
            let is_watch = request.uri().query().is_some_and(|query| query.contains("watch="));
            let (head, mut body) = server.send(request).await?.into_parts();
            if !is_watch {
                body = body.collect().await?.to_bytes().to_vec().into();
            }
            drop(end);
            Ok::<_, BoxError>(Response::from_parts(head, body))
        }
    });
    Client::new(service, client.default_namespace())
}

/// Returns a client like `client`, for which the clock of the server is ahead by this time, as the leases show it.
#[must_use]
pub fn fast_clock_client(client: &Client, ahead: SignedDuration) -> Client {
    jumping_clock_client(client, move || ahead)
}

/// Returns a client like that of [`fast_clock_client`], for which the clock of the server jumps: `ahead` is called for each request that
/// concerns a lease.
#[must_use]
pub fn jumping_clock_client(
    client: &Client,
    ahead: impl Fn() -> SignedDuration + Send + 'static,
) -> Client {
    let server = client.clone();
    let service = service_fn(move |request: Request<Body>| {
        let is_lease = request.uri().path().contains("/leases");
        let (server, ahead) = (server.clone(), is_lease.then(&ahead));
        async move {
            let (head, mut body) = server.send(request).await?.into_parts();
            if let Some(ahead) = ahead {
                let mut lease: Value = serde_json::from_slice(&body.collect().await?.to_bytes())?;
                let writes = lease["metadata"]["managedFields"].as_array_mut();
                for write in writes.into_iter().flatten() {
                    let time: Timestamp = serde_json::from_value(write["time"].take())?;
                    write["time"] = (time + ahead).to_string().into();
                }
                body = lease.to_string().into_bytes().into();
            }
            Ok::<_, BoxError>(Response::from_parts(head, body))
        }
    });
    Client::new(service, client.default_namespace())
}

/// A script that harms about one request in five. The same seed harms the same requests in the same way.
pub fn random_faults(seed: u64) -> impl FnMut(&KubeCall) -> Option<KubeFault> + Send + 'static {
    const FAULTS: [KubeFault; 7] = [
        KubeFault::Before(Harm::Lost),
        KubeFault::After(Harm::Lost),
        KubeFault::Before(Harm::Status(409)),
        KubeFault::Before(Harm::Status(500)),
        KubeFault::After(Harm::Status(504)),
        KubeFault::Before(Harm::Delay(Duration::from_millis(20))),
        KubeFault::After(Harm::Delay(Duration::from_millis(20))),
    ];
    move |call| {
        let mut hasher = DefaultHasher::new();
        (seed, call.number).hash(&mut hasher);
        let drawn = usize::try_from(hasher.finish() % (5 * FAULTS.len() as u64)).ok()?;
        // A read never causes a conflict.
        let fault = FAULTS.get(drawn).copied()?;
        (call.write.is_some() || fault != KubeFault::Before(Harm::Status(409))).then_some(fault)
    }
}

impl KubeFaults {
    /// Returns how many requests were harmed so far.
    #[must_use]
    pub fn struck(&self) -> usize {
        self.struck.load(Ordering::SeqCst)
    }
}

impl<F: FnMut(&KubeCall) -> Option<KubeFault>> Script<F> {
    pub(crate) const fn new(decide: F) -> Self {
        Self { decide, calls: 0, writes: 0 }
    }

    pub(crate) fn next<B>(&mut self, request: &Request<B>) -> Option<KubeFault> {
        self.calls += 1;
        let is_dry = request.uri().query().is_some_and(|query| query.contains("dryRun="));
        let is_question = request.uri().path().ends_with("/selfsubjectaccessreviews");
        let is_write = request.method() != Method::GET && !is_dry && !is_question;
        self.writes += usize::from(is_write);
        (self.decide)(&KubeCall {
            number: self.calls,
            write: is_write.then_some(self.writes),
            method: request.method().clone(),
            path: request.uri().path().to_owned(),
            query: request.uri().query().unwrap_or_default().to_owned(),
            headers: request.headers().clone(),
        })
    }
}

/// Waits for the answer of a server, and harms the request before or after that. `refusal` makes the answer with a status code.
pub(crate) async fn strike<B: From<Vec<u8>>>(
    fault: Option<KubeFault>,
    hangs: &Notify,
    refusal: fn(u16) -> Result<Response<B>, BoxError>,
    answer: impl Future<Output = Result<Response<B>, BoxError>>,
) -> Result<Response<B>, BoxError> {
    if let Some(KubeFault::Before(harm)) = fault
        && let Some(harmed) = harm.strike(hangs, refusal).await
    {
        return harmed;
    }
    let answer = answer.await?;
    if let Some(KubeFault::After(harm)) = fault
        && let Some(harmed) = harm.strike(hangs, refusal).await
    {
        return harmed;
    }
    Ok(answer)
}

impl Harm {
    /// Returns what the client gets instead of an answer, or `None` after a delay. An error breaks the connection.
    async fn strike<B: From<Vec<u8>>>(
        self,
        hangs: &Notify,
        refusal: fn(u16) -> Result<Response<B>, BoxError>,
    ) -> Option<Result<Response<B>, BoxError>> {
        match self {
            Self::Lost => Some(Err(io::Error::from(io::ErrorKind::ConnectionReset).into())),
            Self::Status(code) => Some(refusal(code)),
            Self::S3(status, code) => {
                let xml = format!(
                    "<Error><Code>{code}</Code><Message>refused by the test</Message></Error>"
                );
                Some(refusal(status).map(|answer| answer.map(|_| xml.into_bytes().into())))
            }
            Self::Delay(delay) => {
                sleep(delay).await;
                None
            }
            Self::Hang => {
                hangs.notify_one();
                std::future::pending().await
            }
        }
    }
}

/// Returns an error as a kube-apiserver writes it.
fn refusal(code: u16) -> Result<Response<Body>, BoxError> {
    let reason = match code {
        403 => "Forbidden",
        404 => "NotFound",
        409 => "Conflict",
        410 => "Expired",
        422 => "Invalid",
        429 => "TooManyRequests",
        500 => "InternalError",
        503 => "ServiceUnavailable",
        504 => "Timeout",
        _ => "",
    };
    let status = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "status": "Failure",
        "message": "a fault of the test",
        "reason": reason,
        "code": code,
        // The real server asks clients to wait for a second when it has too many requests.
        "details": { "retryAfterSeconds": u32::from(code == 429) },
    });
    let answer = Response::builder().status(StatusCode::from_u16(code)?);
    Ok(answer
        .header("Content-Type", "application/json")
        .body(status.to_string().into_bytes().into())?)
}
