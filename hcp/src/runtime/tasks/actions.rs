//! Records each action in the log, on the page, and as a Kubernetes Event of the `HostedCluster`.

#[cfg(test)]
mod tests;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use hcp_core::api::HostedCluster;
use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;
use hcp_etcd::kube::VolumeChange;
use hcp_etcd::recovery::{Action, Plan};
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::{Event, EventSource, ObjectReference};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::api::{Api, ObjectMeta, PostParams};
use kube::{Client, Resource as _, ResourceExt as _};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tracing::{info, warn};

use super::board::Board;
use super::cause_log::CauseLog;
use crate::causes::causes;
use crate::events::COMPONENT;
use crate::status::cluster::Cluster;
use crate::status::words::{backup_time, contents, size};
use crate::status::{ActionStatus, RECENT_ACTIONS};
use hcp_core::redact;

/// The number of Events that may wait for the API server. No action waits for its Event.
const QUEUE: usize = 10_000;
/// The only action that all replicas record, whichever replica has acted.
const BACKUP_TAKEN: &str = "BackupTaken";
const UNWRITTEN: &str = "an Event could not be written";

#[derive(Clone)]
pub(crate) struct Recorder {
    board: Arc<Board>,
    events: Sender<QueuedEvent>,
}

struct QueuedEvent {
    event: Event,
    /// The cluster of the Event. A volume may have none.
    cluster: Option<Cluster>,
    /// `true` if the action is logged only if no other replica has written its Event.
    awaits_log: bool,
}

impl Recorder {
    /// Also returns the future that writes the Events. It ends after the last recorder is dropped.
    pub(crate) fn new(
        client: Client,
        board: Arc<Board>,
        log: Arc<CauseLog>,
    ) -> (Self, impl Future<Output = ()>) {
        let (events, queue) = channel(QUEUE);
        (Self { board, events }, write(client, queue, log))
    }

    pub(crate) fn record(&self, cluster: &Cluster, reason: &str, message: &str) {
        self.record_at(SystemClock.now(), cluster, reason, message);
    }

    /// Records the first step of a plan.
    pub(crate) fn repair(&self, cluster: &Cluster, plan: &Plan) {
        let (reason, step) = match &plan.action {
            Action::Replace(replacement) => ("EtcdMemberReplacing", replacement.steps.first()),
            Action::Restart(_) => ("EtcdMemberRestarted", None),
            _ => ("EtcdMaintained", None),
        };
        let step = step.map(|step| format!(": {step}")).unwrap_or_default();
        let why = plan.reasons.first().map(|why| format!("; because {why}")).unwrap_or_default();
        self.record(cluster, reason, &format!("{}{step}{why}", plan.action));
    }

    pub(crate) fn backup(&self, cluster: &Cluster, backup: &Backup) {
        let message = format!(
            "revision {} from {}, {}, {}",
            backup.revision,
            backup.member,
            size(backup.size),
            contents(backup)
        );
        self.record_at(backup.time, cluster, BACKUP_TAKEN, &message);
    }

    pub(crate) fn deletion(&self, cluster: &Cluster, backup: &Backup) {
        let message = format!("revision {} ({}) has expired", backup.revision, backup_time(backup));
        self.record(cluster, "BackupDeleted", &message);
    }

    /// Gives the Event to the volume, because there is no `HostedCluster`.
    pub(crate) fn orphaned_volume(&self, change: &VolumeChange, reason: &str, message: &str) {
        info!(hosted_cluster = change.namespace, action = reason, "{message}");
        let volume = ObjectReference {
            api_version: Some("v1".to_owned()),
            kind: Some("PersistentVolume".to_owned()),
            name: Some(change.volume.clone()),
            ..ObjectReference::default()
        };
        let (reason, message) = (reason.to_owned(), message.to_owned());
        let event = event(volume, &ActionStatus { time: SystemClock.now(), reason, message });
        self.send(QueuedEvent { event, cluster: None, awaits_log: false });
    }

