//! [`Client::follow`]: keeps a discovered client up to date with the member list.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use futures_util::future::select_ok;
use tokio::time::Instant;
use tracing::info;

use super::discovery::{Discovered, discover};
use super::link::{Deadline, Link};
use super::{Client, FailedEndpoint, Inner, probe};
use crate::health::{ListedMember, ProbeError};
use crate::topology::{ClusterId, EtcdUrl, Topology, TopologyMember};

/// The time after which a member without a usable address is looked for again.
const SEARCH_AGAIN: Duration = Duration::from_secs(60);

/// The input and the result of a discovery.
#[derive(Clone)]
pub(super) struct Origin {
    endpoints: Vec<EtcdUrl>,
    pub(super) failed: Vec<FailedEndpoint>,
    cluster: ClusterId,
    list: Vec<ListedMember>,
    /// The number of members below which a removed member is missed.
    expected: usize,
    at: Instant,
}

/// The endpoints of a client lead to another cluster than before, at other addresses.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the endpoints lead to cluster {is}, and led to cluster {was} before; correct the endpoints, or restart this program to use the other cluster"
)]
pub struct OtherCluster {
    /// The id before.
    pub was: ClusterId,
    /// The id now.
    pub is: ClusterId,
}

impl Origin {
    pub(super) fn new(
        endpoints: Vec<EtcdUrl>,
        failed: Vec<FailedEndpoint>,
        cluster: ClusterId,
        mut list: Vec<ListedMember>,
    ) -> Self {
        list.sort_by_key(|member| member.id);
        let expected = usual_size(list.len());
        Self { endpoints, failed, cluster, list, expected, at: Instant::now() }
    }

    /// A restored cluster has new ids in the same place. A diagnosis reports that by itself.
    fn may_become(&self, next: &Self) -> bool {
        let has_place =
            |new: &ListedMember| self.list.iter().any(|old| old.peer_urls == new.peer_urls);
        self.cluster == next.cluster || next.list.iter().any(has_place)
    }
}

impl Client {
    /// Makes a [discovered](Self::discover) client use the present members and their addresses.
    /// Other clones keep theirs. A client with a declared topology never changes.
    ///
    /// Only a member list with a quorum counts. A removed member stays in the topology until
    /// another one takes its place, so a diagnosis names it.
    ///
    /// # Errors
    /// [`OtherCluster`] if the endpoints lead to another cluster. The client is then unchanged.
    pub async fn follow(&mut self) -> Result<(), OtherCluster> {
        let inner = Arc::clone(&self.inner);
        let Some(known) = &inner.origin else { return Ok(()) };
        inner.renew_tls().await;
        let listed = current_list(&inner).await;
        let lacks_address = inner.links.iter().any(|link| !link.has_address());
        if listed.as_ref().is_some_and(|(_, list)| *list == known.list)
            && !(lacks_address && known.at.elapsed() > SEARCH_AGAIN)
        {
            return Ok(());
        }
        let serving = listed.map(|(url, _)| url);
        let Some(mut found) = Box::pin(self.search(known, serving)).await else { return Ok(()) };
        if !known.may_become(&found.origin) {
            return Err(OtherCluster { was: known.cluster, is: found.origin.cluster });
        }
        found.origin.endpoints.clone_from(&known.endpoints);
        found.origin.expected = found.origin.expected.max(known.expected);
        let has_changed = found.origin.list != known.list;
        let next = self.with_members(found);
        if current_list(&next.inner).await.is_some() {
            if has_changed {
                info!(hosted_cluster = next.topology().name(), "the member list has changed");
            }
            *self = next;
        }
        Ok(())
    }

    /// Stops missing the members that were removed.
    pub(crate) fn forget_removed(&mut self) {
        let Some(mut origin) = self.inner.origin.clone() else { return };
        let is_listed = |link: &&Link| is_listed(&link.member, &origin.list);
        let links: Vec<_> =
            self.inner.links.iter().filter(is_listed).filter_map(Link::anew).collect();
        origin.expected = usual_size(links.len());
        if let Ok(topology) = Topology::new(links.iter().map(|link| link.member.clone())) {
            *self = self.with_members(Discovered { topology, links, origin });
        }
    }

