//! Finds an unfinished restore, and ends it without the store, etcd, or even the `StatefulSet`.

use std::fmt;
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Container, Pod};
use kube::api::{ListParams, PostParams};
use kube::{Client, ResourceExt as _};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::journal::Journal;
use super::observer::Observer;
use super::place::{SetPlace, words_of};
use super::view::is_held;
use super::waiting::POLL;
use super::{RestorePhase, SetRestore, SetRestoreError, hold};
use crate::backup::RestoreRefusal;
use crate::kube::discovery::answer;
use crate::kube::layout::Layout;
use crate::kube::spec::pod_of_set;
use crate::kube::{HostedEtcd, KubeError};

/// The ordinals that are tried in place of a list, which would need another permission.
pub(super) const USUAL_ORDINALS: std::ops::Range<u8> = 0..10;
const STOP_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// A restore of a `StatefulSet` that still runs, or whose process has ended early.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UnfinishedRestore {
    /// The phase that has not ended.
    pub phase: RestorePhase,
    /// The time of the plan.
    pub began: Timestamp,
    /// The data that were asked for, in words.
    pub data: String,
    /// `true` if [`SetRestore::cancel`] would start the members with their old data.
    pub can_be_cancelled: bool,
}

/// The result of [`SetRestore::cancel_by_name`].
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cancellation {
    /// No restore was unfinished.
    Nothing,
    /// The pods are free, and all volumes have their old data.
    Undone,
    /// The pods are free. Some volumes may have the restored data, and others the old data.
    Abandoned,
}

impl SetRestore {
    /// Returns the restore that the journal of this `StatefulSet` describes.
    ///
    /// # Errors
    /// [`KubeError`] if the ConfigMap `hcp-restore-NAME` cannot be read.
    pub async fn unfinished(etcd: &HostedEtcd) -> Result<Option<UnfinishedRestore>, KubeError> {
        let place = SetPlace::of(etcd);
        let Some(journal) = Journal::read(place).await? else { return Ok(None) };
        Ok(Some(UnfinishedRestore {
            can_be_cancelled: Box::pin(refusal(place, &journal)).await?.is_none(),
            phase: journal.phase,
            began: journal.run.began,
            data: journal.run.asked,
        }))
    }

    /// Ends an unfinished restore that has given no member its data yet, and lets the members start
    /// again. Returns `false` if there is none.
    ///
    /// # Errors
    /// [`RestoreRefusal::TooLate`] from the phase [`Swap`](RestorePhase::Swap) on.
    /// [`RestoreRefusal::MembersLeft`] after the stop, if a preStop hook removes members.
    pub async fn cancel(etcd: &HostedEtcd) -> Result<bool, SetRestoreError> {
        let cancelling = Self::cancel_by_name(&etcd.kube, etcd.namespace(), &etcd.names.set);
        Ok(Box::pin(cancelling).await? != Cancellation::Nothing)
    }

    /// Does the same as [`cancel`](Self::cancel), and needs no certificates. If the `StatefulSet`, its
    /// namespace or the journal has been deleted, this frees the pods in any phase.
    ///
    /// # Errors
    /// The refusals of `cancel`, or [`SetRestoreError::Kube`] if neither the set nor a restore exists.
    pub async fn cancel_by_name(
        client: &Client,
        namespace: &str,
        name: &str,
    ) -> Result<Cancellation, SetRestoreError> {
        let place = SetPlace { client, namespace, name };
        let Some(mut journal) = Journal::read(place).await? else {
            return Box::pin(release_leftovers(place)).await;
        };
        let stays = !Box::pin(is_going_away(place)).await?;
        let may_have_swapped = journal.phase >= RestorePhase::Swap;
        if stays && let Some(refusal) = Box::pin(refusal(place, &journal)).await? {
            return Err(refusal.into());
        } else if !may_have_swapped {
            // After this write, a process that still runs cannot begin to swap.
            journal.phase = RestorePhase::Prepare;
            journal.write(place).await?;
        }
        if stays {
            Box::pin(restart(place, journal.members())).await?;
        } else {
            Box::pin(hold::release(place, &journal.members())).await?;
        }
        place.set_hands_off(false).await?;
        Journal::delete(place).await?;
        Ok(if may_have_swapped { Cancellation::Abandoned } else { Cancellation::Undone })
    }
}

