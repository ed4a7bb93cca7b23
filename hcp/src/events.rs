//! Leaves a Kubernetes Event on a cluster that a command has changed.
//!
//! ```no_run
//! # async fn example(client: hcp::kube::Client, now: hcp::core::jiff::Timestamp) {
//! use hcp::events::{Reason, Subject, record};
//!
//! let prod = Subject::hosted_cluster("clusters", "prod");
//! if let Err(error) = record(&client, &prod, Reason::PauseSet, "for ticket 42", now).await {
//!     eprintln!("warning: {error}"); // the change itself has worked
//! }
//! # }
//! ```
//!
//! The status of a cluster lists these Events among its actions, beside those of the runtime.
//! By default, Kubernetes deletes an Event after an hour, so Events cannot replace an audit log.

use std::fmt;
use std::time::Duration;

use hcp_core::api::HostedCluster;
use hcp_core::jiff::Timestamp;
use hcp_core::{Printable, kube_error, with_time_limit};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Event, EventSource, ObjectReference};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::Client;
use kube::api::{Api, ApiResource, DynamicObject, ListParams, ObjectMeta, PostParams};

use hcp_core::redact;

/// The status finds its Events by this source.
pub(crate) const COMPONENT: &str = "hcp";
/// The time limit of a request. An Event must not hold up a repair for long.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The API `events.k8s.io` allows no longer message.
const MAX_MESSAGE_BYTES: usize = 1024;

/// The object that gets an Event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subject {
    resource: ApiResource,
    namespace: String,
    name: String,
}

/// The reason of an Event. It prints as the name of its variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reason {
    /// The store has a new backup.
    BackupTaken,
    /// A backup was deleted.
    BackupDeleted,
    /// The cluster was asked to pause.
    PauseSet,
    /// A pause was taken away.
    PauseRemoved,
    /// A node pool has got another size or drain timeout.
    NodePoolScaled,
    /// The machines prove that the pools have their sizes.
    ScalingFinished,
    /// The control plane or a pool has got another release.
    UpgradeStepStarted,
    /// An upgrade is proved to be complete.
    UpgradeFinished,
    /// A repair of etcd has begun.
    EtcdRepairStarted,
    /// A repair has proved that etcd is healthy.
    EtcdRepaired,
    /// A compaction or a defragmentation has begun.
    EtcdMaintenanceStarted,
    /// The maintenance has ended, and etcd is healthy.
    EtcdMaintained,
    /// A person has declared that the serving members have the right data.
    EtcdAccepted,
    /// A restore has begun, or continues.
    RestoreStarted,
    /// The cluster has the data of a backup.
    RestoreFinished,
    /// A move has begun, or continues.
    MoveStarted,
    /// The cluster runs on its destination.
    MoveFinished,
    /// The cluster was rebuilt from a whole backup.
    RecoveryFinished,
    /// The undo of a restore, a move or a recovery has begun, or continues.
    UndoStarted,
    /// A restore or a move was taken back.
    UndoFinished,
    /// The old copy of the cluster was removed from another management cluster.
    CleanUpFinished,
    /// A command has begun a change, and has stopped before its goal. Only this is a `Warning`.
    CommandStopped,
}

/// An Event was not written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EventError {
    /// The subject does not exist.
    #[error(
        "no Event was written to record this action, because there is no {0} to attach it to; \
        the missing Event does not affect the action"
    )]
    NoSubject(String),
    /// A permission is missing.
    #[error(
        "no Event was written for {subject}; writing the Event needs RBAC permission to get or \
         list that object, and to create events in its namespace"
    )]
    Forbidden {
        /// The kind, the namespace and the name.
        subject: String,
        /// The answer of the API server.
        #[source]
        cause: Box<kube::Error>,
    },
    /// A request has failed for another reason.
    #[error("no Event was written for {subject}")]
    Request {
        /// The kind, the namespace and the name.
        subject: String,
        /// The cause.
        #[source]
        cause: Box<kube::Error>,
    },
}