    /// An endpoint may lead to a stranger by now, so a member that serves is also asked alone.
    async fn search(&self, known: &Origin, serving: Option<EtcdUrl>) -> Option<Discovered> {
        let mut options = self.inner.options.clone();
        options.tls.clone_from(&self.inner.tls.lock().unwrap_or_else(PoisonError::into_inner));
        let mut urls = known.endpoints.clone();
        urls.extend(serving.clone().filter(|url| !known.endpoints.contains(url)));
        match discover(urls, &options).await {
            Ok(found) => Some(found),
            Err(_) => discover(vec![serving?], &options).await.ok(),
        }
    }

    fn with_members(&self, Discovered { topology, mut links, origin }: Discovered) -> Self {
        let missed = missed(self.topology().members(), topology.members(), origin.expected);
        let missed = missed.into_iter().filter_map(|member| Link::new(member.clone()).ok());
        links.extend(missed);
        links.sort_by(|a, b| a.member.name.cmp(&b.member.name));
        let Ok(topology) = Topology::new(links.iter().map(|link| link.member.clone())) else {
            return self.clone();
        };
        let topology = topology.with_name(self.topology().name());
        let mut next = Self::of_links(topology, links, self.inner.options.clone(), Some(origin));
        if let Some(inner) = Arc::get_mut(&mut next.inner) {
            inner.clock = Arc::clone(&self.inner.clock);
        }
        next
    }
}

/// Returns the URL and the member list of the first member that proves a quorum.
async fn current_list(inner: &Inner) -> Option<(EtcdUrl, Vec<ListedMember>)> {
    let deadline = Deadline::after(inner.options.call_timeout());
    let asking = inner.links.iter().map(|link| {
        Box::pin(async move {
            let session = inner.session(link).await?;
            probe::read(&session, deadline).await?;
            let mut list = probe::list(&session, deadline).await?;
            list.sort_by_key(|member| member.id);
            Ok::<_, ProbeError>((link.member.client_url.clone(), list))
        })
    });
    select_ok(asking.collect::<Vec<_>>()).await.ok().map(|(first, _)| first)
}

/// Rounds down to an odd size, because an even one is usually the middle of a replacement.
const fn usual_size(members: usize) -> usize {
    members.saturating_sub(1) | 1
}

fn is_listed(member: &TopologyMember, list: &[ListedMember]) -> bool {
    list.iter().flat_map(|listed| &listed.peer_urls).any(|url| member.peer_url.is_same_as(url))
}

/// Returns the earlier members that are gone, as far as the cluster is smaller than expected.
fn missed<'a>(
    before: &'a [TopologyMember],
    now: &[TopologyMember],
    expected: usize,
) -> Vec<&'a TopologyMember> {
    let is_gone = |old: &&TopologyMember| {
        now.iter().all(|new| {
            new.name != old.name && new.client_url != old.client_url && new.peer_url != old.peer_url
        })
    };
    before.iter().filter(is_gone).take(expected.saturating_sub(now.len())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_member_is_missed_until_another_takes_its_place() {
        let members = |names: &str| -> Vec<_> {
            let of = |name| {
                TopologyMember::parse(
                    name,
                    &format!("http://{name}:1"),
                    &format!("http://{name}:2"),
                )
            };
            names.split(' ').map(|name| of(name).unwrap()).collect()
        };
        for (before, now, expected, gone) in [
            ("a b c", "a b", 3, "c"),
            ("a b c", "a b d", 3, ""),
            ("a b c d", "a b d", 3, ""),
            ("a", "a b c", 3, ""),
            ("a b c d e", "a b c", 5, "d e"),
        ] {
            let before = members(before);
            let found: Vec<_> = missed(&before, &members(now), expected)
                .iter()
                .map(|it| it.name.as_str())
                .collect();
            assert_eq!(found.join(" "), gone, "{now}");
        }
    }
}
