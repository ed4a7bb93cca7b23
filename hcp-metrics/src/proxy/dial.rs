//! Opens connections to targets.

use std::fmt;
use std::future::Future;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::pause::pausing;

type Opening = Pin<Box<dyn Future<Output = io::Result<Box<dyn Stream>>> + Send>>;

/// A function that opens connections to targets. The default uses TCP.
///
/// Use another function for a tunnel into another network, a Unix socket, or a stream in memory. The proxy adds TLS and HTTP. The timeout of the target
/// includes the time for opening the connection.
#[derive(Clone)]
pub struct Dialer(Option<Arc<dyn Fn(String, u16) -> Opening + Send + Sync>>);

/// A connection in both directions.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

impl Dialer {
    /// Creates a dialer that calls `open` for each scrape, with the host and the port in the URL of the target. IPv6 addresses have no brackets.
    ///
    /// Errors of `open` become [`ScrapeError::Connect`](super::ScrapeError::Connect).
    #[must_use]
    pub fn new<O, F, S>(open: O) -> Self
    where
        O: Fn(String, u16) -> F + Send + Sync + 'static,
        F: Future<Output = io::Result<S>> + Send + 'static,
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        Self(Some(Arc::new(move |host, port| {
            let opening = open(host, port);
            Box::pin(async move { opening.await.map(|stream| Box::new(stream) as _) })
        })))
    }

    /// Returns `true` if a connection to this host stays on our machine. A custom function may lead anywhere.
    pub(super) fn is_local(&self, host: &str) -> bool {
        self.0.is_none()
            && (host == "localhost"
                || host.parse().is_ok_and(|address: IpAddr| address.is_loopback()))
    }

    pub(super) async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        if let Some(open) = &self.0 {
            return open(host.to_owned(), port).await;
        }
        let stream = TcpStream::connect((host, port)).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(pausing(stream)))
    }
}

impl Default for Dialer {
    /// Uses TCP and the resolver of the system.
    fn default() -> Self {
        Self(None)
    }
}

impl fmt::Debug for Dialer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dialer").finish_non_exhaustive()
    }
}
