//! Finds the problems of a cluster's backups.

use hcp_core::jiff::Timestamp;
use hcp_etcd::Diagnosis;
use hcp_etcd::backup::{Backup, Listing, Recording, Schedule};

use super::problem::{Problem, ProblemKind, Scope};
use super::words::{UNKNOWN_AGE, age};
use crate::incidents::Reason;

/// Returns the problems of a cluster's backups. Without a schedule, a backup of any age is enough.
pub(crate) fn of_backups(
    newest: Option<&Backup>,
    schedule: Option<&Schedule>,
    has_shards: bool,
    now: Timestamp,
) -> Vec<Problem> {
    let missing = match schedule {
        Some(schedule) => overdue(newest, schedule, now),
        None => newest.is_none().then(|| "the store has no backup of this cluster".to_owned()),
    };
    let keys = newest.into_iter().flat_map(|newest| &newest.unsaved_keys).map(|key| {
        format!(
            "its Secrets cannot be read without the encryption key {}; add --whole to the command \
             `backup take` to save the cluster's objects and keys too, or save the key yourself \
             and name it with --saved-key (in a configuration file: backups.whole, \
             store.saved_keys)",
            key.name
        )
    });
    let shards = has_shards.then(|| {
        "the shards of etcd are not saved: the cluster keeps some resources in \
            additional etcd clusters, which backups do not contain; back those up with another \
            tool"
            .to_owned()
    });
    let problem = |reason| move |text| Problem::finding(Scope::Backup, text).because(reason);
    let loss = newest.and_then(Backup::open_loss).map(|loss| {
        data_loss(
            format!(
                "{loss}; restore the data from before the loss, or accept the loss with the command `backup accept`"
            ),
            Reason::BackupIncomplete,
        )
    });
    let incomplete =
        loss.into_iter().chain(keys.chain(shards).map(problem(Reason::BackupIncomplete)));
    let deletion = newest
        .and_then(Backup::open_deletion)
        .map(ToString::to_string)
        .map(problem(Reason::MassDeletion));
    let first_missed = schedule.zip(newest.filter(|newest| newest.has_time()));
    let first_missed = first_missed.map(|(schedule, newest)| schedule.next(newest.time));
    missing
        .map(|text| problem(Reason::BackupMissing)(text).since(first_missed))
        .into_iter()
        .chain(incomplete)
        .chain(deletion)
        .collect()
}

/// Returns the cause of a marked backup. An emptied etcd looks healthy to a new monitor.
pub(super) fn of_loss(newest: &Backup, etcd: Option<&Diagnosis>) -> Option<Problem> {
    newest.unrepaired_loss(etcd)?;
    Some(data_loss("etcd lacks data that an earlier backup has".to_owned(), Reason::EtcdDown))
}

fn data_loss(text: String, reason: Reason) -> Problem {
    Problem { kind: ProblemKind::DataLoss, ..Problem::finding(Scope::Backup, text).because(reason) }
}

/// Returns the problem of a recorder that has run `since` this time, and has not proved its recovery point lately.
pub(crate) fn of_recording(
    recording: &Recording,
    since: Timestamp,
    now: Timestamp,
) -> Option<Problem> {
    let why =
        recording.problem.as_ref().map(|error| format!(": {}", crate::causes::causes(&**error)));
    let text = format!("{}{}", recorded_until(recording, now), why.unwrap_or_default());
    let found = Problem::finding(Scope::Backup, text).because(Reason::RecordingBehind);
    recording.is_behind(since, now).then(|| found.since(recording.proved.or(Some(since))))
}

pub(crate) fn recorded_until(recording: &Recording, now: Timestamp) -> String {
    let until = |time| format!("changes are recorded until {}", age(time, now));
    recording.proved.map_or_else(|| "no changes are recorded yet".to_owned(), until)
}

fn overdue(newest: Option<&Backup>, schedule: &Schedule, now: Timestamp) -> Option<String> {
    let due = schedule.last(now);
    schedule.is_overdue(newest.map(|newest| newest.time), now).then(|| {
        format!(
            "newest backup: {}; the latest scheduled backup was due {}",
            backup_age(newest, now),
            age(due, now)
        )
    })
}

pub(crate) fn backup_age(newest: Option<&Backup>, now: Timestamp) -> String {
    match newest {
        None => "none".to_owned(),
        Some(newest) if newest.has_time() => age(newest.time, now),
        Some(_) => UNKNOWN_AGE.to_owned(),
    }
}

/// Returns the words for the entries of a store that cannot be trusted, if it has any.
pub(crate) fn flaws(listing: &Listing) -> Option<String> {
    let first = listing.flawed.first()?;
    Some(match listing.flawed.len() - 1 {
        0 => first.to_string(),
        more => format!("{first}; further flawed entries of the store: {more}"),
    })
}