/// Returns the reason why the old cluster might not return.
async fn refusal(
    place: SetPlace<'_>,
    journal: &Journal,
) -> Result<Option<RestoreRefusal>, KubeError> {
    if journal.phase != RestorePhase::Stop {
        return Ok((journal.phase > RestorePhase::Stop).then_some(RestoreRefusal::TooLate));
    }
    let Some(set) = place.get::<StatefulSet>(place.name).await? else { return Ok(None) };
    let containers = pod_of_set(&set).map_or(&[][..], |pod| &pod.containers);
    let removes_member = |container: &Container| {
        Layout::of(&set, Some(&container.name)).is_ok_and(|layout| layout.leaves_on_stop())
    };
    if containers.iter().any(removes_member) {
        for name in journal.members() {
            let pod = place.get::<Pod>(&name).await?;
            if pod.is_some_and(|pod| is_held(&pod) && pod.metadata.deletion_timestamp.is_some()) {
                return Ok(Some(RestoreRefusal::MembersLeft));
            }
        }
    }
    Ok(None)
}

/// Releases the members, and starts each member that the controller would keep waiting.
async fn restart(place: SetPlace<'_>, members: Vec<String>) -> Result<(), SetRestoreError> {
    let mut observer = Observer::new(place, members.clone());
    let before = observer.view().await?;
    let mut blocked: Vec<_> =
        before.blocked(&[]).into_iter().map(|member| member.name.clone()).collect();
    hold::release(place, &members).await?;
    let start = Instant::now();
    while let Some(first) = blocked.first() {
        if start.elapsed() > STOP_TIMEOUT {
            return Err(SetRestoreError::Stalled(format!(
                "the cancellation is unfinished, because the pod {first} has not stopped; check \
                 the pod's node, and cancel the restore again"
            )));
        }
        let view = observer.view().await?;
        for member in &view.members {
            let is_ending =
                member.pod.as_ref().is_some_and(|pod| pod.metadata.deletion_timestamp.is_some());
            if blocked.contains(&member.name) && !is_ending {
                hold::start(place, &view, member).await?;
                blocked.retain(|name| *name != member.name);
            }
        }
        sleep(POLL).await;
    }
    Ok(())
}

/// The deletion of a namespace can take the journal, and leave the held pods.
async fn release_leftovers(place: SetPlace<'_>) -> Result<Cancellation, SetRestoreError> {
    let prefix = format!("{}-", place.name);
    let mut members: Vec<_> =
        match answer("list the pods", place.api::<Pod>().list_metadata(&ListParams::default()))
            .await
        {
            Err(error) if error.is_forbidden() => {
                USUAL_ORDINALS.map(|ordinal| format!("{prefix}{ordinal}")).collect()
            }
            pods => pods?.into_iter().map(|pod| pod.name_any()).collect(),
        };
    members.retain(|name| {
        name.strip_prefix(&prefix).is_some_and(|ordinal| ordinal.parse::<u32>().is_ok())
    });
    if hold::release(place, &members).await? {
        place.set_hands_off(false).await?;
        return Ok(Cancellation::Abandoned);
    }
    // A mistyped name must not look like a finished restore.
    let what = format!("get StatefulSet {}/{}", place.namespace, place.name);
    answer(what, place.api::<StatefulSet>().get_metadata(place.name)).await?;
    Ok(Cancellation::Nothing)
}

/// Kubernetes deletes the pods of a namespace first, and the held pods block the rest. A role cannot
/// read its namespace, but a dry run shows the deletion.
pub(super) async fn is_going_away(place: SetPlace<'_>) -> Result<bool, KubeError> {
    if place
        .get::<StatefulSet>(place.name)
        .await?
        .is_none_or(|set| set.metadata.deletion_timestamp.is_some())
    {
        return Ok(true);
    }
    let mut map = ConfigMap::default();
    map.metadata.generate_name = Some("hcp-restore-".to_owned());
    let dry_run = PostParams { dry_run: true, ..PostParams::default() };
    match answer("try to create a ConfigMap", place.api().create(&dry_run, &map)).await {
        Err(error) if error.is_retryable() => Err(error),
        tried => {
            Ok(tried
                .is_err_and(|error| words_of(&error).contains("because it is being terminated")))
        }
    }
}

impl fmt::Display for UnfinishedRestore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { phase, began, data, .. } = self;
        write!(
            f,
            "a restore is unfinished (requested data: {}); it began at {began:.0}, and is in the \
             phase \"{phase}\": {}, and no member \
             is repaired until the restore is finished or cancelled",
            data.escape_debug(),
            phase.effect()
        )
    }
}

impl fmt::Display for Cancellation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nothing => "no restore is unfinished",
            Self::Undone => "the restore is cancelled",
            Self::Abandoned => {
                "the restore is cancelled, and the pods' finalizers are removed; some \
                volumes may have the restored data and others the old data, so restore again \
                before you run etcd on these volumes"
            }
        })
    }
}
