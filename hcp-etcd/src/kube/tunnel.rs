//! [`Tunnel`]: one port of a pod, through the port-forward of the API server.
//!
//! Each WebSocket message begins with the number of its channel. The first message of a channel only names the port.
//! kube's `Portforwarder` speaks the same protocol, but needs a detached task, and copies the data once more.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::{fmt, io};

use futures_util::{SinkExt as _, StreamExt as _};
use hyper::body::Bytes;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::core::Request;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

const DATA_CHANNEL: u8 = 0;
const ERROR_CHANNEL: u8 = 1;

/// A connection to a port of a pod, through the API server. It needs no task of its own.
///
/// It holds one message at most, so a slow reader slows the sender down. Written bytes may wait
/// until the stream is flushed.
pub struct Tunnel {
    socket: WebSocketStream<TokioIo<Upgraded>>,
    unread: Bytes,
}

impl Tunnel {
    /// Returns once the pod's node has answered. If nothing listens on the port, the first read
    /// fails with [`io::ErrorKind::ConnectionRefused`].
    ///
    /// # Errors
    /// The refusal of the API server, or [`kube::Error::Service`] if the node does not answer.
    pub async fn open(pods: &Api<Pod>, pod: &str, port: u16) -> kube::Result<Self> {
        let request = Request::new(pods.resource_url()).portforward(pod, &[port]);
        let request = request.map_err(kube::Error::BuildRequest)?;
        let mut socket = pods.clone().into_client().connect(request).await?.into_stream();
        let [low, high] = port.to_le_bytes();
        let mut expected = vec![[DATA_CHANNEL, low, high], [ERROR_CHANNEL, low, high]];
        while !expected.is_empty() {
            let ended =
                || kube::Error::Service(io::Error::from(io::ErrorKind::UnexpectedEof).into());
            let message = socket.next().await.ok_or_else(ended)?;
            let message = message.map_err(|error| kube::Error::Service(error.into()))?.into_data();
            expected.retain(|greeting| greeting[..] != message[..]);
        }
        Ok(Self { socket, unread: Bytes::new() })
    }
}

impl fmt::Debug for Tunnel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tunnel").finish_non_exhaustive()
    }
}

/// Converts the complaint of the container runtime. The protocol has no code for it, only the text of Go's error.
fn runtime_error(text: &[u8]) -> io::Error {
    let text = String::from_utf8_lossy(text);
    if text.contains("connect: connection refused") {
        return io::Error::new(io::ErrorKind::ConnectionRefused, text);
    }
    io::Error::other(text)
}

impl AsyncRead for Tunnel {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        while self.unread.is_empty() {
            match ready!(self.socket.poll_next_unpin(cx)).transpose().map_err(io::Error::other)? {
                None | Some(Message::Close(_)) => return Poll::Ready(Ok(())),
                Some(Message::Binary(message)) => match &*message {
                    [DATA_CHANNEL, ..] => self.unread = message.slice(1..),
                    [ERROR_CHANNEL, text @ ..] if !text.is_empty() => {
                        return Poll::Ready(Err(runtime_error(text)));
                    }
                    _ => {}
                },
                Some(_) => {}
            }
        }
        let length = self.unread.len().min(buf.remaining());
        buf.put_slice(&self.unread.split_to(length));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Tunnel {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.socket.poll_ready_unpin(cx)).map_err(io::Error::other)?;
        let message = Message::binary([&[DATA_CHANNEL], buf].concat());
        self.socket.start_send_unpin(message).map_err(io::Error::other)?;
        Poll::Ready(Ok(buf.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.socket.poll_flush_unpin(cx).map_err(io::Error::other)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.socket.poll_close_unpin(cx).map_err(io::Error::other)
    }
}
