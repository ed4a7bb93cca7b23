//! [`Etcd`] and [`Watch`]: all that a recorder asks of a cluster. The model has its own.

use async_trait::async_trait;
use jiff::Timestamp;

use crate::backup::{Backup, BackupError, BackupStore};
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

    /// Fails if a majority has other data than this member. `hash` is a recent answer of the member.
    async fn confirm(&self, _live: &Live, _hash: Option<HashKv>) -> Result<(), ApiError> {
        Ok(())
    }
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
