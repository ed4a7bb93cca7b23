//! [`Etcd`] and [`Watch`]: all that a recorder asks of a cluster. The model has its own.

use async_trait::async_trait;
use jiff::Timestamp;
use tracing::warn;

use super::chain::owner;
use crate::backup::source::{CLUSTER_VERSION, NONE_HEALTHY, compared, openshift_id_in, source};
use crate::backup::{Backup, BackupError, BackupStore};
use crate::grpc::Client;
use crate::grpc::feed::{Feed, Hashed, Revision};
use crate::health::{HashKv, Position};
use crate::recovery::ApiError;
use crate::topology::{ClusterId, MemberName};

/// A member that has just answered a linearizable read.
pub(super) struct Live {
    pub(super) member: MemberName,
    pub(super) cluster_id: ClusterId,
    pub(super) owner: String,
    pub(super) position: Position,
}

#[async_trait]
pub(super) trait Etcd: Send + Sync {
    /// Reads the clock that dates backups and arrivals.
    fn now(&self) -> Timestamp;
    async fn find_member(&self, cluster: &str) -> Result<Live, BackupError>;
    async fn watch(&self, live: &Live, first: u64) -> Result<Box<dyn Watch>, ApiError>;
    async fn hash_at(&self, live: &Live, revision: u64) -> Result<Hashed, ApiError>;
    /// Returns a recent hash of a majority.
    async fn agreed_hash(&self) -> Option<HashKv>;
    async fn back_up(&self, store: &BackupStore, cluster: &str) -> Result<Backup, BackupError>;
}

/// The calls of a [`Feed`].
#[async_trait]
pub(super) trait Watch: Send {
    async fn next(&mut self) -> Result<Option<Vec<Revision>>, ApiError>;
    async fn position(&mut self) -> Result<Position, ApiError>;
    async fn lease(&mut self, id: i64) -> Result<Option<i64>, ApiError>;
    fn is_confirmed(&self) -> bool;
    fn ended(&self, why: &str) -> ApiError;
}

#[async_trait]
impl Etcd for Client {
    fn now(&self) -> Timestamp {
        Self::now(self)
    }

    /// Prefers a follower, because the leader has the most work.
    async fn find_member(&self, cluster: &str) -> Result<Live, BackupError> {
        let seen = self.prompt_members().await;
        let serving = seen.iter().filter_map(|member| {
            Some((member, member.status.as_ref().ok()?, member.read.as_ref().ok()?.position?))
        });
        let chosen = serving.min_by_key(|(_, status, _)| status.leader == Some(status.member_id));
        let Some((member, status, position)) = chosen else {
            let error = seen.iter().find_map(|member| member.read.as_ref().err());
            let why = error.map_or_else(|| "its user lacks a role".to_owned(), ToString::to_string);
            let reason = format!("{NONE_HEALTHY}: {why}");
            return Err(BackupError::Untrusted { cluster: cluster.to_owned(), reason });
        };
        let (member, cluster_id) = (member.name.clone(), status.cluster_id);
        let version = self.value_via(&member, cluster_id, CLUSTER_VERSION).await?;
        let owner = owner(cluster_id, version.as_deref().and_then(openshift_id_in).as_deref());
        Ok(Live { member, cluster_id, owner, position })
    }

    async fn watch(&self, live: &Live, first: u64) -> Result<Box<dyn Watch>, ApiError> {
        Ok(Box::new(self.feed(&live.member, live.cluster_id, first).await?))
    }

    async fn hash_at(&self, live: &Live, revision: u64) -> Result<Hashed, ApiError> {
        self.hash_via(&live.member, live.cluster_id, revision).await
    }

    async fn agreed_hash(&self) -> Option<HashKv> {
        let (seen, diagnosis) = Box::pin(compared(self)).await;
        let chosen = source(&seen, &diagnosis, None)
            .inspect_err(|why| warn!(why, "the members give no hash, so folds lack their proof"));
        seen.member(chosen.ok()?.0)?.hash.clone()?.ok()
    }

    async fn back_up(&self, store: &BackupStore, cluster: &str) -> Result<Backup, BackupError> {
        store.take(cluster, self).await
    }
}

#[async_trait]
impl Watch for Feed {
    async fn next(&mut self) -> Result<Option<Vec<Revision>>, ApiError> {
        Self::next(self).await
    }

    async fn position(&mut self) -> Result<Position, ApiError> {
        Self::position(self).await
    }

    async fn lease(&mut self, id: i64) -> Result<Option<i64>, ApiError> {
        Self::lease(self, id).await
    }

    fn is_confirmed(&self) -> bool {
        Self::is_confirmed(self)
    }

    fn ended(&self, why: &str) -> ApiError {
        Self::ended(self, why)
    }
}