    /// Records an action, unless it is among the recent ones with the same time.
    pub(crate) fn record_at(
        &self,
        time: Timestamp,
        cluster: &Cluster,
        reason: &str,
        message: &str,
    ) {
        let time = Timestamp::from_second(time.as_second()).unwrap_or(time);
        let action = ActionStatus {
            time,
            reason: reason.to_owned(),
            message: redact::text(message).into_owned(),
        };
        if self.board.note(&cluster.id, |notes| notes.actions.contains(&action)) {
            return;
        }
        let queued = QueuedEvent {
            event: event(reference(cluster), &action),
            cluster: Some(cluster.clone()),
            awaits_log: reason == BACKUP_TAKEN,
        };
        if !queued.awaits_log {
            queued.log_action();
        }
        self.send(queued);
        self.board.note(&cluster.id, |notes| {
            notes.actions.truncate(RECENT_ACTIONS - 1);
            notes.actions.push_front(action);
        });
    }

    fn send(&self, queued: QueuedEvent) {
        let Err(refused) = self.events.try_send(queued) else { return };
        let dropped = refused.into_inner();
        if dropped.awaits_log {
            dropped.log_action();
        }
        warn!(
            event = dropped.event.name_any(),
            "too many Events are queued; this Event is dropped"
        );
    }
}

impl QueuedEvent {
    fn log_action(&self) {
        let Some(cluster) = &self.cluster else { return };
        info!(
            hosted_cluster = cluster.control_plane,
            cluster = cluster.id,
            action = self.event.reason.as_deref(),
            "{}",
            self.event.message.as_deref().unwrap_or_default()
        );
    }
}

fn reference(cluster: &Cluster) -> ObjectReference {
    ObjectReference {
        api_version: Some(HostedCluster::api_version(&()).into_owned()),
        kind: Some(HostedCluster::kind(&()).into_owned()),
        namespace: Some(cluster.namespace.clone()),
        name: Some(cluster.name.clone()),
        uid: Some(cluster.uid.clone()),
        ..ObjectReference::default()
    }
}

/// The name depends only on the action. So a backup gets one Event, although all replicas see it.
fn event(object: ObjectReference, ActionStatus { time, reason, message }: &ActionStatus) -> Event {
    let mut hasher = DefaultHasher::new();
    (time, reason, message).hash(&mut hasher);
    let namespace = Some(object.namespace.as_deref().unwrap_or("default").to_owned());
    let name = object.name.as_ref().map(|name| format!("{name}.{:016x}", hasher.finish()));
    Event {
        metadata: ObjectMeta { name, namespace, ..ObjectMeta::default() },
        involved_object: object,
        type_: Some("Normal".to_owned()),
        reason: Some(reason.clone()),
        message: Some(message.clone()),
        source: Some(EventSource { component: Some(COMPONENT.to_owned()), host: None }),
        first_timestamp: Some(Time(*time)),
        last_timestamp: Some(Time(*time)),
        count: Some(1),
        ..Event::default()
    }
}

async fn write(client: Client, mut queue: Receiver<QueuedEvent>, log: Arc<CauseLog>) {
    while let Some(queued) = queue.recv().await {
        let event = &queued.event;
        let events =
            Api::<Event>::namespaced(client.clone(), &event.namespace().unwrap_or_default());
        let written = events.create(&PostParams::default(), event).await;
        // Another replica has written this Event, and has logged the action.
        if matches!(&written, Err(kube::Error::Api(status)) if status.code == 409) {
            continue;
        }
        if queued.awaits_log {
            queued.log_action();
        }
        let Err(error) = written else { continue };
        let error = causes(&error);
        if queued.cluster.as_ref().is_none_or(|cluster| log.admits(cluster, UNWRITTEN, &error)) {
            warn!(event = event.name_any(), error, "{UNWRITTEN}");
        }
    }
}
