//! Bodies of HTTP that limit the time without progress, and not the time of a whole transfer.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use hyper::body::{Body, Bytes, Frame, Incoming, SizeHint};
use object_store::client::{HttpError, HttpErrorKind, HttpRequestBody};
use tokio::sync::watch;
use tokio::time::{Sleep, sleep, timeout};

/// The number of bytes that count as progress of a request.
const STEP: usize = 16 << 10;
/// The bytes of a request that may still wait in buffers on the way, where we cannot see them move.
const BUFFERED: u64 = 2 << 20;
/// The speed at which these buffers are expected to drain, in bytes per millisecond.
const DRAIN: u64 = 32;

/// The body of a request, which counts the bytes that the connection has taken.
pub(in crate::backup) struct Sending {
    body: HttpRequestBody,
    rest: Bytes,
    sent: watch::Sender<u64>,
}

/// The body of an answer, which fails if it pauses.
pub(in crate::backup) struct Receiving {
    body: Incoming,
    limit: Duration,
    pause: Option<Pin<Box<Sleep>>>,
}

impl Sending {
    pub(in crate::backup) const fn new(body: HttpRequestBody, sent: watch::Sender<u64>) -> Self {
        Self { body, rest: Bytes::new(), sent }
    }
}

/// Ends when a request has made no progress for `patience`, after its buffers should be empty.
pub(in crate::backup) async fn silence(sent: &watch::Sender<u64>, patience: Duration) {
    let mut sent = sent.subscribe();
    loop {
        let draining = Duration::from_millis(BUFFERED.min(*sent.borrow_and_update()) / DRAIN);
        if timeout(patience + draining, sent.changed()).await.is_err() {
            return;
        }
    }
}

impl Body for Sending {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        while self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => self.rest = frame.into_data().unwrap_or_default(),
                end => return Poll::Ready(end),
            }
        }
        let length = self.rest.len().min(STEP);
        self.sent.send_modify(|sent| *sent += length as u64);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.body.size_hint().lower() + self.rest.len() as u64)
    }
}

impl Receiving {
    pub(in crate::backup) const fn new(body: Incoming, limit: Duration) -> Self {
        Self { body, limit, pause: None }
    }
}

impl Body for Receiving {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        let frame = Pin::new(&mut self.body).poll_frame(context);
        if frame.is_ready() {
            self.pause = None;
            return frame.map_err(|error| HttpError::new(HttpErrorKind::Request, error));
        }
        let limit = self.limit;
        ready!(self.pause.get_or_insert_with(|| Box::pin(sleep(limit))).as_mut().poll(context));
        Poll::Ready(Some(Err(HttpError::new(HttpErrorKind::Request, silent(limit)))))
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

pub(in crate::backup) fn silent(time: Duration) -> io::Error {
    io::Error::new(
        io::ErrorKind::TimedOut,
        format!("the connection has transferred no data for {time:?}"),
    )
}
