//! A connection that remembers how it ended.
//!
//! With TLS 1.3, a server can refuse a client certificate only after the client has finished the handshake. The HTTP/2
//! layer then loses the details of the error. So the stream notes them first.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::health::{ProbeError, ProbeErrorKind};

use super::classify;
use super::route::Stream;

/// The end of the latest connection to a member, or `None` while the connection works.
#[derive(Debug, Default)]
pub(super) struct Hangup(Mutex<Option<Ended>>);

/// The end of a connection.
#[derive(Debug, Clone)]
pub(super) struct Ended {
    /// The reason.
    pub(super) error: ProbeError,
    /// `true` if the server had not sent anything before.
    pub(super) silent: bool,
}

/// A [`Stream`] that notes its end in a [`Hangup`].
pub(super) struct Wire {
    stream: Stream,
    hangup: Arc<Hangup>,
    heard: bool,
}

impl Hangup {
    pub(super) fn last(&self) -> Option<Ended> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn note(&self, ended: Option<Ended>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = ended;
    }
}

impl Wire {
    pub(super) const fn new(stream: Stream, hangup: Arc<Hangup>) -> Self {
        Self { stream, hangup, heard: false }
    }

    fn note(&self, error: ProbeError) {
        self.hangup.note(Some(Ended { error, silent: !self.heard }));
    }

    /// Delays the error of a failed write until everything from the server is read, because the server may have sent
    /// the reason. Reading from a broken connection does not wait.
    fn hold_back<T>(
        &mut self,
        cx: &mut Context<'_>,
        written: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let Poll::Ready(Err(failed)) = written else {
            return written;
        };
        let mut space = [0; 1024];
        loop {
            let mut buffer = ReadBuf::new(&mut space);
            match ready!(self.stream.poll_read(cx, &mut buffer)) {
                Ok(()) if !buffer.filled().is_empty() => self.heard = true,
                Ok(()) => self.note(classify::from_io(&failed)),
                Err(reason) => self.note(classify::from_io(&reason)),
            }
            if buffer.filled().is_empty() {
                return Poll::Ready(Err(failed));
            }
        }
    }
}

impl Stream {
    fn poll_read(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self {
            Self::Plain(tcp) => Pin::new(tcp).poll_read(cx, buf),
            Self::Tls(tls) => Pin::new(tls).poll_read(cx, buf),
        }
    }
}

impl AsyncRead for Wire {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let polled = self.stream.poll_read(cx, buf);
        match &polled {
            Poll::Pending => {}
            Poll::Ready(Ok(())) if buf.filled().len() > before => {
                if !self.heard {
                    self.heard = true;
                    self.hangup.note(None);
                }
            }
            Poll::Ready(Ok(())) => {
                let words = if self.heard {
                    "the server closed the connection"
                } else {
                    "the server closed the connection without an answer; check that this is its client port"
                };
                self.note(ProbeError::new(ProbeErrorKind::ConnectionLost, words));
            }
            Poll::Ready(Err(error)) => self.note(classify::from_io(error)),
        }
        polled
    }
}

impl AsyncWrite for Wire {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = match &mut self.stream {
            Stream::Plain(tcp) => Pin::new(tcp).poll_write(cx, buf),
            Stream::Tls(tls) => Pin::new(tls).poll_write(cx, buf),
        };
        self.hold_back(cx, written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let written = match &mut self.stream {
            Stream::Plain(tcp) => Pin::new(tcp).poll_flush(cx),
            Stream::Tls(tls) => Pin::new(tls).poll_flush(cx),
        };
        self.hold_back(cx, written)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.stream {
            Stream::Plain(tcp) => Pin::new(tcp).poll_shutdown(cx),
            Stream::Tls(tls) => Pin::new(tls).poll_shutdown(cx),
        }
    }
}
