//! Pauses after a short read, so that a slow target does not wake the proxy for each write.
//!
//! Go's servers write 4 KiB whenever they have rendered that much. A reader that keeps up is woken
//! thousands of times in a large scrape, which costs several times as much as filtering it.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, BufReader, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep, sleep};

const PAUSE: Duration = Duration::from_millis(1);
/// A read of fewer bytes shows that the target is slower than the proxy.
const SHORT_READ: usize = 32 << 10;
/// No pause comes within this number of bytes, so handshakes and small responses never wait.
const FREE_BYTES: usize = 64 << 10;

/// Decides when to pause within one response.
#[derive(Debug)]
struct PausePolicy {
    /// The bytes that must still arrive before the next pause.
    free: usize,
    /// The value of `free` after the next pause that gathers too little.
    backoff: usize,
    /// The bytes since the last pause, until a short read has drained the socket.
    gathered: Option<usize>,
}

/// A socket that is not read for a moment after a short read.
struct PausingSocket {
    state: SocketState,
    policy: PausePolicy,
}

enum SocketState {
    Watched(TcpStream),
    /// The runtime does not watch the socket, because each segment would still wake its thread.
    Paused(std::net::TcpStream, Pin<Box<Sleep>>),
    /// The runtime has refused to take or to release the socket.
    Lost,
}

/// Adds the pauses to a connection. TLS belongs on top of the result.
pub(super) fn pausing(stream: TcpStream) -> impl AsyncRead + AsyncWrite + Send + Unpin {
    let socket = PausingSocket { state: SocketState::Watched(stream), policy: PausePolicy::new() };
    // rustls reads 4 KiB at a time. Without a buffer, each of its reads would count as short.
    BufReader::with_capacity(2 * SHORT_READ, socket)
}

impl PausePolicy {
    const fn new() -> Self {
        Self { free: FREE_BYTES, backoff: FREE_BYTES, gathered: None }
    }

    /// Records a read. Returns `true` if a pause must follow.
    fn pauses_after(&mut self, bytes: usize) -> bool {
        let is_free = bytes <= self.free;
        self.free = self.free.saturating_sub(bytes);
        if let Some(gathered) = &mut self.gathered {
            *gathered = gathered.saturating_add(bytes);
        }
        if is_free || bytes >= SHORT_READ {
            return false;
        }
        match self.gathered.take() {
            // The target is very slow, or it waits for the proxy, as with small socket buffers.
            // Then pauses save nothing, and would add up.
            Some(..SHORT_READ) => {
                self.free = self.backoff;
                self.backoff = self.backoff.saturating_mul(2);
                return false;
            }
            Some(_) => self.backoff = FREE_BYTES,
            None => {}
        }
        self.gathered = Some(0);
        true
    }
}

impl PausingSocket {
    /// Ends a pause, and returns the socket.
    fn watched(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        self.state = match std::mem::replace(&mut self.state, SocketState::Lost) {
            SocketState::Paused(stream, _) => SocketState::Watched(TcpStream::from_std(stream)?),
            other => other,
        };
        match &mut self.state {
            SocketState::Watched(stream) => Ok(Pin::new(stream)),
            _ => Err(io::ErrorKind::NotConnected.into()),
        }
    }

    fn pause(&mut self) -> io::Result<()> {
        self.state = match std::mem::replace(&mut self.state, SocketState::Lost) {
            SocketState::Watched(stream) => {
                SocketState::Paused(stream.into_std()?, Box::pin(sleep(PAUSE)))
            }
            other => other,
        };
        Ok(())
    }
}

