//! [`KnownBug`]: faults of released versions of etcd that can harm data or the member list.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::health::Observation;
use crate::version::parse;

/// A bug in a member's version of etcd. Upgrade etcd to fix it; the planner ignores it.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KnownBug {
    /// A crash can lose writes, or make the members differ.
    CrashLosesWrites,
    /// A crash during a compaction can lower the revision.
    RevisionDecreases,
    /// A compaction can hide a deletion from a watch.
    WatchMissesDeletion,
    /// A defragmentation can corrupt a member that receives a snapshot.
    DefragmentationCorrupts,
    /// The database can list promoted members as learners, and removed ones as members. An upgrade to 3.6 then fails.
    StaleMemberList,
}

impl KnownBug {
    const ALL: [Self; 5] = [
        Self::CrashLosesWrites,
        Self::RevisionDecreases,
        Self::WatchMissesDeletion,
        Self::DefragmentationCorrupts,
        Self::StaleMemberList,
    ];

    /// Returns the known bugs of a version such as `3.5.12`. A vendor may have fixed some of them without a new number.
    #[must_use]
    pub fn of(version: &str) -> Vec<Self> {
        let Some([3, minor, patch]) = parse(version) else { return Vec::new() };
        let is_open = |bug: &Self| bug.fixes().iter().any(|fix| fix.0 == minor && patch < fix.1);
        Self::ALL.into_iter().filter(is_open).collect()
    }

    /// Returns the known bugs of all members that have answered.
    pub(super) fn among(observation: &Observation) -> BTreeSet<Self> {
        let answers = observation.members.iter().filter_map(|member| member.status.as_ref().ok());
        answers.flat_map(|status| Self::of(&status.version)).collect()
    }

    /// Returns the minor version and the patch of each first release with the fix. Source: etcd's changelog.
    const fn fixes(self) -> &'static [(u32, u32)] {
        match self {
            Self::CrashLosesWrites => &[(5, 6)],
            Self::RevisionDecreases => &[(5, 14)],
            Self::WatchMissesDeletion => &[(5, 16)],
            Self::DefragmentationCorrupts => &[(5, 23), (6, 5)],
            Self::StaleMemberList => &[(5, 26)],
        }
    }
}

impl fmt::Display for KnownBug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let effect = match self {
            Self::CrashLosesWrites => "a crash can lose writes",
            Self::RevisionDecreases => "a crash during a compaction can lower the revision",
            Self::WatchMissesDeletion => "a compaction can hide a deletion from a watch",
            Self::DefragmentationCorrupts => {
                "a defragmentation can corrupt a member that receives a snapshot"
            }
            Self::StaleMemberList => {
                "a stale member list in the database can break an upgrade to 3.6"
            }
        };
        let fixes: Vec<_> =
            self.fixes().iter().map(|(minor, patch)| format!("3.{minor}.{patch}")).collect();
        write!(f, "{effect}; fixed in {}", fixes.join(" and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DiagnosisPolicy, History, diagnose};

    #[test]
    fn a_bug_ends_with_the_release_that_fixes_it() {
        for (version, expected) in [
            ("3.5.5", &KnownBug::ALL[..]),
            ("3.5.12", &KnownBug::ALL[1..]),
            ("3.5.14", &KnownBug::ALL[2..]),
            ("3.5.18", &KnownBug::ALL[3..]),
            ("3.5.25", &[KnownBug::StaleMemberList]),
            ("3.5.26", &[]),
            ("3.6.4", &[KnownBug::DefragmentationCorrupts]),
            ("3.7.0", &[]),
            ("", &[]),
        ] {
            assert_eq!(KnownBug::of(version), expected, "{version}");
        }
    }

    #[test]
    fn a_diagnosis_names_the_bugs_of_its_oldest_member() {
        let mut seen: Observation =
            serde_json::from_str(include_str!("../../tests/data/one-member-lost.json")).unwrap();
        seen.members[1].status.as_mut().unwrap().version = "3.5.25".to_owned();
        let diagnosis = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        assert_eq!(diagnosis.known_bugs, [KnownBug::StaleMemberList].into());
        assert!(diagnosis.to_string().contains("fixed in 3.5.26"), "{diagnosis}");
    }
}
