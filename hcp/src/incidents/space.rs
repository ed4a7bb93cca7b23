//! etcd fills its quota or its claim.

use hcp_etcd::diagnosis::Urgency;

use super::words::{percent, size, some_of};
use super::{Incident, ObjectName, Reason, Topic};
use crate::NextAction;

/// The room for the write-ahead log: five files of 64 MB, and the next one.
const LOG_BYTES: u64 = 6 * 64_000_000;
/// Room for two full databases. A local volume can share a large disk with other data.
const AMPLE_BYTES: u64 = 16 << 30;
/// The free share in percent, and the free bytes, from which `hcpctl etcd maintain` defragments.
const WORTH_PERCENT: u64 = 45;
const WORTH_BYTES: u64 = 100 << 20;

/// The space of one member, in bytes.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberSpace {
    /// The name of the member. Its claim is `data-NAME`.
    pub member: String,
    /// The size of the database file, which counts against the quota.
    pub size: u64,
    /// The part of the file that is in use.
    pub in_use: u64,
    /// The size at which the member refuses writes.
    pub quota: Option<u64>,
    /// The capacity of its claim.
    pub capacity: Option<u64>,
    /// The free space of its volume, if it was measured. Otherwise the used space is estimated.
    pub free: Option<u64>,
}

impl MemberSpace {
    /// Creates the space of a member whose limits are not known yet.
    #[must_use]
    pub fn new(member: impl Into<String>, size: u64, in_use: u64) -> Self {
        Self { member: member.into(), size, in_use, quota: None, capacity: None, free: None }
    }

    fn share_of_quota(&self) -> u64 {
        self.quota.map_or(0, |quota| percent(self.size, quota))
    }

    /// Returns the share of the claim with `more` bytes beside the database and the log.
    fn share_of_claim(&self, more: u64) -> u64 {
        let Some(capacity) = self.capacity else { return 0 };
        let used = match self.free {
            Some(AMPLE_BYTES..) => return 0,
            Some(free) => capacity.saturating_sub(free),
            None => self.size.saturating_add(LOG_BYTES),
        };
        percent(used.saturating_add(more), capacity)
    }

    fn share(&self) -> u64 {
        self.share_of_quota().max(self.share_of_claim(0))
    }
}

const fn is_filling(percent: u64) -> bool {
    Urgency::of_space(percent).is_some()
}

/// Reports the fullest member, if it uses 75 % of its quota or of its claim.
///
/// HyperShift's default claim is as large as the quota, so the volume is full first.
#[must_use]
pub fn judge(namespace: &str, members: &[MemberSpace]) -> Option<Incident> {
    let fullest = members.iter().rev().max_by_key(|member| member.share())?;
    let reason = match Urgency::of_space(fullest.share())? {
        Urgency::Critical => Reason::EtcdNearlyFull,
        _ => Reason::EtcdFilling,
    };
    let free = fullest.size.saturating_sub(fullest.in_use);
    let is_fragmented = free >= WORTH_BYTES && percent(free, fullest.size) >= WORTH_PERCENT;
    // A defragmentation writes a second file, and then replaces the first.
    let has_room = fullest.share_of_claim(fullest.in_use) < 100;
    let is_small = fullest.capacity.is_some_and(|bytes| fullest.quota.is_none_or(|q| bytes < q));
    // Other files fill the volume, such as the old data that a restore has kept.
    let is_crowded = fullest.free.is_some() && !is_filling(fullest.share_of_quota());
    let action = match (is_fragmented, has_room) {
        // A single member would stop the API meanwhile.
        (true, true) if members.len() > 1 => NextAction::MaintainEtcd,
        (true, false) => NextAction::ExpandClaim,
        _ if is_small || is_crowded => NextAction::ExpandClaim,
        _ => NextAction::MeasureEtcd,
    };
    let claim = format!("data-{}", fullest.member);
    let object = match action {
        NextAction::ExpandClaim => ObjectName::new("PersistentVolumeClaim", namespace, &claim),
        _ => ObjectName::new("StatefulSet", namespace, "etcd"),
    };

    let mut lines = vec![match fullest.quota {
        Some(quota) => format!(
            "{} has {}, which is {} % of its quota of {}; at 100 %, etcd refuses writes",
            fullest.member,
            size(fullest.size),
            fullest.share_of_quota(),
            size(quota)
        ),
        None => format!("{} has {}", fullest.member, size(fullest.size)),
    }];
    if let Some(capacity) = fullest.capacity.filter(|_| is_filling(fullest.share_of_claim(0))) {
        lines.push(format!(
            "{} {} % of the claim {claim} ({}); on a full volume, etcd stops",
            if fullest.free.is_some() {
                "all files use"
            } else {
                "with its write-ahead log, that is about"
            },
            fullest.share_of_claim(0),
            size(capacity)
        ));
    }
    let obstacle = if has_room {
        ""
    } else {
        ", but the claim has no room for the temporary copy of the database"
    };
    lines.push(format!("a defragmentation would free {}{obstacle}", size(free)));
    let filling = members.iter().filter(|member| is_filling(member.share()));
    let found = Incident::new(reason, object, &lines, Topic::Space);
    Some(found.with(filling.map(|space| &space.member)).then(action))
}

/// Reports members that have stopped with a full disk. Their data are intact.
#[must_use]
pub fn judge_stopped(namespace: &str, members: &[&str]) -> Option<Incident> {
    let claims: Vec<_> = members.iter().map(|member| format!("data-{member}")).collect();
    let object = ObjectName::new("PersistentVolumeClaim", namespace, claims.first()?);
    let lines = [
        format!("full volumes have stopped {}", some_of(members)),
        format!(
            "expand the claims {}; a full volume keeps its data, so etcd needs no restore from a \
             backup unless something else has failed too",
            some_of(&claims)
        ),
    ];
    let found = Incident::new(Reason::EtcdNearlyFull, object, &lines, Topic::FullVolume);
    Some(found.with(claims).then(NextAction::ExpandClaim))
}
