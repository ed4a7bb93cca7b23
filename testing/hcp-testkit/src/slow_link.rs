//! [`SlowLink`]: a TCP proxy on loopback with a limited speed, whose connections can go silent.

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::TestkitError;

/// A link to a server of this machine. It ends when the value is dropped.
#[derive(Debug)]
pub struct SlowLink {
    port: u16,
    line: Arc<Line>,
    _task: JoinSet<()>,
}

#[derive(Debug, Default)]
struct Line {
    bits_per_second: u32,
    /// All connections share the speed of each direction.
    directions: [Mutex<()>; 2],
    /// A connection is silent once this differs from its value at the beginning.
    silences: AtomicU64,
    is_down: AtomicBool,
    uploaded: AtomicU64,
}

impl SlowLink {
    /// Starts a link to this port of 127.0.0.1.
    ///
    /// # Errors
    /// [`TestkitError`] if no port is free.
    pub async fn start(server: u16, bits_per_second: u32) -> Result<Self, TestkitError> {
        let failed = || TestkitError::io("listen", Path::new("loopback"));
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(failed())?;
        let port = listener.local_addr().map_err(failed())?.port();
        let line = Arc::new(Line { bits_per_second, ..Line::default() });
        let shared = Arc::clone(&line);
        let accepting = async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(Arc::clone(&shared).connect(client, server));
            }
        };
        Ok(Self { port, line, _task: JoinSet::from_iter([accepting]) })
    }

    /// Returns the port for clients.
    #[must_use]
    pub const fn port(&self) -> u16 {
        self.port
    }

    /// Returns the number of bytes that clients have sent.
    #[must_use]
    pub fn uploaded(&self) -> u64 {
        self.line.uploaded.load(Ordering::SeqCst)
    }

    /// Drops all further data of the open connections. New ones work.
    pub fn silence(&self) {
        self.line.silences.fetch_add(1, Ordering::SeqCst);
    }

    /// Closes each connection that is used, or stops doing so.
    pub fn set_down(&self, is_down: bool) {
        self.line.is_down.store(is_down, Ordering::SeqCst);
    }
}

impl Line {
    async fn connect(self: Arc<Self>, mut client: TcpStream, server: u16) -> io::Result<()> {
        let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, server)).await?;
        let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
        tokio::select! {
            ended = self.forward(from_client, to_server, true) => ended,
            ended = self.forward(from_server, to_client, false) => ended,
        }
    }

    async fn forward(
        &self,
        mut from: ReadHalf<'_>,
        mut to: WriteHalf<'_>,
        is_upload: bool,
    ) -> io::Result<()> {
        let (born, mut buffer) = (self.silences.load(Ordering::SeqCst), vec![0; 8 << 10]);
        loop {
            let length = from.read(&mut buffer).await?;
            if self.silences.load(Ordering::SeqCst) != born {
                return std::future::pending().await;
            } else if length == 0 || self.is_down.load(Ordering::SeqCst) {
                return Ok(());
            } else if is_upload {
                self.uploaded.fetch_add(length as u64, Ordering::SeqCst);
            }
            let turn = self.directions[usize::from(is_upload)].lock().await;
            sleep(Duration::from_secs(8 * length as u64) / self.bits_per_second).await;
            drop(turn);
            to.write_all(&buffer[..length]).await?;
        }
    }
}
