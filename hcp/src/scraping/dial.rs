//! Connections to a port of a pod: to its address, or through the API server.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::FutureExt as _;
use hcp_etcd::kube::Access;
use hcp_metrics::proxy::Dialer;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, Portforwarder};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_util::either::Either;

use crate::causes::causes;

/// The time for the address of a pod after the port-forward has failed. A filter never answers.
const DIRECT_TIMEOUT: Duration = Duration::from_secs(3);

/// A connection through the API server. Dropping it ends the task that kube has started.
struct Tunnel {
    stream: DuplexStream,
    forwarder: Portforwarder,
    port: u16,
}

/// Returns the way to one pod. `Auto` prefers the port-forward, because the address of a pod can
/// be that of a stranger in the network of a laptop.
pub(crate) fn dialer(pods: &Api<Pod>, pod: &str, access: Access) -> Dialer {
    if access == Access::Direct {
        return Dialer::default();
    }
    let pods = pods.clone();
    let pod = pod.to_owned();
    Dialer::new(move |host, port| connect(pods.clone(), pod.clone(), access, host, port))
}

async fn connect(
    pods: Api<Pod>,
    pod: String,
    access: Access,
    host: String,
    port: u16,
) -> io::Result<Either<Tunnel, TcpStream>> {
    let refusal = match pods.portforward(&pod, &[port]).await {
        Ok(mut forwarder) => {
            let stream = forwarder.take_stream(port).ok_or(io::ErrorKind::NotConnected)?;
            return Ok(Either::Left(Tunnel { stream, forwarder, port }));
        }
        Err(error) => format!("by a port-forward: {}", causes(&error)),
    };
    if access == Access::PortForward {
        return Err(io::Error::other(refusal));
    }
    let direct = timeout(DIRECT_TIMEOUT, TcpStream::connect((host, port))).await;
    let direct = direct.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    let both = |error| io::Error::other(format!("{refusal}; at the pod's address: {error}"));
    direct.map(Either::Right).map_err(both)
}

impl AsyncRead for Tunnel {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let room = buf.remaining();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        if room == 0 || buf.remaining() < room {
            return Poll::Ready(Ok(()));
        }
        // Before it closes the stream, the kubelet says why, for example that nothing listens.
        let port = self.port;
        let complaint = self.forwarder.take_error(port).and_then(|error| error.now_or_never()?);
        let Some(text) = complaint else { return Poll::Ready(Ok(())) };
        // The protocol has no code for this, only the text of Go's error.
        let is_refused = text.contains("connection refused");
        let kind = if is_refused { io::ErrorKind::ConnectionRefused } else { io::ErrorKind::Other };
        Poll::Ready(Err(io::Error::new(kind, text)))
    }
}

impl AsyncWrite for Tunnel {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.forwarder.abort();
    }
}
