//! Opens a connection to one member. Each step has its own error, so that the cause is clear.

use std::fmt;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Instant, timeout_at};
use tonic::transport::Uri;
use tower_service::Service;

use crate::health::{ProbeError, ProbeErrorKind as Kind};
use crate::topology::EtcdUrl;

use super::classify;
use super::route::{Dial, Route, Stream, Witness};
use super::tls::Tls;
use super::wire::{Ended, Hangup, Wire};

/// Connects to one member. tonic calls it whenever it needs a connection.
#[derive(Clone)]
pub(super) struct Connector {
    pub(super) url: EtcdUrl,
    pub(super) tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
    pub(super) route: Option<Arc<dyn Route>>,
    pub(super) witness: Arc<Witness>,
    pub(super) timeout: Duration,
    pub(super) hangup: Arc<Hangup>,
    pub(super) failed: Arc<Mutex<Option<(Instant, ProbeError)>>>,
}

/// Returns new certificates, if there are any.
#[derive(Clone)]
pub(crate) struct Renewal(pub(crate) Arc<RenewFn>);

type RenewFn = dyn Fn() -> BoxFuture<'static, Option<Tls>> + Send + Sync;

impl fmt::Debug for Renewal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Renewal")
    }
}

/// The time for which other calls get the error of a failed connection, without a new attempt.
const FAILURE_STANDS: Duration = Duration::from_millis(20);

impl Connector {
    async fn connect(self) -> Result<Wire, ProbeError> {
        // The calls of one probe wait for the same connection. Without this check, each of them would try to connect
        // again.
        if let Some(error) = self.failed_just_now() {
            return Err(error);
        }
        match self.open(Instant::now() + self.timeout).await {
            Ok(stream) => Ok(Wire::new(stream, Arc::clone(&self.hangup))),
            Err(error) => {
                self.hangup.note(Some(Ended {
                    silent: error.kind == Kind::ConnectionLost,
                    error: error.clone(),
                }));
                let failed = Some((Instant::now(), error.clone()));
                *self.failed.lock().unwrap_or_else(PoisonError::into_inner) = failed;
                Err(error)
            }
        }
    }

    fn failed_just_now(&self) -> Option<ProbeError> {
        let failed = self.failed.lock().unwrap_or_else(PoisonError::into_inner);
        let (at, error) = failed.as_ref()?;
        (at.elapsed() < FAILURE_STANDS).then(|| error.clone())
    }

    async fn open(&self, deadline: Instant) -> Result<Stream, ProbeError> {
        self.witness.note(None);
        let dial = Dial { url: &self.url, deadline, witness: &self.witness, tls: self.tls.clone() };
        let stream = open(&dial, self.route.as_deref()).await?;
        if let Stream::Tls(tls) = &stream
            && tls.get_ref().1.alpn_protocol() != Some(b"h2")
        {
            let message = format!("{} does not speak HTTP/2, which gRPC needs", self.url);
            return Err(ProbeError::new(Kind::BadAnswer, message));
        }
        Ok(stream)
    }
}

/// Opens a connection by this route, or else by DNS and TCP.
pub(super) async fn open(dial: &Dial<'_>, route: Option<&dyn Route>) -> Result<Stream, ProbeError> {
    match route {
        Some(route) => route.open(dial).await,
        None => dial.verify(Box::new(tcp(dial.url, dial.deadline).await?)).await,
    }
}

/// Resolves the host, and connects to the first address that accepts.
pub(super) async fn tcp(url: &EtcdUrl, deadline: Instant) -> Result<TcpStream, ProbeError> {
    let addresses = timeout_at(deadline, lookup_host((url.host(), url.port())))
        .await
        .map_err(|_| late("the resolver", url))?
        .map_err(|error| ProbeError::new(Kind::UnknownHost, format!("{}: {error}", url.host())))?;
    let mut failed = ProbeError::new(Kind::UnknownHost, format!("{} has no address", url.host()));
    for address in addresses {
        match tcp_to(address, deadline).await {
            Err(error) if Instant::now() < deadline => failed = error,
            ended => return ended,
        }
    }
    Err(failed)
}

/// Connects to one address.
pub(crate) async fn tcp_to(
    address: SocketAddr,
    deadline: Instant,
) -> Result<TcpStream, ProbeError> {
    let failed = |error: io::Error| {
        ProbeError::new(classify::from_io(&error).kind, format!("{address}: {error}"))
    };
    let connected = timeout_at(deadline, TcpStream::connect(address)).await;
    let tcp = connected.map_err(|_| late("TCP", &address))?.map_err(failed)?;
    // Without this, each small request would wait for a delayed ACK.
    tcp.set_nodelay(true).map_err(failed)?;
    Ok(tcp)
}

fn late(what: &str, place: &dyn fmt::Display) -> ProbeError {
    ProbeError::new(Kind::Timeout, format!("{what} of {place} did not answer"))
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Wire>;
    type Error = ProbeError;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, ProbeError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ProbeError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let connecting = self.clone().connect();
        Box::pin(async move { connecting.await.map(TokioIo::new) })
    }
}
