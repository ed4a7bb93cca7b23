//! Decides whether the journal of an earlier process binds the choice of data.

use super::SetRestoreError;
use super::journal::{Journal, RestorePhase};
use super::steps::holds_a_pod;
use super::survivors::{Answer, download};
use crate::backup::tasks::restore::{RestoredData, Source};
use crate::backup::{BackupStore, RestoreRequest};
use crate::kube::HostedEtcd;
use crate::snapshot::{RestoreError, inspect};

/// A journal binds from the stop of the first member, until etcd has used the data and lost them again.
pub(super) async fn binds(
    journal: &Journal,
    etcd: &HostedEtcd,
    store: &BackupStore,
    request: &RestoreRequest,
    answers: &[Answer],
) -> Result<bool, SetRestoreError> {
    match journal.phase {
        RestorePhase::Prepare => return Ok(false),
        RestorePhase::Stop => return Ok(holds_a_pod(etcd, journal).await?),
        RestorePhase::Swap => return Ok(true),
        RestorePhase::Start => {}
    }
    let Some((newest, id)) = answers.first() else { return Ok(true) };
    if holds_a_pod(etcd, journal).await? {
        return Ok(true);
    } else if newest.revision < journal.revision || journal.run.asked != request.data.to_string() {
        return Ok(false);
    } else if newest.revision == journal.revision {
        return Ok(true);
    }
    let restored =
        Box::pin(Source::open(store, request, Some(&journal.run), RestoredData::Absent)).await?;
    let (_scratch, file) = download(etcd, store, &newest.member, *id).await?;
    let present = store.blocking(move || Ok(inspect(&file).map_err(RestoreError::from)?)).await?;
    Ok(present.keys >= restored.snapshot.keys.div_ceil(2))
}

/// Returns the state of the last restore's data on the members. The choice of data reports a store that fails.
pub(super) async fn held(
    store: &BackupStore,
    request: &RestoreRequest,
    answers: &[Answer],
) -> RestoredData {
    let last = store.last_restore(&request.cluster).await.ok().and_then(|(_, last)| last);
    match last.zip(answers.first()) {
        Some((last, (newest, _))) if newest.revision == last.run.revision() => RestoredData::Served,
        _ => RestoredData::Absent,
    }
}