impl AsyncRead for PausingSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // A kept connection can outlive the runtime of its timer, and polling would then panic.
        if let SocketState::Paused(_, timer) = &mut self.state
            && Instant::now() < timer.deadline()
        {
            ready!(timer.as_mut().poll(cx));
        }
        let before = into.filled().len();
        ready!(self.watched()?.poll_read(cx, into))?;
        if self.policy.pauses_after(into.filled().len() - before) {
            self.pause()?;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for PausingSocket {
    /// A write begins the next request, so it ends a pause and resets the policy.
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.policy = PausePolicy::new();
        self.watched()?.poll_write(cx, bytes)
    }

    /// TCP has nothing to flush. hyper flushes in each poll, which must not end a pause.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.watched()?.poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio::runtime::Builder;

    use super::*;

    /// The size of a write of Go's servers.
    const WRITE: usize = 4 << 10;

    /// Counts the pauses in a response. A read returns `usual` bytes, or `gathered` after a pause.
    fn pauses(response: usize, usual: usize, gathered: usize) -> usize {
        let mut policy = PausePolicy::new();
        let mut pauses = 0;
        let mut left = response;
        let mut waiting = usual;
        while left > 0 {
            let bytes = waiting.min(left).min(2 * SHORT_READ);
            left -= bytes;
            waiting -= bytes;
            if policy.pauses_after(bytes) {
                pauses += 1;
                waiting += gathered;
            } else if waiting == 0 {
                waiting = usual;
            }
        }
        pauses
    }

    #[test]
    fn only_a_long_response_in_short_reads_has_many_pauses() {
        assert_eq!(pauses(FREE_BYTES, 1, 1), 0, "a small response");
        assert_eq!(pauses(16 << 20, SHORT_READ, SHORT_READ), 0, "a fast target");
        assert_eq!(pauses(16 << 20, WRITE, 33 * WRITE), 125, "a pause for each 33 writes");
        assert_eq!(pauses(16 << 20, WRITE, WRITE), 8, "a target that waits for the proxy");
    }

    /// Returns a socket whose next short read causes a pause, and the target's end.
    async fn connected() -> (PausingSocket, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let policy = PausePolicy { free: 0, ..PausePolicy::new() };
        let socket = PausingSocket { state: SocketState::Watched(near), policy };
        (socket, listener.accept().await.unwrap().0)
    }

    /// Sends one byte to the socket. Returns `true` if a pause follows.
    async fn pauses_after_a_byte(socket: &mut PausingSocket, target: &mut TcpStream) -> bool {
        target.write_u8(7).await.unwrap();
        assert_eq!(socket.read_u8().await.unwrap(), 7);
        socket.flush().await.unwrap();
        matches!(socket.state, SocketState::Paused(..))
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_target_causes_one_pause_and_its_end_is_seen() {
        let (mut socket, mut target) = connected().await;
        assert!(pauses_after_a_byte(&mut socket, &mut target).await);
        assert!(socket.read_u8().now_or_never().is_none());
        assert!(matches!(socket.state, SocketState::Paused(..)));
        assert!(tokio::time::timeout(1000 * PAUSE, socket.read_u8()).await.is_err());
        assert!(matches!(socket.state, SocketState::Watched(_)), "no timer wakes the proxy");
        assert!(!pauses_after_a_byte(&mut socket, &mut target).await);
        drop(target);
        assert_eq!(socket.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn the_next_request_of_a_kept_connection_begins_without_pauses() {
        let (mut socket, mut target) = connected().await;
        assert!(pauses_after_a_byte(&mut socket, &mut target).await);
        socket.write_u8(1).await.unwrap();
        assert!(matches!(socket.state, SocketState::Watched(_)));
        assert_eq!(target.read_u8().await.unwrap(), 1);
        assert_eq!((socket.policy.free, socket.policy.gathered), (FREE_BYTES, None));
        assert!(!pauses_after_a_byte(&mut socket, &mut target).await);
    }

    #[test]
    fn a_paused_connection_outlives_its_runtime() {
        let runtime = || Builder::new_current_thread().enable_all().start_paused(true).build();
        let mut socket = runtime().unwrap().block_on(async {
            let (mut socket, mut target) = connected().await;
            assert!(pauses_after_a_byte(&mut socket, &mut target).await);
            socket
        });
        runtime().unwrap().block_on(async {
            tokio::time::advance(Duration::from_secs(86_400)).await;
            assert_eq!(socket.read(&mut [0]).await.unwrap(), 0);
        });
    }
}
