//! The record of a restore, and the state of the control plane that follows from it.

use std::collections::BTreeMap;

use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;
use hcp_etcd::snapshot::raised_revision;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;
use serde::{Deserialize, Serialize};

use super::ANEW;
use crate::runbooks::fitness::{ESSENTIAL, Etcd, Needs, working};
use crate::runbooks::journal::Record;
use crate::runbooks::refill::{Data, ETCD};
use crate::runbooks::workload::{API_SERVER, SERVERS, Workload, replicas_of};
use crate::runbooks::{LONGEST, RunbookError, refused};

/// The remedy if the members serve without their old data after an undo.
const LOST_BACK: &str = "save the volume of each member that does not answer, which may still have the data; then begin a new restore with `plan_anew`, and name its backup";

/// The values that a later process needs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::runbooks) struct Restore {
    pub(super) backup: Backup,
    /// `true` if a person has chosen the backup.
    pub(super) is_named: bool,
    /// The time at which etcd was stopped.
    pub(super) since: Timestamp,
    /// The revision at which the restored members start.
    revision: u64,
    /// The number of members of etcd that were ready before its stop.
    pub(super) ready: i32,
    /// The Deployments that had a ready pod before the run.
    pub(super) working: Vec<String>,
    /// `true` if the run is undone before any member could get other data.
    pub(super) is_untouched: bool,
    /// `true` if the run is undone after etcd was stopped.
    pub(super) has_stopped: bool,
    /// The state of etcd before its stop.
    pub(super) old: Etcd,
    /// The highest revision of the old data that the run has seen.
    highest: Option<u64>,
    /// The revision of the last write to the old data, if it is known.
    pub(super) last_write: Option<u64>,
    /// The generation of `kube-apiserver` after its last stop.
    pub(super) generation: Option<i64>,
    /// The number of earlier restores that this one has replaced.
    pub(super) attempts: u32,
    /// The history that the guard of etcd had before the run.
    pub(super) history: hcp_etcd::History,
}

impl Restore {
    /// Notes the state of the old data.
    pub(super) fn note(&mut self, old: Etcd) {
        (self.old, self.highest) = (old, self.highest.max(old.revision));
    }

    /// Sets the time of the restore, and the revision that follows from it.
    pub(super) fn stamp(&mut self, now: Timestamp) {
        // An earlier restore may have had a clock that was ahead.
        let latest = self.backup.revision.max(self.revision).max(self.highest.unwrap_or(0));
        (self.since, self.revision) = (now, raised_revision(latest, now));
    }

    pub(super) fn is_old(&self) -> bool {
        SystemClock.now().duration_since(self.since).unsigned_abs() > LONGEST
    }
}

impl Record<Restore> {
    /// Returns `true` if the old data could serve when the API servers were stopped.
    pub(super) fn had_quorum(&self) -> bool {
        self.work.old.revision.is_some() || self.work.ready > self.replicas_of(ETCD) / 2
    }

    /// Returns `true` if the run has begun, and etcd was stopped, or the plan was made, more than an hour ago.
    pub(super) fn is_old(&self) -> bool {
        self.done > 0 && self.work.is_old()
    }

    /// Returns the state that etcd must have before the API starts.
    pub(super) fn needs(&self) -> Needs<'_> {
        let Restore { highest, backup, has_stopped, .. } = &self.work;
        if !self.undo {
            Needs { writes: true, ..Needs::data(self.work.revision, ANEW) }
        } else if highest.is_some() || *has_stopped {
            Needs::data(highest.unwrap_or(backup.revision), LOST_BACK)
        } else {
            // The undo began before step 3, or etcd did not serve before the run.
            Needs::default()
        }
    }

    /// Returns the state in which the run may end. An undo cannot cure what was broken before.
    pub(super) fn goal(&self) -> Needs<'_> {
        let mut goal = self.needs();
        if !self.undo {
            goal.members = self.replicas_of(ETCD);
            goal.deployments.extend(ESSENTIAL.into_iter().filter(|it| self.replicas_of(it) > 0));
        }
        if !self.undo || self.had_quorum() {
            goal.deployments.extend(self.work.working.iter().map(String::as_str));
        }
        goal.writes |= self.work.old.revision.is_some() && !self.work.old.has_alarm;
        goal
    }

    pub(super) fn data(&self) -> Data<'_> {
        let replicas = self.replicas_of(ETCD);
        // With its old data, a majority can serve, though another member may have lost its volume since.
        let ready = if self.undo { self.work.ready.min(replicas / 2 + 1) } else { replicas };
        Data {
            run: format!("{}-{}", self.run, self.work.attempts),
            backup: &self.work.backup,
            revision: self.work.revision,
            undo: self.undo,
            replicas,
            ready,
        }
    }
}

/// Notes how the cluster is now.
pub(super) async fn begin(
    client: &Client,
    namespace: &str,
    uid: String,
    backup: Backup,
) -> Result<Record<Restore>, RunbookError> {
    let etcd = Workload::new(client, namespace, "StatefulSet", ETCD);
    let (mut replicas, ready) = (BTreeMap::new(), etcd.ready().await?);
    let essential = ESSENTIAL.map(|name| Workload::new(client, namespace, "Deployment", name));
    for workload in essential.into_iter().chain([etcd]) {
        let object = workload.get().await?;
        replicas.extend(object.map(|object| (workload.name.clone(), replicas_of(&object))));
    }
    for needed in SERVERS.into_iter().chain([ETCD]) {
        // Some clusters have no API server for OAuth.
        let is_optional = ![API_SERVER, ETCD].contains(&needed);
        if replicas.get(needed).map_or(!is_optional, |it| *it == 0) {
            return Err(refused(format!(
                "{needed} in {namespace} has no replicas, so it is unknown how many it must have afterwards; scale it up first"
            )));
        }
    }
    let (history, since) = (hcp_etcd::History::default(), SystemClock.now());
    Ok(Record::new(
        uid,
        replicas,
        Restore {
            revision: raised_revision(backup.revision, since),
            backup,
            is_named: false,
            since,
            ready,
            working: working(client, namespace).await?,
            is_untouched: false,
            has_stopped: false,
            old: Etcd::default(),
            highest: None,
            last_write: None,
            generation: None,
            attempts: 0,
            history,
        },
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn the_revision_rises_though_an_earlier_restore_had_a_fast_clock() {
        let old = 4_000_000_000_000_u64;
        let work = json!({
            "backup": super::super::choice::tests::backup(7), "is_named": false, "since": "2026-01-01T00:00:00Z",
            "ready": 3, "working": [], "is_untouched": false, "has_stopped": false, "attempts": 0, "revision": 7,
            "highest": old, "old": Etcd::default(), "history": hcp_etcd::History::default(),
        });
        let mut work: Restore = from_value(work).unwrap();
        work.stamp(work.since);
        assert!(work.revision > old);
    }
}
