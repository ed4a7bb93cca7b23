//! The Events of commands that change a cluster. A lost Event is said, and fails no command.

use std::fmt::Display;
use std::sync::atomic::{AtomicBool, Ordering};

use hcp::etcd::{Clock as _, SystemClock};
use hcp::events::{EventError, Reason, Subject, record};
use kube::Client;

use crate::exit::causes;
use crate::output::note;

/// The place for the Events about one cluster.
pub(crate) struct Events {
    /// `None` for an etcd outside of Kubernetes.
    subject: Option<Subject>,
    /// The management clusters that may have the subject.
    clients: Vec<Client>,
    /// `true` once the user knows that a permission is missing.
    is_forbidden: AtomicBool,
}

impl Events {
    pub(crate) const fn none() -> Self {
        Self { subject: None, clients: Vec::new(), is_forbidden: AtomicBool::new(false) }
    }

    /// `cluster` is `NAMESPACE/NAME`.
    pub(crate) fn of_cluster(client: &Client, cluster: &str) -> Self {
        Self::of(client, cluster, Subject::hosted_cluster)
    }

    pub(crate) fn of_stateful_set(client: &Client, set: &str) -> Self {
        Self::of(client, set, Subject::stateful_set)
    }

    fn of(client: &Client, id: &str, kind: fn(&str, &str) -> Subject) -> Self {
        let subject = id.split_once('/').map(|(namespace, name)| kind(namespace, name));
        Self { subject, clients: vec![client.clone()], ..Self::none() }
    }

    /// Adds the other side of a move. Each side that has the cluster gets the Events.
    pub(crate) fn or_on(mut self, other: &Client) -> Self {
        self.clients.push(other.clone());
        self
    }

    pub(crate) async fn write(&self, reason: Reason, message: impl Display) {
        let Some(subject) = &self.subject else { return };
        let message = format!("hcpctl: {message}");
        let mut missing = 0;
        for client in &self.clients {
            let recording = record(client, subject, reason, &message, SystemClock.now());
            let Err(error) = Box::pin(recording).await else { continue };
            let is_news = match error {
                EventError::NoSubject(_) => {
                    missing += 1;
                    missing == self.clients.len()
                }
                EventError::Forbidden { .. } => !self.is_forbidden.swap(true, Ordering::Relaxed),
                _ => true,
            };
            if is_news {
                note(format!("warning: {}", causes(&error).join(": ")));
            }
        }
    }

    /// Leaves the error out, because more people can read an Event than the terminal.
    pub(crate) async fn stopped(&self, work: &str) {
        self.write(Reason::CommandStopped, format!("{work} has stopped before it was finished"))
            .await;
    }

    /// Passes a result on, after an Event if it is an error.
    pub(crate) async fn unless_stopped<T, E>(
        &self,
        work: &str,
        ended: Result<T, E>,
    ) -> Result<T, E> {
        if ended.is_err() {
            self.stopped(work).await;
        }
        ended
    }
}
