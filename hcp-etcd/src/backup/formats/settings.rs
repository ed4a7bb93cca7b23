//! [`Settings`]: the state of etcd that a snapshot has, and a recording lacks.

use std::collections::BTreeSet;
use std::fmt::Display;

use serde::{Deserialize, Serialize};

use crate::grpc::auth::AuthState;
use crate::health::{Alarm, ListedMember, MemberObservation};

/// Numbers that change with the users, the members and the alarms. `None` means unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::backup) struct Settings {
    pub(in crate::backup) auth: AuthState,
    /// A checksum of the names and peer URLs of the voters.
    pub(in crate::backup) members: Option<u32>,
    /// A checksum of the kinds of the raised alarms.
    pub(in crate::backup) alarms: Option<u32>,
}

impl Settings {
    pub(in crate::backup) fn of(member: &MemberObservation, auth: AuthState) -> Self {
        Self {
            auth,
            members: member.member_list.as_deref().ok().and_then(of_members),
            alarms: member.alarms.as_deref().ok().map(of_alarms),
        }
    }
}

/// A voter has no name until it has started, so the list is not final before that.
fn of_members(list: &[ListedMember]) -> Option<u32> {
    let voters = || list.iter().filter(|member| !member.is_learner);
    let members = voters().map(|member| (&member.name, member.peer_urls.join(",")));
    voters().all(ListedMember::is_started).then(|| members_checksum(members))
}

/// Returns the value of [`Settings::members`] for these names and peer URLs.
pub(in crate::backup) fn members_checksum(
    members: impl Iterator<Item = (impl Display, impl Display)>,
) -> u32 {
    checksum(members.map(|(name, urls)| format!("{name}={urls}\n")))
}

fn of_alarms(alarms: &[Alarm]) -> u32 {
    checksum(alarms.iter().map(|alarm| serde_json::json!(alarm.kind).to_string()))
}

fn checksum(lines: impl Iterator<Item = String>) -> u32 {
    let sorted: BTreeSet<_> = lines.collect();
    sorted.iter().fold(0, |sum, line| crc32c::crc32c_append(sum, line.as_bytes()))
}
