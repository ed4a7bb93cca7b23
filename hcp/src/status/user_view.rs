//! [`UserView`]: a hosted cluster as its users see it.

use std::sync::Arc;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::jiff::Timestamp;

use super::seen::{NotChecked, Part, Seen};
use crate::incidents::Incident;
use crate::incidents::api::{self, FailedApi};
use crate::incidents::certificates::Certificate;
use crate::incidents::leaders::{self, StalledController};
use crate::incidents::nodes::{self, HostedNodes};
use crate::incidents::traffic::{self, Traffic};
use crate::incidents::words::control_plane_of;

/// The results of a few checks that many causes trip. None of them writes into the cluster.
#[non_exhaustive]
#[derive(Clone, Default)]
pub struct UserView {
    /// The answer to `/readyz?verbose`. Only its failed checks matter.
    pub readiness: Seen<String>,
    /// The requests of a few seconds.
    pub traffic: Seen<Traffic>,
    /// The aggregated APIs that are unavailable.
    pub failed_apis: Seen<Vec<FailedApi>>,
    /// The result of reading a log through the tunnel to the nodes.
    pub tunnel: Seen<Result<(), String>>,
    /// The certificate of the default ingress.
    pub ingress: Seen<Certificate>,
    /// The controllers that have no leader.
    pub stalled: Seen<Vec<StalledController>>,
    /// The nodes.
    pub nodes: Seen<HostedNodes>,
    /// The time of the reading, if it is kept. No grace time then runs out before the next one.
    pub(crate) read_at: Option<Timestamp>,
}

impl UserView {
    /// Leaves out the certificate, which is judged together with those of the control plane.
    pub(crate) fn incidents(
        &self,
        cluster: &HostedCluster,
        has_nodes: bool,
        now: Timestamp,
    ) -> Vec<Incident> {
        let (namespace, now) = (&control_plane_of(cluster), self.read_at.unwrap_or(now));
        let mut stalled = self.stalled.get().and_then(|all| leaders::judge(namespace, all));
        // Even a webhook that fails open can delay a renewal for too long.
        let webhooks = self.traffic.get().and_then(Traffic::silent_webhooks);
        if let Some((found, line)) = stalled.as_mut().zip(webhooks) {
            found.message.extend(["\n", &line]);
        }
        let single = [
            stalled,
            self.readiness.get().and_then(|answer| api::judge_readiness(namespace, answer)),
            self.failed_apis.get().and_then(|all| api::judge_services(all, has_nodes, now)),
            self.tunnel
                .get()
                .and_then(|read| Some(api::judge_tunnel(namespace, read.as_ref().err()?))),
            self.nodes.get().and_then(|all| nodes::judge(cluster, all, now)),
        ];
        let unavailable = self.failed_apis.get().map_or(&[][..], Vec::as_slice);
        let requests = self
            .traffic
            .get()
            .into_iter()
            .flat_map(|all| traffic::judge(namespace, all, unavailable));
        single.into_iter().flatten().chain(requests).collect()
    }

    pub(crate) fn gaps(&self) -> impl Iterator<Item = NotChecked> {
        let all = [
            self.readiness.gap(Part::Readiness),
            self.traffic.gap(Part::Traffic),
            self.failed_apis.gap(Part::ApiServices),
            self.tunnel.gap(Part::Tunnel),
            self.ingress.gap(Part::IngressCertificate),
            self.stalled.gap(Part::Leaders),
            self.nodes.gap(Part::HostedNodes),
            // A login writes a token, and a route must be tried from the network of its users.
            Seen::<()>::Absent("only a user can try them".to_owned()).gap(Part::Logins),
            Seen::<()>::Absent("only a user can try them".to_owned()).gap(Part::UserVolumes),
        ];
        all.into_iter().flatten()
    }
}

impl std::fmt::Debug for UserView {
    /// Leaves out the messages, which may have secrets.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UserView").finish_non_exhaustive()
    }
}

/// Returns the number of nodes that the pools both want and report.
pub(crate) fn expected_nodes(pools: &[Arc<NodePool>]) -> usize {
    let counts =
        pools.iter().filter(|pool| pool.metadata.deletion_timestamp.is_none()).filter_map(|pool| {
            let least = pool.spec.auto_scaling.as_ref().map(|bounds| bounds.min);
            let wanted = least.or(pool.spec.replicas)?;
            usize::try_from(wanted.min(pool.status.as_ref()?.replicas?)).ok()
        });
    counts.sum()
}
