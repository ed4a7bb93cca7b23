//! [`Origin`]: the input and the result of a discovery.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::time::Instant;

use super::FailedEndpoint;
use crate::health::ListedMember;
use crate::topology::{ClusterId, EtcdUrl};

#[derive(Clone)]
pub(super) struct Origin {
    pub(super) endpoints: Vec<EtcdUrl>,
    pub(super) failed: Vec<FailedEndpoint>,
    pub(super) cluster: ClusterId,
    pub(super) list: Vec<ListedMember>,
    pub(super) at: Instant,
    /// All clones of a client share this, so an acceptance reaches each of them.
    expected: Arc<AtomicUsize>,
}

impl Origin {
    pub(super) fn new(
        endpoints: Vec<EtcdUrl>,
        failed: Vec<FailedEndpoint>,
        cluster: ClusterId,
        mut list: Vec<ListedMember>,
    ) -> Self {
        list.sort_by_key(|member| member.id);
        let expected = Arc::new(usual_size(list.len()).into());
        Self { endpoints, failed, cluster, list, at: Instant::now(), expected }
    }

    /// A restored cluster has new ids in the same place. A diagnosis reports that by itself.
    pub(super) fn may_become(&self, next: &Self) -> bool {
        let has_place =
            |new: &ListedMember| self.list.iter().any(|old| old.peer_urls == new.peer_urls);
        self.cluster == next.cluster || next.list.iter().any(has_place)
    }

    /// Takes over the endpoints and the expected size of an earlier discovery.
    pub(super) fn inherit(&mut self, earlier: &Self) {
        self.endpoints.clone_from(&earlier.endpoints);
        self.expected = Arc::clone(&earlier.expected);
    }

    /// Returns the number of members below which a removed member is missed.
    pub(super) fn expected(&self) -> usize {
        self.expected.load(Ordering::Relaxed)
    }

    pub(super) fn expect_at_least(&self, members: usize) {
        self.expected.fetch_max(usual_size(members), Ordering::Relaxed);
    }

    pub(super) fn expect_only(&self, members: usize) {
        self.expected.store(usual_size(members), Ordering::Relaxed);
    }
}

/// Rounds down to an odd size, because an even one is usually the middle of a replacement.
const fn usual_size(members: usize) -> usize {
    members.saturating_sub(1) | 1
}
