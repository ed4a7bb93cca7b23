//! [`Change`]: decides whether etcd needs a backup before the scheduled one. Pure.

use jiff::Timestamp;

use crate::backup::Backup;
use crate::backup::formats::settings::Settings;
use crate::backup::history::census::{has_recovered, is_mass_deletion};
use crate::topology::ClusterId;

/// The present state of etcd, as far as a manifest has it too.
#[derive(Debug, Clone, Copy)]
pub(super) struct EtcdState {
    /// A backup from after this time has the state.
    pub(super) at: Timestamp,
    pub(super) cluster_id: ClusterId,
    pub(super) revision: u64,
    /// `None` if the keys were not counted.
    pub(super) keys: Option<u64>,
    /// The number of keys without a lease before a recent sharp fall, or 0. No backup may have them.
    pub(super) keys_before_fall: u64,
    pub(super) settings: Settings,
}

/// A reason for an extra backup. The store then judges what has happened to the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// Data may have been lost or restored, or may have come back.
    History,
    /// Most keys are gone, or are back after a mass deletion.
    Keys,
    Users,
    Members,
    Alarms,
}

impl EtcdState {
    pub(super) fn change_since(&self, newest: &Backup) -> Option<Change> {
        let now = self.settings;
        let stored = newest.source().settings.unwrap_or_default();
        let may_be_back = newest
            .open_loss()
            .is_some_and(|loss| newest.revision < loss.revision && loss.revision <= self.revision);
        if self.cluster_id != newest.cluster_id || self.revision < newest.revision || may_be_back {
            Some(Change::History)
        } else if self.has_other_keys(newest) {
            Some(Change::Keys)
        } else if is_new(now.auth.revision, stored.auth.revision)
            || is_new(now.auth.needs_login, stored.auth.needs_login)
        {
            Some(Change::Users)
        } else if is_new(now.members, stored.members) {
            Some(Change::Members)
        } else {
            is_new(now.alarms, stored.alarms).then_some(Change::Alarms)
        }
    }

    fn has_other_keys(&self, newest: &Backup) -> bool {
        let Some(keys) = self.keys.filter(|_| self.revision > newest.revision) else {
            return false;
        };
        let are_back = newest.open_deletion().is_some_and(|deletion| {
            has_recovered(deletion.keys, keys) && !has_recovered(deletion.keys, newest.keys)
        });
        let is_halved = newest.keys.saturating_sub(keys) >= newest.keys.div_ceil(2).max(10);
        is_halved || are_back || is_mass_deletion(self.keys_before_fall, keys)
    }
}

/// A backup that does not know a value may lack it.
fn is_new<T: PartialEq + Copy>(now: Option<T>, stored: Option<T>) -> bool {
    now.is_some() && now != stored
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    /// It has revision 4, and a loss at revision 7.
    const MANIFEST: &str =
        include_str!("../../../../tests/data/released/store-lost/main/20270102T144855.110Z.json");

    fn change(keys: u64, stored: &Value, edit: impl Fn(&mut EtcdState)) -> Option<Change> {
        let mut manifest: Value = MANIFEST.parse().unwrap();
        manifest["keys"] = keys.into();
        manifest["source"]["settings"] = stored.clone();
        let backup: Backup = from_value(manifest).unwrap();
        let Backup { time, cluster_id, revision, .. } = backup;
        let mut state = EtcdState {
            at: time,
            cluster_id,
            revision,
            keys: None,
            keys_before_fall: 0,
            settings: Settings::default(),
        };
        edit(&mut state);
        state.change_since(&backup)
    }

    #[test]
    fn a_setting_that_the_backup_is_not_known_to_have_is_a_change() {
        let stored =
            json!({ "auth": { "revision": 3, "needs_login": false }, "members": 1, "alarms": 0 });
        for (now, stored, expected) in [
            (stored.clone(), &stored, None),
            (json!({}), &stored, None),
            (json!({ "auth": { "revision": 4 } }), &stored, Some(Change::Users)),
            (json!({ "auth": { "needs_login": true } }), &stored, Some(Change::Users)),
            (json!({ "members": 2 }), &stored, Some(Change::Members)),
            (json!({ "alarms": 2 }), &stored, Some(Change::Alarms)),
            (json!({ "alarms": 0 }), &Value::Null, Some(Change::Alarms)),
        ] {
            let found =
                change(3, stored, |state| state.settings = from_value(now.clone()).unwrap());
            assert_eq!(found, expected, "{now}");
        }
    }

    #[test]
    fn a_mass_deletion_has_ten_keys_and_half_of_all() {
        for (before, now, expected) in
            [(9, 0, false), (10, 0, true), (101, 51, false), (100, 50, true), (20, 90, false)]
        {
            let found = change(before, &Value::Null, |state| {
                state.keys = Some(now);
                state.revision += 1;
            });
            assert_eq!(found, expected.then_some(Change::Keys), "{before} {now}");
        }
    }

    #[test]
    fn a_revision_that_falls_or_reaches_that_of_the_lost_data_is_a_change() {
        for (revision, expected) in [(3, true), (4, false), (6, false), (7, true)] {
            let found = change(3, &Value::Null, |state| state.revision = revision);
            assert_eq!(found, expected.then_some(Change::History), "{revision}");
        }
    }
}
