//! Decides whether a host joins the last restore in the store, or begins another one. Pure.

use jiff::Timestamp;

use super::RestoreRefusal;
use crate::backup::formats::run::{SharedRun, is_under_way};
use crate::topology::MemberName;

/// The state of the data that a restore has given to a member.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum RestoredData {
    /// The member has other data, or none.
    #[default]
    Absent,
    /// etcd has not served the data yet.
    Unused,
    /// etcd has served the data, and no client has written to them.
    Served,
    /// The data have later writes, or are damaged.
    Changed,
}

/// The facts of one host about that restore.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(in crate::backup) struct Facts {
    pub(in crate::backup) is_same_request: bool,
    pub(in crate::backup) anew: bool,
    pub(in crate::backup) held: RestoredData,
    /// The store has a backup from after the restore.
    pub(in crate::backup) is_backed_up: bool,
    /// This member runs, and the store knows of no loss or mass deletion since the restore.
    pub(in crate::backup) serves_well: bool,
    pub(in crate::backup) others_run: bool,
}

impl Facts {
    /// Returns `true` if the same command only repeats the restore. A restore is over once etcd has
    /// used its data, so the same command for a stopped member then means a second disaster.
    pub(in crate::backup) const fn is_repeat(self) -> bool {
        match self.held {
            RestoredData::Absent => false,
            RestoredData::Unused => !self.is_backed_up || self.others_run || self.serves_well,
            RestoredData::Served | RestoredData::Changed => self.serves_well,
        }
    }
}

impl SharedRun {
    pub(in crate::backup) fn missing(&self) -> Vec<MemberName> {
        let names = self.run.members.iter().map(|(name, _)| name);
        names.filter(|name| !self.done.contains(name)).cloned().collect()
    }

    /// Returns `true` if the member joins this restore, and `false` if it begins another one.
    pub(in crate::backup) fn is_joined_by(
        &self,
        member: &MemberName,
        facts: Facts,
        now: Timestamp,
    ) -> Result<bool, RestoreRefusal> {
        let (missing, is_recent) = (self.missing(), is_under_way(self.run.began, now));
        let is_used = matches!(facts.held, RestoredData::Served | RestoredData::Changed);
        let is_open = !missing.is_empty() && is_recent && !facts.is_backed_up && !is_used;
        // All hosts get the same command line, so only the first one begins anew.
        let is_awaited =
            facts.is_same_request && missing.contains(member) && (is_open || facts.others_run);
        match () {
            () if is_awaited => Ok(true),
            () if facts.anew => Ok(false),
            () if facts.is_same_request && facts.is_repeat() => is_recent
                .then_some(true)
                .ok_or(RestoreRefusal::RestoredEarlier { began: self.run.began }),
            () if is_open && !facts.is_same_request => Err(self.run.other_request()),
            () => Ok(false),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::backup::formats::run::Run;
    use crate::time::after;

    /// The frozen record of format 1.
    const RECORD: &str = include_str!("../../../../tests/data/released/000001.restore");

    #[test]
    fn a_host_joins_only_a_restore_that_waits_for_it() {
        let record: serde_json::Value = serde_json::from_str(RECORD).unwrap();
        let run: Run = serde_json::from_value(record["record"].clone()).unwrap();
        let names: Vec<_> = run.members.iter().map(|(name, _)| name.clone()).collect();
        let same = Facts { is_same_request: true, ..Facts::default() };
        let (other, here) = (Facts::default(), Facts { held: RestoredData::Unused, ..same });
        for (case, done, member, facts, hours, expected) in [
            ("the second host", 1, 1, same, 0, Some(true)),
            ("the second host, anew", 1, 1, Facts { anew: true, ..same }, 0, Some(true)),
            ("the first host again", 1, 0, here, 0, Some(true)),
            ("the first host, anew", 1, 0, Facts { anew: true, ..here }, 0, Some(false)),
            ("other arguments", 1, 1, other, 0, None),
            ("other arguments, anew", 1, 1, Facts { anew: true, ..other }, 0, Some(false)),
            ("other arguments after the end", 3, 1, other, 0, Some(false)),
            ("the data are lost again", 3, 0, same, 0, Some(false)),
            ("a late host", 2, 2, Facts { others_run: true, ..same }, 99, Some(true)),
            ("the next disaster", 2, 2, same, 99, Some(false)),
            (
                "the next disaster on that day",
                2,
                2,
                Facts { is_backed_up: true, ..same },
                1,
                Some(false),
            ),
            (
                "a second disaster",
                3,
                0,
                Facts { held: RestoredData::Changed, ..same },
                0,
                Some(false),
            ),
            ("the others have served", 3, 0, Facts { is_backed_up: true, ..here }, 0, Some(false)),
            (
                "etcd serves",
                3,
                0,
                Facts { held: RestoredData::Changed, serves_well: true, ..same },
                0,
                Some(true),
            ),
            ("the same command next week", 3, 0, here, 99, None),
        ] {
            let now = after(run.began, Duration::from_secs(hours * 3600));
            let shared = SharedRun::new(run.clone(), names[..done].to_vec(), Vec::new());
            assert_eq!(shared.is_joined_by(&names[member], facts, now).ok(), expected, "{case}");
        }
    }
}
