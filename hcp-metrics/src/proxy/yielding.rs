//! Lets other tasks run while a target sends without a pause.

use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, ReadBuf};
use tokio::task::yield_now;
use tokio::time::Instant;

use super::dial::Stream;

/// The number of bytes after which a reader yields.
const BYTES: usize = 16 << 10;

/// The time that an ordinary piece of a response takes at most.
const ORDINARY: Duration = Duration::from_micros(250);
/// The time of a short turn of another task.
const SHORT: Duration = Duration::from_micros(10);

/// Does a piece of work. If that takes long, offers other tasks the same time afterwards.
///
/// Tokio gives all tasks the same number of turns. So a target whose pieces are expensive would take nearly all the time of a thread.
pub(super) async fn fairly<T>(work: impl FnOnce() -> T) -> T {
    let began = Instant::now();
    let result = work();
    let took = began.elapsed();
    let mut debt = took.saturating_sub(ORDINARY);
    while !debt.is_zero() && began.elapsed() < took * 2 {
        yield_now().await;
        debt = debt.saturating_sub(SHORT);
    }
    result
}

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

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn expensive_work_gives_others_more_turns() {
        for (takes, expected) in [(ORDINARY, 0), (ORDINARY + SHORT * 100, 100)] {
            let mut work = pin!(fairly(|| tokio::time::advance(takes).now_or_never()));
            let turns = std::iter::from_fn(|| work.as_mut().now_or_never().is_none().then_some(()));
            assert_eq!(turns.count(), expected);
        }
    }
}