/// Writes one Event. The message loses its secrets, as in a dump, and is cut after 1 KiB.
///
/// # Errors
/// [`EventError`] if the subject is missing, or if a request fails or takes more than five seconds.
/// Tell the user, but do not fail the change because of it.
pub async fn record(
    client: &Client,
    subject: &Subject,
    reason: Reason,
    message: &str,
    now: Timestamp,
) -> Result<(), EventError> {
    let client = with_time_limit(client, REQUEST_TIMEOUT);
    let failed = |cause: kube::Error| {
        let subject = subject.to_string();
        if kube_error::is_forbidden(&cause) {
            EventError::Forbidden { subject, cause: cause.into() }
        } else {
            EventError::Request { subject, cause: cause.into() }
        }
    };
    let uid = Box::pin(subject.uid(&client)).await.map_err(failed)?;
    let uid = uid.ok_or_else(|| EventError::NoSubject(subject.to_string()))?;
    let event = subject.event(uid, reason, message, now);
    let events = Api::<Event>::namespaced(client, &subject.namespace);
    Box::pin(events.create(&PostParams::default(), &event)).await.map(drop).map_err(failed)
}

impl Subject {
    /// Names a `HostedCluster`. It also gets the Events about its pools, its etcd and its backups.
    #[must_use]
    pub fn hosted_cluster(namespace: &str, name: &str) -> Self {
        let resource = ApiResource::erase::<HostedCluster>(&());
        Self { resource, namespace: namespace.to_owned(), name: name.to_owned() }
    }

    /// Names the `StatefulSet` of an etcd that belongs to no hosted cluster.
    #[must_use]
    pub fn stateful_set(namespace: &str, name: &str) -> Self {
        let resource = ApiResource::erase::<StatefulSet>(&());
        Self { resource, namespace: namespace.to_owned(), name: name.to_owned() }
    }

    /// Some roles may only get the object, and others may only list it.
    async fn uid(&self, client: &Client) -> kube::Result<Option<String>> {
        let objects =
            Api::<DynamicObject>::namespaced_with(client.clone(), &self.namespace, &self.resource);
        let found = match objects.get_metadata_opt(&self.name).await {
            Err(error) if kube_error::is_forbidden(&error) => {
                let by_name = ListParams::default().fields(&format!("metadata.name={}", self.name));
                objects.list_metadata(&by_name).await?.items.pop()
            }
            found => found?,
        };
        Ok(found.and_then(|object| object.metadata.uid))
    }

    fn event(&self, uid: String, reason: Reason, message: &str, now: Timestamp) -> Event {
        let kind = if reason == Reason::CommandStopped { "Warning" } else { "Normal" };
        Event {
            metadata: ObjectMeta {
                generate_name: Some(format!("{}-", self.name)),
                ..ObjectMeta::default()
            },
            involved_object: ObjectReference {
                api_version: Some(self.resource.api_version.clone()),
                kind: Some(self.resource.kind.clone()),
                namespace: Some(self.namespace.clone()),
                name: Some(self.name.clone()),
                uid: Some(uid),
                ..ObjectReference::default()
            },
            type_: Some(kind.to_owned()),
            reason: Some(reason.to_string()),
            message: Some(harmless(message)),
            source: Some(EventSource { component: Some(COMPONENT.to_owned()), host: None }),
            first_timestamp: Some(Time(now)),
            last_timestamp: Some(Time(now)),
            count: Some(1),
            ..Event::default()
        }
    }
}

/// Redacts first, because a secret that is cut in two would not be recognised.
fn harmless(message: &str) -> String {
    let mut text = Printable::new(&redact::text(message)).to_string();
    while text.len() > MAX_MESSAGE_BYTES {
        text.pop();
    }
    text
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}/{}", self.resource.kind, self.namespace, self.name)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}
