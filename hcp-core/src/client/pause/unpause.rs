//! Unpauses a hosted cluster.

use super::Target;
use super::error::PauseError;
use super::observe::read;
use super::resources::Resources;
use super::write::{Change, Writer};
use crate::pause::{
    Observed, ObservedObject, Pausable, PauseOwner, PauseRefusal, PausedKind, UnpausePlan,
    plan_unpause, upstream,
};

/// The result of [`unpause`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unpaused {
    /// The changed objects, in order.
    pub written: Vec<String>,
    /// The pauses of others, which stay. One sentence for each object.
    pub left: Vec<String>,
}

/// Ends the pauses of an owner: first those of the node pools, then that of the hosted cluster.
///
/// Each object gets the value of `pausedUntil` back that it had before. Pauses of others stay, unless they have written the same
/// value during this pause. So do not let a backup by OADP begin during an indefinite pause.
///
/// The operator unpauses the control plane and the machines a moment later, if it runs. If the conditions of the cluster show that it
/// will not, the result is [`PauseError::Blocked`].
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
    let json = resources.hosted_cluster_json().await?;
    let cluster = json.as_ref().map(|object| resources.identified(object)).transpose()?;
    let mut left = Vec::new();
    let mut writer = Writer::new(|object: &Pausable| decide(object, owner, &mut left));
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
    if let Some(error) = failed {
        return Err(error.after(written));
    }
    if let Some(json) = json {
        let before = Observed::new(ObservedObject::from_json(PausedKind::HostedCluster, &json)?);
        if before.blocked_by().is_some() {
            check_copies(&read(&resources, target).await?)?;
        }
    }
    Ok(Unpaused { written, left })
}

/// Returns an error if the operator has left a pause on the lower levels, and will not remove it.
fn check_copies(observed: &Observed) -> Result<(), PauseError> {
    let cluster = &observed.hosted_cluster.object;
    let copy = observed.control_plane.as_ref().and_then(|it| it.object.paused_until.as_ref());
    let is_old = copy.is_some_and(|copy| cluster.paused_until.as_ref() != Some(copy));
    let holds_machines = cluster.paused_until.is_none()
        && observed.cluster.as_ref().is_some_and(|it| it.paused)
        && observed.operator.is_none_or(|it| it.pauses_cluster_api());
    let Some(condition) = observed.blocked_by().filter(|_| is_old || holds_machines) else {
        return Ok(());
    };
    Err(PauseError::Blocked { object: cluster.describe(), condition: condition.to_string() })
}

/// Plans the change of one object, and notes a pause that stays.
fn decide(
    object: &Pausable,
    owner: &PauseOwner,
    left: &mut Vec<String>,
) -> Result<Option<Change>, PauseError> {
    let mut note = |says: String| {
        let says = format!("{}: {says}", object.describe());
        if !left.contains(&says) {
            left.push(says);
        }
    };
    match plan_unpause(object, owner) {
        Ok(UnpausePlan::Restore { patch, fallback }) => Ok(Some(Change::new(patch).or(fallback))),
        Ok(UnpausePlan::Release { patch, found }) => {
            note(match found {
                Some(found) => format!("somebody else has set pausedUntil to {found:?}"),
                None => "somebody has ended the pause before".to_owned(),
            });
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
