//! [`Route`]: a way to the members other than DNS and TCP, for example through the Kubernetes API.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::BoxFuture;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::health::{ProbeError, ProbeErrorKind};
use crate::topology::EtcdUrl;

use super::classify;

/// A stream of bytes: a socket, or a tunnel.
pub(crate) trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// A connection to a member. Only with TLS has the server proved its name.
pub(crate) enum Stream {
    Plain(Box<dyn Transport>),
    Tls(Box<TlsStream<Box<dyn Transport>>>),
}

/// Opens connections to members.
pub(crate) trait Route: fmt::Debug + Send + Sync {
    /// Connects, and notes in `dial.witness` what the silence of this connection would prove.
    fn open<'a>(&'a self, dial: &'a Dial<'a>) -> BoxFuture<'a, Result<Stream, ProbeError>>;

    /// Returns `true` if the members are known to be reachable without a tunnel.
    fn is_direct(&self) -> bool;
}

/// One attempt to connect to a member.
pub(crate) struct Dial<'a> {
    pub(crate) url: &'a EtcdUrl,
    pub(crate) deadline: Instant,
    #[cfg_attr(not(feature = "kube"), expect(dead_code, reason = "only a route writes to it"))]
    pub(crate) witness: &'a Witness,
    pub(super) tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
}

/// The one to blame if a connection is silent or breaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Suspect {
    Member,
    Tunnel,
}

/// The facts about the latest connection to a member that may excuse its silence.
#[derive(Debug, Default)]
pub(crate) struct Witness {
    /// `None` before the route has chosen its way.
    suspect: Mutex<Option<Suspect>>,
    /// The start and the end of the search for the member's address.
    lookup: Mutex<Option<(Instant, Option<Instant>)>>,
}

impl Dial<'_> {
    /// Makes the TLS handshake, if the member has TLS. The handshake checks the member's name, wherever the transport leads.
    pub(crate) async fn verify(&self, transport: Box<dyn Transport>) -> Result<Stream, ProbeError> {
        let Some((config, name)) = self.tls.clone() else { return Ok(Stream::Plain(transport)) };
        let handshake = TlsConnector::from(config).connect(name, transport);
        match timeout_at(self.deadline, handshake).await {
            Ok(Ok(verified)) => Ok(Stream::Tls(Box::new(verified))),
            Ok(Err(error)) => Err(classify::from_io(&error)),
            Err(_) => {
                let message = format!("the TLS handshake with {} timed out", self.url);
                Err(ProbeError::new(ProbeErrorKind::Timeout, message))
            }
        }
    }
}

impl Witness {
    /// Runs the search for the member's address, and notes its times.
    #[cfg(feature = "kube")]
    pub(crate) async fn look_up<T>(&self, search: impl Future<Output = T>) -> T {
        let begun = Instant::now();
        let note =
            |end| *self.lookup.lock().unwrap_or_else(PoisonError::into_inner) = Some((begun, end));
        note(None);
        let found = search.await;
        note(Some(Instant::now()));
        found
    }

    /// Returns the part of the time since `start` that the search has taken.
    pub(super) fn lookup_since(&self, start: Instant) -> Duration {
        let lookup = *self.lookup.lock().unwrap_or_else(PoisonError::into_inner);
        lookup.map_or(Duration::ZERO, |(begun, end)| {
            end.unwrap_or_else(Instant::now).saturating_duration_since(begun.max(start))
        })
    }

    pub(crate) fn note(&self, suspect: Option<Suspect>) {
        *self.suspect.lock().unwrap_or_else(PoisonError::into_inner) = suspect;
    }

    pub(super) fn suspect(&self, route: Option<&dyn Route>) -> Suspect {
        let usual =
            if route.is_none_or(Route::is_direct) { Suspect::Member } else { Suspect::Tunnel };
        self.suspect.lock().unwrap_or_else(PoisonError::into_inner).unwrap_or(usual)
    }
}
