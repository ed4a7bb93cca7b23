//! [`Keys`]: lists, reads and writes many keys through one member.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use etcd_client::{
    Error, GetOptions, KeyValue, KvClient, LeaseGrantOptions, PutOptions, Txn, TxnOp, TxnOpResponse,
};

use super::link::{Deadline, Session};
use super::via::session_in;
use super::{Client, classify, probe};
use crate::health::{Position, ProbeError, ProbeErrorKind};
use crate::recovery::ApiError;
use crate::topology::{ClusterId, MemberName};

/// The number of keys in one answer. A member holds their values in memory, even if it sends none.
const PAGE: i64 = 10_000;
/// The number of keys in one transaction. etcd accepts 128 by default.
pub(crate) const BATCH: usize = 100;
/// The bytes in a transaction with several keys. etcd accepts 1.5 MiB by default.
const BATCH_BYTES: usize = 1 << 20;
const LARGEST_ANSWER: usize = 256 << 20;

/// A member of a known cluster. Each call has its own time limit.
pub(crate) struct Keys {
    member: MemberName,
    session: Arc<Session>,
    timeout: Duration,
}

impl Client {
    pub(crate) async fn keys(
        &self,
        member: &MemberName,
        cluster: ClusterId,
    ) -> Result<Keys, ApiError> {
        let session = session_in(&self.inner, "Range", member, cluster).await?.session;
        Ok(Keys { member: member.clone(), session, timeout: self.inner.options.idle_timeout })
    }
}

impl Keys {
    /// Makes a linearizable read.
    pub(crate) async fn position(&self) -> Result<Position, ApiError> {
        let read = probe::read(&self.session, Deadline::after(self.timeout)).await;
        let hidden = || {
            ProbeError::new(
                ProbeErrorKind::Unauthorized,
                "the etcd user lacks permission to read all keys",
            )
        };
        let position = read.and_then(|read| read.position.ok_or_else(hidden));
        position.map_err(|error| self.failed("Range", &error))
    }

    /// Calls `visit` with each key that existed at a revision, and with the revision of its last write.
    pub(crate) async fn each(
        &self,
        revision: u64,
        mut visit: impl FnMut(&[u8], u64),
    ) -> Result<(), ApiError> {
        let options = at(revision).with_from_key().with_keys_only().with_limit(PAGE);
        let mut from = vec![0];
        loop {
            let reading = async { self.kv().await?.get(from, Some(options.clone())).await };
            let page = self.call("Range", reading).await?;
            page.kvs().iter().for_each(|kv| visit(kv.key(), kv.mod_revision().unsigned_abs()));
            match page.kvs().last() {
                Some(last) if page.more() => from = [last.key(), &[0]].concat(),
                _ => return Ok(()),
            }
        }
    }

    /// Returns the number of all keys, and its revision. The member reads only its index for that.
    pub(crate) async fn total(&self) -> Result<(u64, u64), ApiError> {
        let options = GetOptions::new().with_all_keys().with_count_only();
        let counting = async { self.kv().await?.get("", Some(options)).await };
        let answer = self.call("Range", counting).await?;
        let revision = answer.header().map_or(0, |header| header.revision().unsigned_abs());
        Ok((answer.count().unsigned_abs(), revision))
    }

    /// Estimates the number of keys without a lease at a revision, from the first page of keys.
    pub(crate) async fn without_lease(&self, revision: u64) -> Result<u64, ApiError> {
        let options = at(revision).with_all_keys().with_keys_only().with_limit(PAGE);
        let page =
            self.call("Range", async { self.kv().await?.get("", Some(options)).await }).await?;
        let durable = page.kvs().iter().filter(|kv| kv.lease() == 0).count() as u64;
        Ok(page.count().unsigned_abs().saturating_mul(durable) / page.kvs().len().max(1) as u64)
    }

    /// Reads up to [`BATCH`] keys as they were at a revision.
    pub(crate) async fn read(
        &self,
        revision: u64,
        keys: &[Vec<u8>],
    ) -> Result<Vec<KeyValue>, ApiError> {
        let reads = keys.iter().map(|key| TxnOp::get(key.clone(), Some(at(revision))));
        let answers = self.txn(reads.collect()).await?.op_responses().into_iter();
        let found = answers.flat_map(|answer| match answer {
            TxnOpResponse::Get(mut read) => read.take_kvs(),
            _ => Vec::new(),
        });
        Ok(found.collect())
    }

    /// Writes up to [`BATCH`] keys with their values and leases.
    pub(crate) async fn write(&self, pairs: Vec<KeyValue>) -> Result<(), ApiError> {
        let (mut puts, mut bytes) = (Vec::new(), 0);
        for pair in pairs {
            let options = PutOptions::new().with_lease(pair.lease());
            let (key, value) = pair.into_key_value();
            if !puts.is_empty() && bytes + key.len() + value.len() > BATCH_BYTES {
                self.txn(std::mem::take(&mut puts)).await?;
                bytes = 0;
            }
            bytes += key.len() + value.len();
            puts.push(TxnOp::put(key, value, Some(options)));
        }
        self.txn(puts).await.map(drop)
    }

    /// Deletes up to [`BATCH`] keys.
    pub(crate) async fn delete(&self, keys: &[Vec<u8>]) -> Result<(), ApiError> {
        self.txn(keys.iter().map(|key| TxnOp::delete(key.clone(), None)).collect()).await.map(drop)
    }

    pub(crate) async fn leases(&self) -> Result<BTreeSet<i64>, ApiError> {
        let asking = async { self.session.quorum().await?.lease_client().leases().await };
        let found = self.call("LeaseLeases", asking).await?;
        Ok(found.leases().iter().map(etcd_client::LeaseStatus::id).collect())
    }

    /// Returns the seconds that a lease has left. The number is not positive if it has ended.
    pub(crate) async fn time_to_live(&self, id: i64) -> Result<i64, ApiError> {
        let asking =
            async { self.session.quorum().await?.lease_client().time_to_live(id, None).await };
        Ok(self.call("LeaseTimeToLive", asking).await?.ttl())
    }

    pub(crate) async fn grant(&self, id: i64, seconds: i64) -> Result<(), ApiError> {
        let options = Some(LeaseGrantOptions::new().with_id(id));
        let granting =
            async { self.session.quorum().await?.lease_client().grant(seconds, options).await };
        self.call("LeaseGrant", granting).await.map(drop)
    }

    async fn txn(&self, operations: Vec<TxnOp>) -> Result<etcd_client::TxnResponse, ApiError> {
        self.call("Txn", async { self.kv().await?.txn(Txn::new().and_then(operations)).await })
            .await
    }

    async fn kv(&self) -> Result<KvClient, Error> {
        Ok(self.session.quorum().await?.kv_client().max_decoding_message_size(LARGEST_ANSWER))
    }

    async fn call<T>(
        &self,
        name: &'static str,
        call: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, ApiError> {
        let answer = Deadline::after(self.timeout).bound(name, call).await;
        answer.map_err(|error| self.failed(name, &error))
    }

    fn failed(&self, call: &'static str, error: &ProbeError) -> ApiError {
        ApiError::new(call, self.member.clone(), classify::api_kind(error), error.to_string())
    }
}

fn at(revision: u64) -> GetOptions {
    GetOptions::new().with_revision(i64::try_from(revision).unwrap_or(i64::MAX))
}
