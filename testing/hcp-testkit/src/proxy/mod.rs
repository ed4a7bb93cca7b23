//! Proxies between members, which can interrupt or delay the network.
//!
//! Each member advertises the port of its proxy, so all connections to the member pass through this proxy. To find out
//! which member has opened a connection, the proxy looks up the owner of the socket, in `/proc/net/tcp` and in the open
//! files of the members' processes.

mod owner;
mod pump;

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::TestkitError;
use crate::process::LocalMembers;

/// The state of the network from one member to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Link {
    /// Data pass.
    #[default]
    Open,
    /// Connections are closed. New ones transfer no data, and are closed after a second.
    Cut,
    /// Connections stay open, but data wait in the proxy until the link is open again.
    Swallowed,
    /// Each piece of data waits for this time in the proxy.
    Delayed(Duration),
}

/// The links that are not open, by sender and receiver.
pub(crate) type Links = HashMap<(usize, usize), Link>;

/// The ports of a proxy and of the member behind it.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) advertised: u16,
    pub(crate) member: u16,
}

/// The proxies of a cluster. They run in their own thread, until the value is dropped.
#[derive(Debug)]
pub struct PeerProxies {
    members: usize,
    links: Option<watch::Sender<Links>>,
    thread: Option<JoinHandle<()>>,
}

impl PeerProxies {
    pub(crate) fn start(routes: &[Route], control: &LocalMembers) -> Result<Self, TestkitError> {
        let failed = || TestkitError::io("run the peer proxies", Path::new("127.0.0.1"));
        let mut listeners = Vec::new();
        for route in routes {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, route.advertised));
            let listener = listener.map_err(failed())?;
            listener.set_nonblocking(true).map_err(failed())?;
            listeners.push((listener, route.member));
        }
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed())?;
        let (links, changes) = watch::channel(Links::new());
        let control = control.clone();
        let (ready, is_ready) = mpsc::channel();
        let thread = thread::Builder::new().name("peer-proxies".to_owned());
        let thread = thread.spawn(move || {
            runtime.block_on(async {
                let _ = ready.send(());
                serve(listeners, changes, control).await;
            });
        });
        let thread = thread.map_err(failed())?;
        // Connections already queue at the listeners. This only makes sure that the thread has started.
        is_ready.recv().map_err(std::io::Error::other).map_err(failed())?;
        Ok(Self { members: routes.len(), links: Some(links), thread: Some(thread) })
    }

    /// Cuts member `i` off from all others, in both directions. Its connections are closed, and new ones transfer no
    /// data.
    pub fn isolate(&self, i: usize) {
        self.set_all(i, Link::Cut);
    }

    /// Holds back all data between member `i` and the others, until [`Self::heal`]. Connections stay open, as after a
    /// failure of the network between two machines.
    pub fn black_hole(&self, i: usize) {
        self.set_all(i, Link::Swallowed);
    }

    /// Delays all data between member `i` and the others.
    pub fn delay(&self, i: usize, delay: Duration) {
        self.set_all(i, Link::Delayed(delay));
    }

    /// Opens the links of member `i` again.
    pub fn heal(&self, i: usize) {
        self.set_all(i, Link::Open);
    }

    /// Opens all links again.
    pub fn heal_all(&self) {
        self.change(Links::clear);
    }

    fn set_all(&self, i: usize, link: Link) {
        self.change(|links| {
            for other in (0..self.members).filter(|other| *other != i) {
                links.insert((i, other), link);
                links.insert((other, i), link);
            }
        });
    }

    fn change(&self, change: impl FnOnce(&mut Links)) {
        if let Some(links) = &self.links {
            links.send_modify(change);
        }
    }
}

impl Drop for PeerProxies {
    fn drop(&mut self) {
        // The proxies stop when the sender is dropped.
        self.links.take();
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

async fn serve(
    listeners: Vec<(TcpListener, u16)>,
    mut changes: watch::Receiver<Links>,
    control: LocalMembers,
) {
    let mut proxies = JoinSet::new();
    for (to, (listener, member)) in listeners.into_iter().enumerate() {
        let target = SocketAddr::from((Ipv4Addr::LOCALHOST, member));
        let proxy = pump::Proxy { to, target, control: control.clone(), changes: changes.clone() };
        proxies.spawn(proxy.serve(listener));
    }
    while changes.changed().await.is_ok() {}
    proxies.shutdown().await;
}
