//! Targets without a network.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use hcp_metrics::proxy::Dialer;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::task::JoinSet;

/// Returns a dialer for targets in memory. Each target answers `reply` and closes the connection.
pub(crate) fn in_memory(reply: impl Into<Arc<[u8]>>) -> Dialer {
    let (reply, targets) = (reply.into(), Arc::new(Mutex::new(JoinSet::new())));
    Dialer::new(move |_, _| {
        let ((near, mut far), reply) = (tokio::io::duplex(1024), Arc::clone(&reply));
        targets.lock().expect("no panic").spawn(async move {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(far.read_u8().await.expect("a request"));
            }
            // The proxy can close the connection before it has read everything.
            let _ = far.write_all(&reply).await;
        });
        std::future::ready(Ok(near))
    })
}

/// A connection to a target that answers `head` and then repeats `piece` for ever. After the request, it always has data to read.
pub(crate) struct Endless {
    head: Vec<u8>,
    piece: Vec<u8>,
    at: usize,
    asked: bool,
    reader: Option<Waker>,
}

impl Endless {
    pub(crate) fn new(head: Vec<u8>, piece: Vec<u8>) -> Self {
        Self { head, piece, at: 0, asked: false, reader: None }
    }

    pub(crate) fn dialer(head: Vec<u8>, piece: Vec<u8>) -> Dialer {
        Dialer::new(move |_, _| std::future::ready(Ok(Self::new(head.clone(), piece.clone()))))
    }
}

impl AsyncRead for Endless {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.asked {
            self.reader = Some(cx.waker().clone());
            return Poll::Pending;
        }
        while into.remaining() > 0 {
            let head = self.head.len();
            let rest = match self.at.checked_sub(head) {
                None => &self.head[self.at..],
                Some(behind) => &self.piece[behind % self.piece.len()..],
            };
            let length = rest.len().min(into.remaining());
            into.put_slice(&rest[..length]);
            self.at += length;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Endless {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.asked = true;
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
        Poll::Ready(Ok(data.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
