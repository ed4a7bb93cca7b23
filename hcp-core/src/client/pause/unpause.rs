//! Unpauses a hosted cluster.

use super::Target;
use super::error::PauseError;
use super::resources::Resources;
use super::write::{Change, Writer};
use crate::pause::{
    Marker, Pausable, PauseOwner, PauseRefusal, UnpausePlan, plan_unpause, upstream,
};

/// The result of [`unpause`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unpaused {
    /// The changed objects, in order.
    pub written: Vec<String>,
    /// The pauses of others, which stay. One sentence for each object.
    pub left: Vec<String>,
    /// The objects whose pause somebody else had removed already.
    pub lost: Vec<String>,
}

/// Ends the pauses of an owner: first those of the node pools, then that of the hosted cluster.
///
/// Each object gets the value of `pausedUntil` back that it had before. Pauses of others stay, unless they have written the same
/// value during this pause. So do not let a backup by OADP begin during an indefinite pause.
///
/// The operators must then unpause the control plane and the machines, and they can fail to. Call
/// [`wait_unpaused`](super::wait_unpaused) to be sure.
///
/// # Errors
///
/// Returns an error if an object cannot be unpaused. All other objects are unpaused nevertheless. A cluster that does not
/// exist is an error, unless the target has its UID: then the cluster was deleted, and its name is not misspelt.
#[tracing::instrument(skip_all, fields(hosted_cluster = %target))]
pub async fn unpause(
    client: &::kube::Client,
    target: &Target,
    owner: &PauseOwner,
) -> Result<Unpaused, PauseError> {
    let resources = Resources::new(client, target)?;
    let cluster = resources.hosted_cluster_json().await?;
    let cluster = cluster.map(|object| resources.identified(&object)).transpose()?;
    let mut notes = Unpaused::default();
    let mut writer = Writer::new(|object: &Pausable| decide(object, owner, &mut notes));
    let mut failed = None;
    let pools = resources.node_pools().await?;
    if cluster.is_none() && pools.is_empty() && target.uid.is_none() {
        return Err(PauseError::NotFound { object: resources.describe() });
    }
    for object in pools.iter().chain(&cluster) {
        let api = resources.api(object.kind);
        if let Err(error) = writer.write_if_exists(&api, object).await {
            failed.get_or_insert(error);
        }
    }
    let written = writer.written;
    match failed {
        Some(error) => Err(error.after(written)),
        None => Ok(Unpaused { written, ..notes }),
    }
}

/// Plans the change of one object, and notes a pause that stays.
fn decide(
    object: &Pausable,
    owner: &PauseOwner,
    Unpaused { left, lost, .. }: &mut Unpaused,
) -> Result<Option<Change>, PauseError> {
    let mut note = |says: String| {
        let says = format!("{}: {says}", object.describe());
        if !left.contains(&says) {
            left.push(says);
        }
    };
    match plan_unpause(object, owner) {
        Ok(UnpausePlan::Restore { patch, fallback }) => {
            if let Some(Ok(Marker { original: Some(text), since, .. })) =
                object.marker.as_deref().map(Marker::parse)
                && upstream::parse(&text).meaning.pauses_at(since)
            {
                note(format!(
                    "somebody else had set pausedUntil to {text:?}, and this value stays: it is \
                     older than the pause that was just released, and has no recorded owner; to \
                     end it too, remove spec.pausedUntil"
                ));
            }
            Ok(Some(Change::new(patch).or(fallback)))
        }
        Ok(UnpausePlan::Release { patch, found }) => {
            match found.filter(|found| found != "false") {
                Some(found) => note(format!("somebody else has set pausedUntil to {found:?}")),
                None if lost.contains(&object.describe()) => {}
                None => lost.push(object.describe()),
            }
            Ok(Some(Change::new(patch)))
        }
        Ok(UnpausePlan::NotHeld { foreign }) => {
            let pauses = |text: &String| {
                !matches!(
                    upstream::parse(text).meaning,
                    upstream::UpstreamMeaning::Active | upstream::UpstreamMeaning::Invalid
                )
            };
            if let Some(text) = foreign.filter(pauses) {
                note(format!("{owner} did not set pausedUntil, which is {text:?}"));
            }
            Ok(None)
        }
        Err(PauseRefusal::HeldByOther { owner, since, .. }) => {
            note(format!("held by {owner} since {since}"));
            Ok(None)
        }
        Err(refusal) => Err(refusal.into()),
    }
}
