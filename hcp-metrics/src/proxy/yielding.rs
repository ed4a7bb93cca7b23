//! Lets other tasks run while a target sends without a pause.

use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};
use tokio::task::yield_now;

use super::dial::Stream;

/// The number of bytes after which a reader yields.
const BYTES: usize = 16 << 10;

struct Yielding<R> {
    reader: R,
    /// The number of bytes that were read since the last yield.
    read: usize,
}

/// Returns a stream that regularly yields to the runtime. hyper skips responses such as `100 Continue` for as long as data arrive, so
/// a target could otherwise block the thread and its timeout.
pub(super) fn yielding(stream: Box<dyn Stream>) -> Box<dyn Stream> {
    let (reader, writer) = tokio::io::split(stream);
    Box::new(tokio::io::join(Yielding { reader, read: 0 }, writer))
}

impl<R: AsyncRead + Unpin> AsyncRead for Yielding<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.read >= BYTES {
            self.read = 0;
            // Unlike a plain wake, this lets the runtime look at its timers and sockets first.
            ready!(pin!(yield_now()).poll(cx));
        }
        let before = into.remaining();
        let progress = Pin::new(&mut self.reader).poll_read(cx, into);
        self.read += before - into.remaining();
        progress
    }
}
