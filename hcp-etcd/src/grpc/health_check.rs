//! [`HealthCheck`]: a cheap way to see that a healthy cluster stays healthy.

use std::fmt;
use std::sync::Arc;

use futures_util::future::join_all;
use tokio::time::Instant;

use super::http1::Idle;
use super::link::Link;
use super::{Client, http1, stall};

/// Idle connections to `/health` of all members. They need a fraction of the memory and processor
/// time of probes.
///
/// A member passes if it has a leader, has no alarm, and completes a linearizable read. A
/// connection is never opened again, so a member that has restarted fails. A check does not notice
/// an added member, a growing database, or different contents.
pub struct HealthCheck {
    client: Client,
    connections: Vec<Arc<Idle>>,
}

impl Client {
    /// Checks that every member has a leader, has no alarm, and completes a linearizable read.
    /// Returns a [`HealthCheck`], which keeps the connections open to repeat that check cheaply.
    /// Returns `None` if a member fails the check, or if the members are not known to be reachable
    /// directly, without port forwarding through the Kubernetes API server.
    pub async fn health_check(&self) -> Option<HealthCheck> {
        let (inner, route) = (&self.inner, self.inner.options.route.as_deref());
        // Nobody would answer the pings of an idle tunnel.
        if route.is_some_and(|route| !route.is_direct()) {
            return None;
        }
        if !inner.links.iter().all(Link::has_address) {
            return None;
        }
        let deadline = Instant::now() + inner.options.call_timeout();
        let opening = inner
            .links
            .iter()
            .map(|link| http1::open(&link.member.client_url, route, inner.tls_for(link), deadline));
        let mut connections = Vec::new();
        for (stream, link) in join_all(opening).await.into_iter().zip(&inner.links) {
            let connection = Arc::new(Idle::new(stream?));
            *link.idle.lock().await = Arc::downgrade(&connection);
            connections.push(connection);
        }
        HealthCheck { client: self.clone(), connections }.repeat().await
    }
}

impl HealthCheck {
    /// Asks all members. Returns `None` if one fails; [`Client::observe`] then finds the reason.
    ///
    /// After a success, the client closes its gRPC connections, until its next call. Calls that are
    /// under way go on.
    pub async fn repeat(self) -> Option<Self> {
        let inner = &self.client.inner;
        let asking = inner
            .links
            .iter()
            .zip(&self.connections)
            .map(|(link, connection)| connection.get(&link.member.client_url, "/health"));
        for answer in stall::within(inner.options.timeout, join_all(asking)).await? {
            let answer: serde_json::Value = answer?.parse().ok()?;
            if answer["health"] != "true" {
                return None;
            }
        }
        inner.disconnect().await;
        Some(self)
    }
}

impl fmt::Debug for HealthCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HealthCheck").field("client", &self.client).finish_non_exhaustive()
    }
}
