//! A single proxy: it accepts connections, and forwards data if the link is open.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{sleep, timeout};

use crate::process::LocalMembers;

use super::owner::member_of;
use super::{Link, Links};

const CHUNK: usize = 64 * 1024;
/// The pause after a failed accept, for example when the process has no free file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);

/// The time until a connection over a link that is cut is closed.
const REFUSAL: Duration = Duration::from_secs(1);

/// The proxy in front of one member.
pub(super) struct Proxy {
    pub(super) to: usize,
    pub(super) target: SocketAddr,
    pub(super) control: LocalMembers,
    pub(super) changes: watch::Receiver<Links>,
}

/// The link that a connection uses, with its changes.
#[derive(Clone)]
struct Valve {
    from: Option<usize>,
    to: usize,
    changes: watch::Receiver<Links>,
}

impl Proxy {
    pub(super) async fn serve(self, listener: std::net::TcpListener) {
        let Ok(listener) = TcpListener::from_std(listener) else {
            return;
        };
        let Ok(address) = listener.local_addr() else {
            return;
        };
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((inbound, peer)) => {
                        let (control, target) = (self.control.clone(), self.target);
                        let (to, changes) = (self.to, self.changes.clone());
                        connections.spawn(async move {
                            // This search can take long on a busy machine. Other connections must not wait for it.
                            let search = spawn_blocking(move || member_of(peer, address, &control));
                            let from = search.await.ok().flatten();
                            relay(inbound, target, Valve { from, to, changes }).await;
                        });
                    }
                    Err(_) => sleep(ACCEPT_PAUSE).await,
                },
                Some(_) = connections.join_next() => {}
            }
        }
    }
}

impl Valve {
    fn link(&mut self) -> Link {
        let links = self.changes.borrow_and_update();
        match self.from {
            Some(from) => links.get(&(from, self.to)).copied().unwrap_or_default(),
            // Another program has opened the connection. Faults only apply to members.
            None => Link::Open,
        }
    }

    async fn cut(mut self) {
        while self.link() != Link::Cut {
            if self.changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Waits until data may pass, and returns their delay.
    async fn passes(&mut self) -> io::Result<Duration> {
        loop {
            match self.link() {
                Link::Open => return Ok(Duration::ZERO),
                Link::Delayed(delay) => return Ok(delay),
                Link::Cut => return Err(io::ErrorKind::ConnectionAborted.into()),
                Link::Swallowed => {}
            }
            let changed = self.changes.changed().await;
            changed.map_err(|_| io::Error::from(io::ErrorKind::ConnectionAborted))?;
        }
    }
}

/// Forwards data in both directions until one end closes its connection, or the link is cut.
async fn relay(inbound: TcpStream, target: SocketAddr, mut valve: Valve) {
    if valve.link() == Link::Cut {
        // After a refusal, a member connects again at once. Without this pause, the members would keep a processor
        // busy.
        let _ = timeout(REFUSAL, valve.changes.changed()).await;
        return;
    }
    let Ok(outbound) = TcpStream::connect(target).await else {
        return;
    };
    let _ = (inbound.set_nodelay(true), outbound.set_nodelay(true));
    let (from_dialer, to_dialer) = inbound.into_split();
    let (from_member, to_member) = outbound.into_split();
    let cut = valve.clone().cut();
    tokio::select! {
        () = cut => {}
        _ = pump(from_dialer, to_member, valve.clone()) => {}
        _ = pump(from_member, to_dialer, valve) => {}
    }
}

async fn pump(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, mut valve: Valve) -> io::Result<()> {
    let mut chunk = vec![0; CHUNK];
    loop {
        let length = from.read(&mut chunk).await?;
        if length == 0 {
            return Ok(());
        }
        let delay = valve.passes().await?;
        if !delay.is_zero() {
            sleep(delay).await;
        }
        to.write_all(&chunk[..length]).await?;
    }
}
