//! [`Prober`]: observes an etcd that is only watched, as cheaply as its state allows.

use std::path::Path;
use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::OptionFuture;
use hcp_etcd::diagnosis::{DiagnosisPolicy, History, diagnose};
use hcp_etcd::recovery::{ApiError, ApiErrorKind, ClusterApi, Depth, Maintenance, Replaceable};
use hcp_etcd::{
    Client, Clock as _, ClusterId, ClusterState, HealthCheck, MemberId, MemberName, Observation,
    SystemClock, Topology, TopologyMember,
};
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use super::context::{Context, HEAD_START};
use crate::readers::live::monitor::{Knowledge, REFUSAL};
use crate::status::cluster::Cluster;
use crate::status::etcd::unprobed;

/// Repeats the observation of a healthy etcd while its health checks pass. If a member could not be asked, it probes again.
pub(crate) struct Prober {
    client: Client,
    context: Arc<Context>,
    cluster: Arc<Cluster>,
    knowledge: Arc<Knowledge>,
    healthy: Mutex<Option<Healthy>>,
}

struct Healthy {
    observation: Observation,
    check: HealthCheck,
    /// Beside a newer logbook, the old revisions would look like a loss of data.
    logbook_version: String,
}

impl Prober {
    pub(crate) fn new(
        client: Client,
        context: Arc<Context>,
        cluster: Arc<Cluster>,
        knowledge: Arc<Knowledge>,
    ) -> Self {
        Self { client, context, cluster, knowledge, healthy: Mutex::default() }
    }

    /// Notes why the last report may be out of date.
    fn doubt(&self, why: Option<String>) {
        self.context.board.note(&self.cluster.id, |notes| notes.etcd_doubt = why);
    }

    /// Returns the last observation, if it still holds.
    async fn confirm(&self, healthy: Healthy) -> Option<Healthy> {
        if self.knowledge.is_unhealthy()
            || healthy.logbook_version != self.knowledge.logbook_version()
        {
            return None;
        }
        let Some(check) = healthy.check.repeat().await else {
            self.doubt(Some(
                "a health check has failed; a full probe of the members follows".to_owned(),
            ));
            return None;
        };
        Some(Healthy { check, ..healthy })
    }

    /// Waits for a permit, and probes. A slow probe returns the permit early, so that other clusters need not wait.
    async fn probe_in_turn(
        &self,
        depth: Depth,
        check: Option<HealthCheck>,
    ) -> (Observation, Option<Healthy>) {
        let mut waiting = pin!(self.context.probes.acquire());
        let permit = if let Ok(permit) = timeout(HEAD_START, &mut waiting).await {
            permit
        } else {
            self.doubt(Some(
                "the probe of this etcd is queued behind the probes of other clusters".to_owned(),
            ));
            waiting.await
        };
        let mut probing = self.probe(depth, check).boxed();
        if let Ok(probed) = timeout(HEAD_START, &mut probing).await {
            return probed;
        }
        drop(permit);
        probing.await
    }

    /// Probes all members. The connections of an earlier `check` stay in use if they still work.
    async fn probe(
        &self,
        depth: Depth,
        check: Option<HealthCheck>,
    ) -> (Observation, Option<Healthy>) {
        let seen = self.client.observe(depth).await;
        let state =
            || diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at).cluster;
        if self.context.config.etcd.full_probes
            || self.knowledge.is_unhealthy()
            || state() != ClusterState::Healthy
        {
            return (seen, None);
        }
        let check = match OptionFuture::from(check.map(HealthCheck::repeat)).await.flatten() {
            None => self.client.health_check().await,
            kept => kept,
        };
        let healthy = check.map(|check| {
            let mut observation = seen.clone();
            // Old hashes must not count as a new comparison.
            for member in &mut observation.members {
                (member.hash, member.peers) = (None, None);
                (member.peers_failed, member.counters) = (false, None);
            }
            Healthy { observation, check, logbook_version: self.knowledge.logbook_version() }
        });
        (seen, healthy)
    }
}

impl ClusterApi for Prober {
    fn topology(&self) -> &Topology {
        self.client.topology()
    }

    async fn observe(&self, depth: Depth) -> Observation {
        let mut healthy = self.healthy.lock().await;
        if let Some(last) = healthy.take_if(|_| depth == Depth::Status)
            && let Some(mut last) = self.confirm(last).boxed().await
        {
            last.observation.at = SystemClock.now();
            return healthy.insert(last).observation.clone();
        }
        loop {
            let check = healthy.take().map(|last| last.check);
            let (observation, found) = self.probe_in_turn(depth, check).await;
            let Some(why) = unprobed(&observation) else {
                self.doubt(None);
                *healthy = found;
                return observation;
            };
            self.doubt(Some(why));
            sleep(self.context.config.etcd.interval).await;
        }
    }

    async fn add_learner(
        &self,
        via: &MemberName,
        _: ClusterId,
        _: &TopologyMember,
    ) -> Result<MemberId, ApiError> {
        Err(refusal("MemberAdd", via))
    }

    async fn remove(&self, proof: &Replaceable) -> Result<(), ApiError> {
        Err(refusal("MemberRemove", proof.member()))
    }

    async fn promote(&self, via: &MemberName, _: ClusterId, _: MemberId) -> Result<(), ApiError> {
        Err(refusal("MemberPromote", via))
    }

    async fn move_leader(
        &self,
        via: &MemberName,
        _: ClusterId,
        _: MemberId,
    ) -> Result<(), ApiError> {
        Err(refusal("MoveLeader", via))
    }

    async fn snapshot(&self, via: &MemberName, _: ClusterId, _: &Path) -> Result<u64, ApiError> {
        Err(refusal("Snapshot", via))
    }

    async fn maintain(
        &self,
        via: &MemberName,
        _: ClusterId,
        _: &Maintenance,
    ) -> Result<(), ApiError> {
        Err(refusal("Maintenance", via))
    }
}

fn refusal(call: &'static str, via: &MemberName) -> ApiError {
    ApiError::new(call, via.clone(), ApiErrorKind::Fatal, REFUSAL)
}
