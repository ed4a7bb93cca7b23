//! [`Members`]: the real cluster of a recorder. It follows the member list, and avoids a minority.

use std::sync::{Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use jiff::Timestamp;
use tokio::time::Instant;
use tracing::warn;

use super::etcd::{Etcd, Live, Watch};
use crate::backup::formats::chain::owner;
use crate::backup::formats::failure::{Distrust, not_asked};
use crate::backup::store::source::{CLUSTER_VERSION, compared, followed, openshift_id_in, source};
use crate::backup::tasks::scheduler::log_backup;
use crate::backup::{Backup, BackupError, BackupStore};
use crate::diagnosis::{ClusterState, Diagnosis, Stores};
use crate::grpc::Client;
use crate::grpc::feed::{Hashed, NeedsFragments};
use crate::health::{HashKv, MemberObservation, Observation};
use crate::recovery::{ApiError, ApiErrorKind};
use crate::topology::MemberName;

pub(super) struct Members(Mutex<State>);

struct State {
    client: Client,
    /// The members whose data differed from those of the majority at the last comparison.
    outvoted: Vec<MemberName>,
    /// Another follower that serves, which can confirm a hash without a stall of the leader.
    witness: Option<MemberName>,
    needs_fragments: NeedsFragments,
}

impl Members {
    pub(super) fn new(client: Client) -> Self {
        let (outvoted, witness, needs_fragments) = Default::default();
        Self(Mutex::new(State { client, outvoted, witness, needs_fragments }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn client(&self) -> Client {
        self.state().client.clone()
    }

    async fn compare(&self) -> (Observation, Diagnosis) {
        let (seen, diagnosis) = Box::pin(compared(&self.client())).await;
        // A verdict stands while too few members answer for another one.
        if diagnosis.stores.minority_is_known() || diagnosis.cluster == ClusterState::Healthy {
            let differing = diagnosis.members.iter().filter(|member| member.state.is_data_bad());
            self.state().outvoted = differing.map(|member| member.name.clone()).collect();
        }
        (seen, diagnosis)
    }
}

#[async_trait]
impl Etcd for Members {
    fn now(&self) -> Timestamp {
        self.state().client.now()
    }

    /// Prefers a follower, because the leader has the most work.
    async fn find_member(&self, cluster: &str) -> Result<Live, BackupError> {
        let client = followed(self.client(), cluster).await?;
        self.state().client = client.clone();
        let (seen, outvoted) = (client.prompt_members().await, self.state().outvoted.clone());
        let serving = seen.iter().filter_map(|member| {
            let (status, position) =
                (member.status.as_ref().ok()?, member.read.as_ref().ok()?.position?);
            let rank = (outvoted.contains(&member.name), status.leader == Some(status.member_id));
            Some((rank, member.name.clone(), status.cluster_id, position))
        });
        let mut serving: Vec<_> = serving.collect();
        serving.sort_by_key(|(rank, ..)| *rank);
        // Of two members, neither can be outvoted.
        let witness = serving.get(1).filter(|_| serving.len() > 2);
        self.state().witness = witness.map(|(_, name, ..)| name.clone());
        let Some((_, member, cluster_id, position)) = serving.into_iter().next() else {
            return Err(why_none(cluster, &seen));
        };
        let version = client.value_via(&member, cluster_id, CLUSTER_VERSION).await?;
        let owner = owner(cluster_id, version.as_deref().and_then(openshift_id_in).as_deref());
        Ok(Live { member, cluster_id, owner, position })
    }

    async fn watch(&self, live: &Live, first: u64) -> Result<Box<dyn Watch>, ApiError> {
        let (client, needs_fragments) = (self.client(), self.state().needs_fragments.clone());
        Ok(Box::new(client.feed(&live.member, live.cluster_id, first, needs_fragments).await?))
    }

    async fn hash_at(&self, live: &Live, revision: u64) -> Result<Hashed, ApiError> {
        self.client().hash_via(&live.member, live.cluster_id, revision).await
    }

    async fn agreed_hash(&self) -> Option<HashKv> {
        let (seen, diagnosis) = self.compare().await;
        let chosen =
            source(self.client().topology().name(), &seen, &diagnosis, None).inspect_err(|why| {
                warn!(
                    %why,
                    "the members report no hash (HashKV), so point-in-time \
                    backups cannot be verified against etcd"
                );
            });
        seen.member(chosen.ok()?.0)?.hash.clone()?.ok()
    }

    async fn confirm(&self, live: &Live, hash: Option<HashKv>) -> Result<(), ApiError> {
        if let Some(hash) = hash {
            let Some(witness) = self.state().witness.clone() else { return Ok(()) };
            let second = self.client().hash_via(&witness, live.cluster_id, hash.revision).await;
            if matches!(second, Ok(Hashed::Hash(second)) if second == hash) {
                return Ok(());
            }
        }
        let stores = self.compare().await.1.stores;
        if stores == Stores::NoMajority {
            // The next member may have the history of the store.
            self.state().outvoted = vec![live.member.clone()];
        } else if !stores.minority_is_known() || !self.state().outvoted.contains(&live.member) {
            return Ok(());
        }
        let message = "this member's data differ from those of other members, so the continuous \
            backup will retry by itself with another member; check the status of etcd";
        Err(ApiError::new("HashKV", live.member.clone(), ApiErrorKind::Retry, message))
    }

    async fn back_up(&self, store: &BackupStore, cluster: &str) -> Result<Backup, BackupError> {
        let client = self.client();
        let began = Instant::now();
        let backup = store.take(cluster, &client).await?;
        log_backup(&client, &backup, began.elapsed());
        Ok(backup)
    }
}

/// Returns the reason why no member serves this client.
fn why_none(cluster: &str, seen: &[MemberObservation]) -> BackupError {
    let errors = seen.iter().filter_map(|member| member.read.as_ref().err());
    match errors.min_by_key(|error| !error.kind.denies_access()) {
        Some(error) if !error.kind.denies_access() => {
            Distrust::Transient.of(cluster, format!("no member is healthy: {error}"))
        }
        Some(error) => not_asked(cluster, "its members", error),
        None => {
            let reason =
                "its members cannot be asked: the etcd user lacks a role that reads all keys";
            Distrust::ShutOut.of(cluster, reason.to_owned())
        }
    }
}
