//! [`Via`]: a call through a member that is proved to be in the expected cluster.

use std::sync::Arc;

use etcd_client::Client as EtcdClient;

use super::link::{Deadline, Session};
use super::{Inner, classify, probe};
use crate::health::{ListedMember, ProbeError, Status};
use crate::recovery::{ApiError, ApiErrorKind};
use crate::topology::{ClusterId, MemberId, MemberName, TopologyMember};

/// A member that is in the expected cluster, and the call that goes through it.
pub(super) struct Via<'a> {
    call: &'static str,
    pub(super) name: &'a MemberName,
    pub(super) session: Arc<Session>,
    pub(super) status: Status,
    pub(super) deadline: Deadline,
}

/// Returns the member with this name, if its own status names `cluster`.
pub(super) async fn session_in<'a>(
    inner: &Inner,
    call: &'static str,
    name: &'a MemberName,
    cluster: ClusterId,
) -> Result<Via<'a>, ApiError> {
    let failed = |error: &ProbeError| {
        ApiError::new(call, name.clone(), classify::api_kind(error), error.to_string())
    };
    let link = inner.links.iter().find(|link| link.member.name == *name).ok_or_else(|| {
        let message = "no known etcd member has that name; check the member's name";
        ApiError::new(call, name.clone(), ApiErrorKind::Fatal, message)
    })?;
    inner.renew_tls().await;
    let deadline = Deadline::after(inner.options.change_timeout);
    let session = inner.session(link).await.map_err(|error| failed(&error))?;
    let status = match probe::status(&session, deadline).await {
        Ok(status) => status,
        Err(error) => {
            let exact = session.explain(&error, deadline).await.unwrap_or(error);
            link.reset().await;
            return Err(failed(&exact));
        }
    };
    if status.cluster_id != cluster {
        let message = format!(
            "the member belongs to etcd cluster {}, not to the expected cluster {cluster}, so the \
             request was not sent; check that its client URL leads to the right cluster",
            status.cluster_id
        );
        return Err(ApiError::new(call, name.clone(), ApiErrorKind::Replan, message));
    }
    Ok(Via { call, name, session, status, deadline })
}

impl Via<'_> {
    /// Makes one call with the user's token, within the time limit.
    pub(super) async fn ask<T>(
        &self,
        call: impl AsyncFnOnce(&EtcdClient) -> Result<T, etcd_client::Error>,
    ) -> Result<T, ProbeError> {
        let answer = async { call(self.session.quorum().await?).await };
        match self.deadline.bound(self.call, answer).await {
            Ok(answer) => Ok(answer),
            Err(error) => {
                let exact = self.session.explain(&error, self.deadline).await;
                Err(exact.unwrap_or(error))
            }
        }
    }

    /// Returns the member list, as fresh as a linearizable read.
    pub(super) async fn members(&self) -> Result<Vec<ListedMember>, ApiError> {
        let fresh = async {
            probe::read(&self.session, self.deadline).await?;
            probe::list(&self.session, self.deadline).await
        };
        fresh.await.map_err(|error| self.failed(&error))
    }

    /// Returns the id of the learner with this peer URL, if there is one already. Fails if a voter has the URL.
    pub(super) async fn adopt(
        &self,
        member: &TopologyMember,
    ) -> Result<Option<MemberId>, ApiError> {
        let has_url = |listed: &&ListedMember| {
            listed.peer_urls.iter().any(|url| member.peer_url.is_same_as(url))
        };
        let members = self.members().await?;
        match members.iter().find(has_url) {
            None => Ok(None),
            Some(listed) if listed.is_learner => Ok(Some(listed.id)),
            Some(listed) => {
                let message = format!(
                    "no learner was added, because voting member {} already has the peer URL {}",
                    listed.id, member.peer_url
                );
                Err(self.error(ApiErrorKind::Replan, message))
            }
        }
    }

    pub(super) fn failed(&self, error: &ProbeError) -> ApiError {
        self.error(classify::api_kind(error), error.to_string())
    }

    pub(super) fn error(&self, kind: ApiErrorKind, message: impl Into<String>) -> ApiError {
        ApiError::new(self.call, self.name.clone(), kind, message)
    }
}
