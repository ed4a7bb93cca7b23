//! Decides whether etcd keeps its quorum without one machine.

use super::Diagnosis;
use crate::quorum::Quorum;
use crate::topology::EtcdUrl;

/// The reason why etcd cannot lose a machine now.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HostNeeded {
    /// No member has proved a quorum, or none answers.
    #[error(
        "etcd has proved no quorum; check its members, and the endpoints and certificates of this client"
    )]
    NoQuorum,
    /// Too few healthy voters would be left.
    #[error("without this machine, etcd would have {} healthy of {} voters, and it needs {}; repair the other members first", left.healthy, left.voters, left.size())]
    #[non_exhaustive]
    TooFew {
        /// The voters without the machine.
        left: Quorum,
    },
}

impl Diagnosis {
    /// Checks that etcd keeps its quorum while the machine with these names and addresses is down.
    ///
    /// A member runs there if its name or the host of a peer URL is among `names`. If no member
    /// does, the machine is assumed to have a healthy voter under another name.
    ///
    /// # Errors
    /// [`HostNeeded`] with the remedy.
    pub fn can_lose(&self, names: &[&str]) -> Result<(), HostNeeded> {
        let list =
            self.membership.as_ref().filter(|list| list.proved).ok_or(HostNeeded::NoQuorum)?;
        let is_here = |url: &String| {
            url.parse()
                .is_ok_and(|url: EtcdUrl| names.contains(&url.host().trim_matches(['[', ']'])))
        };
        let here = list
            .members
            .iter()
            .filter(|it| names.contains(&&*it.name) || it.peer_urls.iter().any(is_here));
        let ids: Vec<_> = here.map(|member| Some(member.id)).collect();
        let voters = self
            .members
            .iter()
            .filter(|member| ids.contains(&member.id) && member.is_healthy_voter());
        let mut left = self.quorum;
        left.healthy = left.healthy.saturating_sub(if ids.is_empty() { 1 } else { voters.count() });
        if left.is_kept() { Ok(()) } else { Err(HostNeeded::TooFew { left }) }
    }
}
