//! Decides whether etcd keeps its quorum without one machine.

use super::Diagnosis;
use crate::health::ListedMember;
use crate::quorum::Quorum;
use crate::topology::EtcdUrl;

/// The reason why etcd cannot lose a machine now.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HostNeeded {
    /// No member has proved a quorum, or none answers.
    #[error(
        "etcd has not confirmed a quorum; check its members, and the endpoints and certificates of this client"
    )]
    NoQuorum,
    /// Too few healthy voters would be left.
    #[error("without this machine, etcd would have {} healthy of {} voters, and it needs {}; repair or add other members first", left.healthy, left.voters, left.size())]
    #[non_exhaustive]
    TooFew {
        /// The voters without the machine.
        left: Quorum,
    },
}

/// The place of a member, seen from the machine that is to go down.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberPlace {
    /// The member runs on the machine.
    Here,
    /// The member is known to run on another machine.
    Elsewhere,
    /// The machine of the member was not found.
    Unknown,
}

impl ListedMember {
    /// Returns the host of each peer URL, without the brackets of an IPv6 address.
    pub fn peer_hosts(&self) -> impl Iterator<Item = String> {
        let urls = self.peer_urls.iter().filter_map(|url| url.parse::<EtcdUrl>().ok());
        urls.map(|url| url.host().trim_matches(['[', ']']).to_owned())
    }

    /// Returns `true` if the member's name or the host of a peer URL is among the names of a machine.
    #[must_use]
    pub fn runs_on(&self, names: &[&str]) -> bool {
        names.contains(&&*self.name) || self.peer_hosts().any(|host| names.contains(&&*host))
    }
}

impl Diagnosis {
    /// Checks that etcd keeps its quorum while the machine with these names and addresses is down.
    ///
    /// A member runs there if its name or the host of a peer URL is among `names`. If no member
    /// does, the machine is assumed to have a healthy voter under another name. For members in pods,
    /// use [`Self::can_lose_members`].
    ///
    /// # Errors
    /// [`HostNeeded`] with the remedy.
    pub fn can_lose(&self, names: &[&str]) -> Result<(), HostNeeded> {
        self.can_lose_members(|member| {
            if member.runs_on(names) { MemberPlace::Here } else { MemberPlace::Unknown }
        })
    }

    /// Checks that etcd keeps its quorum without the members of one machine.
    ///
    /// A member that is down already is not subtracted again. If no member is known to be there, and
    /// the place of a healthy voter is unknown, the machine is assumed to have one such voter.
    ///
    /// # Errors
    /// [`HostNeeded`] with the remedy.
    pub fn can_lose_members(
        &self,
        place_of: impl Fn(&ListedMember) -> MemberPlace,
    ) -> Result<(), HostNeeded> {
        let list =
            self.membership.as_ref().filter(|list| list.proved).ok_or(HostNeeded::NoQuorum)?;
        let at = |place| -> Vec<_> {
            let members = list.members.iter().filter(|member| place_of(member) == place);
            members.map(|member| Some(member.id)).collect()
        };
        let voters = |ids: &[_]| {
            let members = self.members.iter().filter(|member| ids.contains(&member.id));
            members.filter(|member| member.is_healthy_voter()).count()
        };
        let here = at(MemberPlace::Here);
        let mut left = self.quorum;
        let unplaced = left.healthy.saturating_sub(voters(&at(MemberPlace::Elsewhere)));
        let stopped = if here.is_empty() { unplaced.min(1) } else { voters(&here) };
        left.healthy = left.healthy.saturating_sub(stopped);
        if left.is_kept() { Ok(()) } else { Err(HostNeeded::TooFew { left }) }
    }
}
