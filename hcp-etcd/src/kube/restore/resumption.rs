//! Decides whether the journal of an earlier process binds the choice of data.

use super::SetRestoreError;
use super::journal::{Journal, RestorePhase};
use super::survivors::{Answer, download};
use super::view::SetView;
use crate::backup::tasks::restore::{RestoredData, Review, Source};
use crate::backup::{BackupStore, RestoreRequest};
use crate::kube::HostedEtcd;

/// Goes back to the swap if a member that is still held would start without its volume.
pub(super) fn corrected(mut journal: Journal, view: &SetView) -> Journal {
    if view.members.iter().any(|member| member.is_kept_down() && member.deleted_claim().is_some()) {
        journal.phase = journal.phase.min(RestorePhase::Swap);
    }
    journal
}

/// A journal binds from the stop of the first member, until etcd has used the data and lost them again.
pub(super) async fn binds(
    journal: &Journal,
    holds_a_pod: bool,
    etcd: &HostedEtcd,
    store: &BackupStore,
    request: &RestoreRequest,
    answers: &[Answer],
) -> Result<bool, SetRestoreError> {
    match journal.phase {
        RestorePhase::Prepare => return Ok(false),
        RestorePhase::Stop => return Ok(holds_a_pod),
        RestorePhase::Swap => return Ok(true),
        RestorePhase::Start => {}
    }
    let Some((newest, id)) = answers.first() else { return Ok(true) };
    if holds_a_pod {
        return Ok(true);
    } else if newest.revision < journal.revision || journal.run.asked != request.data.to_string() {
        return Ok(false);
    } else if newest.revision == journal.revision {
        return Ok(true);
    }
    let restored =
        Box::pin(Source::open(store, request, Some(&journal.run), RestoredData::Absent)).await?;
    let (_scratch, file) = download(etcd, store, &newest.member, *id).await?;
    let review = Box::pin(Review::new(store, request, &restored, RestoredData::Absent)).await;
    // Unless a loss is proved, the restore is resumed. A resumed last phase loads no data, so it destroys nothing.
    Ok(!Box::pin(review.is_lost_in(&file)).await?)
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
