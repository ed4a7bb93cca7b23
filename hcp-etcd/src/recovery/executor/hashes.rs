//! [`Hashes`]: the last comparison of the stores, and the events that end its validity.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;

use crate::health::{AlarmKind, HashKv, MemberObservation, Observation, ProbeError};
use crate::recovery::difference::differ;
use crate::time::after;
use crate::topology::{MemberId, MemberName};

/// The time for which a comparison of contents counts.
const COMPARISON_MAX_AGE: Duration = Duration::from_secs(10 * 60);

/// The latest comparison of the members' contents. It counts for some minutes, so that stores are not hashed before
/// each step.
#[derive(Debug, Default)]
pub(super) struct Hashes {
    pub(super) at: Option<Timestamp>,
    /// `true` if the CORRUPT alarm was raised at that time, and at each observation since.
    is_alarmed: bool,
    by_member: BTreeMap<MemberName, (Incarnation, HashKv)>,
    /// The members that served, but gave no hash. A light probe must not call them healthy again.
    failed: BTreeMap<MemberName, (Incarnation, ProbeError)>,
}

/// The id and the process with which a member answers.
type Incarnation = (MemberId, Option<String>);

impl Hashes {
    pub(super) fn differ(&self) -> bool {
        differ(self.by_member.values().map(|(_, hash)| hash))
    }

    pub(super) fn has_failed(&self) -> bool {
        !self.failed.is_empty()
    }

    pub(super) fn expires_soon(&self, now: Timestamp) -> bool {
        self.at.is_some_and(|at| now >= after(at, COMPARISON_MAX_AGE * 9 / 10))
    }

    /// Returns `true` if members differed, and one has restarted since. A person may have given it good data.
    pub(super) fn may_be_repaired(&self, observation: &Observation) -> bool {
        let runs = |name| observation.member(name).and_then(incarnation);
        let mut members = self.by_member.iter();
        self.differ()
            && members
                .any(|(name, (ran, _))| runs(name).is_some_and(|now| now.0 == ran.0 && now != *ran))
    }

    /// Keeps the hashes of an observation. If it has none, adds those of an earlier one.
    pub(super) fn complete(&mut self, observation: &mut Observation, now: Timestamp) {
        let mut alarms = observation.members.iter().flat_map(|m| m.alarms.iter().flatten());
        let is_alarmed = alarms.any(|alarm| alarm.kind == AlarmKind::Corrupt);
        if !self.differ() {
            if is_alarmed && !self.is_alarmed {
                // The members agreed then, but etcd has found a difference since.
                *self = Self::default();
            }
            // After a crash, or a time without its leader, a member may have other contents. But if members differ, this
            // counts until the next comparison, so that a bad member is replaced although it restarts.
            let runs_on = |name: &MemberName, ran: &Incarnation| {
                observation
                    .member(name)
                    .filter(|member| member.read.is_ok())
                    .and_then(incarnation)
                    .as_ref()
                    == Some(ran)
            };
            self.by_member.retain(|name, (ran, _)| runs_on(name, ran));
        }
        self.is_alarmed &= is_alarmed;
        if observation.members.iter().any(|member| member.hash.is_some()) {
            let hashed = observation.members.iter().filter_map(|member| {
                let hash = member.hash.as_ref()?.as_ref().ok()?;
                Some((member.name.clone(), (incarnation(member)?, *hash)))
            });
            let serving = observation.members.iter().filter(|member| member.read.is_ok());
            let failed = serving.filter_map(|member| {
                let error = member.hash.clone()?.err()?;
                Some((member.name.clone(), (incarnation(member)?, error)))
            });
            *self = Self {
                at: Some(now),
                is_alarmed,
                by_member: hashed.collect(),
                failed: failed.collect(),
            };
            return;
        }
        if self.at.is_some_and(|at| at <= now && now < after(at, COMPARISON_MAX_AGE)) {
            for member in &mut observation.members {
                let id = member.status.as_ref().ok().map(|status| status.member_id);
                let hashed = self.by_member.get(&member.name);
                let hashed = hashed.filter(|((was, _), _)| Some(*was) == id);
                member.hash = hashed.map(|(_, hash)| Ok(*hash));
            }
        }
        for member in &mut observation.members {
            if let Some((ran, error)) = self.failed.get(&member.name)
                && incarnation(member).as_ref() == Some(ran)
            {
                member.hash = Some(Err(error.clone()));
            }
        }
    }
}

/// Returns the id and the process of a member, or `None` if it does not answer.
fn incarnation(member: &MemberObservation) -> Option<Incarnation> {
    let process = member.process.as_ref().map(|process| process.process_id.clone());
    Some((member.status.as_ref().ok()?.member_id, process))
}
