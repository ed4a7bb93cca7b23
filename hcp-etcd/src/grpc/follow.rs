//! [`Client::follow`]: keeps a discovered client up to date with the member list.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use futures_util::future::select_ok;
use jiff::Timestamp;
use tracing::info;

use super::discovery::{Discovered, discover};
use super::link::{Deadline, Link};
use super::origin::Origin;
use super::{Client, Inner, probe};
use crate::health::{ListedMember, ProbeError};
use crate::snapshot::restore::raised_revision;
use crate::topology::{ClusterId, EtcdUrl, Topology, TopologyMember};

/// The time after which a member without a usable address is looked for again.
const SEARCH_AGAIN: Duration = Duration::from_secs(60);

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

/// The answers of a member that has proved a quorum.
struct ProvedList {
    url: EtcdUrl,
    members: Vec<ListedMember>,
    revision: Option<u64>,
}

impl Client {
    /// Refreshes the member list and the addresses of a [discovered](Self::discover) client. Each
    /// clone is refreshed separately. A client that was created from a fixed member list with
    /// [`new`](Self::new) never changes.
    ///
    /// Only a member list that a quorum confirms is used. A removed member stays in the topology,
    /// so that a diagnosis reports the missing member. The member is forgotten when another member
    /// takes its place, after a restore that raises the revision, or, for all clones, after an
    /// [acceptance](crate::Acceptor).
    ///
    /// # Errors
    /// [`OtherCluster`] if the endpoints lead to another cluster. The client is then unchanged.
    pub async fn follow(&mut self) -> Result<(), OtherCluster> {
        let inner = Arc::clone(&self.inner);
        let Some(known) = &inner.origin else { return Ok(()) };
        inner.renew_tls().await;
        let listed = current_list(&inner).await;
        let lacks_address = inner.links.iter().any(|link| !link.has_address());
        let has_accepted_removal = inner.links.len() > known.list.len().max(known.expected());
        if listed.as_ref().is_some_and(|list| list.members == known.list)
            && !has_accepted_removal
            && !(lacks_address && known.at.elapsed() > SEARCH_AGAIN)
        {
            return Ok(());
        }
        let serving = listed.map(|list| list.url);
        let Some(mut found) = Box::pin(self.search(known, serving)).await else { return Ok(()) };
        if !known.may_become(&found.origin) {
            return Err(OtherCluster { was: known.cluster, is: found.origin.cluster });
        }
        found.origin.inherit(known);
        let members = found.origin.list.clone();
        let has_new_id = found.origin.cluster != known.cluster;
        let next = self.with_members(found);
        let Some(proved) = current_list(&next.inner).await else { return Ok(()) };
        *self = next;
        if members != known.list {
            info!(hosted_cluster = self.topology().name(), "the member list has changed");
            known.expect_at_least(members.len());
        }
        // An emptied member that forms its own cluster has a new id too, but no raised revision.
        let is_raised = proved.revision >= Some(raised_revision(0, Timestamp::UNIX_EPOCH));
        if has_new_id && is_raised && proved.members == members {
            self.forget_removed();
        }
        Ok(())
    }

    /// Stops missing the members that were removed.
    pub(crate) fn forget_removed(&mut self) {
        let Some(origin) = self.inner.origin.clone() else { return };
        let is_listed = |link: &&Link| is_listed(&link.member, &origin.list);
        let links: Vec<_> =
            self.inner.links.iter().filter(is_listed).filter_map(Link::anew).collect();
        origin.expect_only(links.len());
        if let Ok(topology) = Topology::new(links.iter().map(|link| link.member.clone())) {
            *self = self.with_members(Discovered { topology, links, origin });
        }
    }

    /// Finds the members again, also without a quorum. A client with a declared topology stays as it is.
    pub(crate) async fn discovered_again(&self) -> Self {
        let Some(known) = &self.inner.origin else { return self.clone() };
        let serving = current_list(&self.inner).await.map(|list| list.url);
        match Box::pin(self.search(known, serving)).await {
            Some(Discovered { topology, links, origin }) if origin.cluster == known.cluster => {
                Self::of_links(topology, links, self.inner.options.clone(), Some(origin))
            }
            _ => self.clone(),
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
        let missed = missed(self.topology().members(), topology.members(), origin.expected());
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

/// Returns the answers of the first member that proves a quorum.
async fn current_list(inner: &Inner) -> Option<ProvedList> {
    let deadline = Deadline::after(inner.options.call_timeout());
    let asking = inner.links.iter().map(|link| {
        Box::pin(async move {
            let session = inner.session(link).await?;
            let revision = probe::read(&session, deadline).await?.position.map(|at| at.revision);
            let mut members = probe::list(&session, deadline).await?;
            members.sort_by_key(|member| member.id);
            Ok::<_, ProbeError>(ProvedList {
                url: link.member.client_url.clone(),
                members,
                revision,
            })
        })
    });
    select_ok(asking.collect::<Vec<_>>()).await.ok().map(|(first, _)| first)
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
