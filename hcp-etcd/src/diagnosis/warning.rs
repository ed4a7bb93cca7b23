//! [`Warning`]: a cluster that serves is running out of space, or its certificates expire.

use std::fmt;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::Diagnosis;
use crate::health::bytes;
use crate::time::whole_seconds;
use crate::topology::MemberName;

/// The time before its end from which a certificate is critical, and from which any other is reported.
const CRITICAL: SignedDuration = SignedDuration::from_hours(3 * 24);
const OVERDUE: SignedDuration = SignedDuration::from_hours(25 * 24);
/// The time before its end from which even a short-lived certificate is critical.
const IMMINENT: SignedDuration = SignedDuration::from_hours(2);

/// A coming outage. `Display` ends with the remedy.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "id", rename_all = "kebab-case")]
pub enum Warning {
    /// A member has filled most of its quota.
    #[non_exhaustive]
    Space {
        /// The fullest member.
        member: MemberName,
        /// The size of its database file in bytes.
        size: u64,
        /// The bytes that a defragmentation would free.
        free: u64,
        /// Its quota in bytes.
        quota: u64,
        /// The urgency.
        urgency: Urgency,
    },
    /// A certificate expires soon.
    #[non_exhaustive]
    Certificate {
        /// The certificate, such as "the CA".
        what: String,
        /// Its end.
        expires: Timestamp,
        /// The urgency.
        urgency: Urgency,
    },
}

/// The time that is left to act on a [`Warning`].
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Urgency {
    /// Act within days.
    Soon,
    /// Act now.
    Critical,
}

impl Urgency {
    /// Judges the used share of a quota or a volume, in percent: 75 is reported, and 90 is critical.
    #[must_use]
    pub const fn of_space(percent: u64) -> Option<Self> {
        match percent {
            ..75 => None,
            75..90 => Some(Self::Soon),
            90.. => Some(Self::Critical),
        }
    }

    /// Judges a certificate whose issuer is unknown. The last three days are critical.
    #[must_use]
    pub fn of_certificate(begins: Timestamp, ends: Timestamp, now: Timestamp) -> Option<Self> {
        let left = ends.duration_since(now);
        if left < CRITICAL {
            return Some(Self::Critical);
        }
        // Issuers such as Let's Encrypt renew after two thirds of a life of weeks.
        (left < OVERDUE.min(ends.duration_since(begins) / 5)).then_some(Self::Soon)
    }
}

impl Warning {
    /// Returns the urgency.
    #[must_use]
    pub const fn urgency(&self) -> Urgency {
        match self {
            Self::Space { urgency, .. } | Self::Certificate { urgency, .. } => *urgency,
        }
    }

    /// Judges the fullest member. `quota` counts for members that have not told theirs.
    pub(crate) fn of_space(diagnosis: &Diagnosis, quota: Option<u64>) -> Option<Self> {
        // An alarm is no longer a warning.
        let members = diagnosis.members.iter().rev().filter(|_| diagnosis.alarms.is_empty());
        let shares = members.filter_map(|member| {
            let space = member.space?;
            let quota = space.quota.or(quota)?;
            Some((space.size.saturating_mul(100).checked_div(quota)?, &member.name, space, quota))
        });
        let (percent, member, space, quota) = shares.max_by_key(|(percent, ..)| *percent)?;
        let (size, free, urgency) = (space.size, space.free(), Urgency::of_space(percent)?);
        Some(Self::Space { member: member.clone(), size, free, quota, urgency })
    }

    /// A certificate that lasts only days is always near its end, so it counts only if it is overdue.
    pub(crate) fn of_certificate(
        what: String,
        (begins, ends): (Timestamp, Timestamp),
        now: Timestamp,
    ) -> Option<Self> {
        let is_late = ends.duration_since(now) < IMMINENT.max(ends.duration_since(begins) / 5);
        let urgency = Urgency::of_certificate(begins, ends, now).filter(|_| is_late)?;
        Some(Self::Certificate { what, expires: ends, urgency })
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Space { member, size, free, quota, .. } => write!(
                f,
                "{member} has a database of {}, which is {} % of its quota; at 100 %, etcd refuses \
                 writes. A defragmentation would free {}; if that is not enough, compact, delete \
                 keys, or raise --quota-backend-bytes",
                bytes(*size),
                size.saturating_mul(100) / quota.max(&1),
                bytes(*free)
            ),
            Self::Certificate { what, expires, .. } => {
                write!(f, "{what} expires at {}; renew it", whole_seconds(*expires))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_reported_when_its_renewal_is_overdue() {
        let at = |hours| Timestamp::UNIX_EPOCH + SignedDuration::from_hours(hours);
        for (life, left, expected) in [
            (8760, 700, None),
            (8760, 500, Some(Urgency::Soon)),
            (8760, 1, Some(Urgency::Critical)),
            (8760, -1, Some(Urgency::Critical)),
            (24, 9, None),
            (24, 4, Some(Urgency::Critical)),
            (1, 1, Some(Urgency::Critical)),
        ] {
            let found = Warning::of_certificate(String::new(), (at(0), at(life)), at(life - left));
            assert_eq!(found.as_ref().map(Warning::urgency), expected, "{left} of {life}");
        }
    }
}
