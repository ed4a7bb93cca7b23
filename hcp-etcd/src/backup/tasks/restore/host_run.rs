//! Finds the run of a host: the run in the store, the run that the caller names, or a new run.

use jiff::Timestamp;
use tokio::task::spawn_blocking;

use super::data_dir::{HostOptions, OwnRestore};
use super::joining::{Facts, RestoredData, is_under_way};
use super::{RestoreRequest, Run, Source};
use crate::backup::formats::run::SharedRun;
use crate::backup::{BackupError, BackupStore, RestoreRefusal};
use crate::clock::{Clock as _, SystemClock};
use crate::snapshot::restore::answers;
use crate::snapshot::{RestoreError, VerifiedSnapshot};
use crate::topology::{EtcdUrl, MemberName};

/// Returns `true` if this host joins the last restore in the store.
pub(super) async fn joins(
    last: &SharedRun,
    store: &BackupStore,
    request: &RestoreRequest,
    host: &HostOptions,
    held: RestoredData,
) -> Result<bool, BackupError> {
    let run = &last.run;
    let newest = store.newest_taken(&request.cluster, None).await?;
    let since = newest.filter(|backup| {
        backup.revision >= run.revision() || last.has_quorum() && run.precedes(backup)
    });
    let is_harmed =
        since.as_ref().is_some_and(|it| it.open_loss().is_some() || it.open_deletion().is_some());
    let facts = Facts {
        is_same_request: run.asked == request.data.to_string()
            && (host.members.is_empty() || host.members == run.members),
        anew: request.anew,
        held,
        is_backed_up: since.is_some(),
        serves_well: !is_harmed && first_running(run, |name| *name == host.member).await.is_some(),
        others_run: first_running(run, |name| *name != host.member).await.is_some(),
    };
    Ok(last.is_joined_by(&host.member, facts, SystemClock.now())?)
}

/// Returns the run that the caller names, the one that an earlier process has made on this host, or a new one.
pub(super) async fn new_run(
    request: &RestoreRequest,
    host: &HostOptions,
    source: &Source,
    own: Option<&OwnRestore>,
) -> Result<Run, BackupError> {
    let members =
        if host.members.is_empty() { members_in(&source.snapshot)? } else { host.members.clone() };
    let run = |began| Run::new(request, source, members.clone(), began);
    let now = SystemClock.now();
    let own = own.filter(|own| run(own.began).token() == own.token);
    let serves_well =
        own.is_some() && first_running(&run(now), |name| *name == host.member).await.is_some();
    let is_repeat =
        |own: &OwnRestore| Facts { held: own.data, serves_well, ..Facts::default() }.is_repeat();
    if let Some(id) = &host.run {
        let began = id
            .split('-')
            .next()
            .and_then(|number| Timestamp::from_millisecond(number.parse().ok()?).ok());
        if own.is_some_and(|own| Some(own.began) == began && !is_repeat(own)) {
            return Err(RestoreRefusal::RunIsOver { run: id.clone() }.into());
        }
        let named = began.map(run).filter(|named| id_of(named) == *id);
        return Ok(named.ok_or_else(|| RestoreRefusal::OtherRun { run: id.clone() })?);
    }
    let repeated =
        own.filter(|own| !request.anew && is_repeat(own) && is_under_way(own.began, now));
    Ok(run(repeated.map_or(now, |own| own.began)))
}

/// A member that has never started has no name, and is left out.
fn members_in(snapshot: &VerifiedSnapshot) -> Result<Vec<(MemberName, EtcdUrl)>, RestoreError> {
    let started = snapshot.members.iter().filter(|member| !member.name.is_empty());
    started
        .map(|member| {
            Ok((
                MemberName::new(&member.name)?,
                member.peer_urls.first().map_or("", String::as_str).parse()?,
            ))
        })
        .collect()
}

/// Returns the start of a run, and a checksum of all else that decides the new cluster.
pub(super) fn id_of(run: &Run) -> String {
    let sum = crc32c::crc32c(format!("{} {}", run.token(), run.initial_cluster()).as_bytes());
    format!("{}-{sum:08x}", run.began.as_millisecond())
}

pub(super) async fn first_running(
    run: &Run,
    counts: impl Fn(&MemberName) -> bool,
) -> Option<MemberName> {
    let members: Vec<_> = run.members.iter().filter(|(name, _)| counts(name)).cloned().collect();
    let running = spawn_blocking(|| members.into_iter().find(|(_, url)| answers(url)));
    running.await.ok().flatten().map(|(name, _)| name)
}
