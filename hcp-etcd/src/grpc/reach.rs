//! Tells a member that is down from one that only this process cannot reach.

use crate::health::{MemberObservation, ProbeError, ProbeErrorKind as Kind};
use crate::topology::EtcdUrl;

use super::link::{Link, Reach};

/// Replaces the errors of members that were never reached by what the other members know.
pub(super) fn settle(links: &[Link], members: &mut [MemberObservation]) {
    for (index, link) in links.iter().enumerate().filter(|(_, link)| link.reach != Reach::Known) {
        let Err(error) = &members[index].status else { continue };
        let is_down = is_connected(&link.member.peer_url, members) == Some(false);
        let settled = match (is_down, &link.reach) {
            // A member that refuses the call has answered.
            _ if matches!(error.kind, Kind::IsLearner | Kind::LoginNeedsQuorum) => continue,
            (true, _) if !error.kind.is_ours() => continue,
            (true, Reach::Missing(why)) => ProbeError::isolated(why),
            (true, _) => ProbeError::isolated(error.kind.words()),
            (false, Reach::Missing(_)) => continue,
            (false, _) => {
                let why = format!("it advertises {}: {}", link.member.client_url, error.kind);
                ProbeError::new(Kind::OutOfReach, why)
            }
        };
        members[index] = MemberObservation::unanswered(link.member.name.clone(), &settled);
    }
}

/// Returns `true` if any member is connected to the one with this peer URL, and `None` if no member
/// tells its connections.
fn is_connected(peer_url: &EtcdUrl, members: &[MemberObservation]) -> Option<bool> {
    let reports = members.iter().filter_map(|witness| {
        let connected = witness.peers.as_ref()?.connected.as_ref()?;
        let mut list = witness.member_list.as_ref().ok()?.iter();
        let listed =
            list.find(|entry| entry.peer_urls.iter().any(|url| peer_url.is_same_as(url)))?;
        Some(connected.contains(&listed.id))
    });
    reports.max()
}
