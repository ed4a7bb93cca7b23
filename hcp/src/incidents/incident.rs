//! [`Incident`]: the answer of a judgement.

use std::fmt;

use hcp_core::Printable;
use hcp_core::jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Reason;
use crate::NextAction;

/// One cause, with the object at its root.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident {
    /// The kind, which also has the severity.
    pub reason: Reason,
    /// The object at the root.
    pub object: ObjectName,
    /// The description, for people. It can have several lines.
    pub message: String,
    /// The thing to do next, usually with `object`.
    pub next_action: NextAction,
    /// The cause, if other clusters can have the same one, such as `Node worker-3`.
    pub shared_cause: Option<String>,
    pub(crate) topic: Topic,
    /// The names of all that fails besides `object`. An acceptance must cover each of them.
    pub(crate) extent: Vec<String>,
    /// The beginning, if an object records it.
    pub(crate) since: Option<Timestamp>,
    /// The message without its advice, if that advice is wrong for an effect.
    pub(crate) without_advice: Option<String>,
    /// The pod that waits for `object`, if `object` does not exist.
    pub(crate) waiter: Option<ObjectName>,
    /// `true` if a registry has refused the credentials.
    pub(crate) is_refused_pull: bool,
    pub(crate) wait: Option<PodWait>,
}

/// The things that pods wait for, and that no person has broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PodWait {
    /// A node is cordoned and not ready, as during its update.
    NodeUpdate,
    /// A Secret or a ConfigMap that HyperShift generates is missing.
    GeneratedObject,
}

/// The name of a Kubernetes object. `Display` prints `Pod clusters-prod/etcd-0, container etcd`.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ObjectName {
    /// The kind, such as `Pod`.
    pub kind: String,
    /// The namespace, if the kind has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// The name.
    pub name: String,
    /// The container, if only one of a pod is meant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    /// `true` if the object is in the hosted cluster, and not in the management cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inside: bool,
}

/// The facts about an incident that tell which other problems it explains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    Space,
    /// Members of etcd have stopped, because their volumes are full.
    FullVolume,
    Tunnel,
    /// The resources whose requests fail.
    FailedRequests(Vec<String>),
    /// The webhook that fails requests.
    WebhookCalls(String),
    /// The API groups that are unavailable.
    ApiServices(Vec<String>),
    HostedNodes,
    /// All nodes of the hosted cluster have stopped reporting.
    SilentNodes,
    Certificate {
        is_paused: bool,
    },
    /// `may_be_effect` is `true` if the pods may be fine, and fail only because the API does.
    Pods {
        components: Vec<String>,
        may_be_effect: bool,
    },
    Operators,
    Requests,
    Webhooks {
        names: Vec<String>,
        /// The name of their Service, and its namespace.
        service: String,
        block_drains: bool,
    },
    Other,
}

impl Incident {
    pub(super) fn new(reason: Reason, object: ObjectName, lines: &[String], topic: Topic) -> Self {
        Self {
            reason,
            object,
            message: lines.join("\n"),
            next_action: reason.next_action(),
            shared_cause: None,
            topic,
            extent: Vec::new(),
            since: None,
            without_advice: None,
            waiter: None,
            is_refused_pull: false,
            wait: None,
        }
    }

    pub(super) const fn since(mut self, since: Option<Timestamp>) -> Self {
        self.since = since;
        self
    }

    /// Adds to the extent.
    pub(super) fn with(mut self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.extent.extend(names.into_iter().map(Into::into));
        self
    }

    /// Sets another action than the usual one of the reason.
    pub(super) const fn then(mut self, action: NextAction) -> Self {
        self.next_action = action;
        self
    }
}

impl ObjectName {
    /// Names an object in a namespace of the management cluster.
    #[must_use]
    pub fn new(kind: &str, namespace: &str, name: &str) -> Self {
        Self { namespace: Some(namespace.to_owned()), ..Self::global(kind, name) }
    }

    /// Names an object of the management cluster that has no namespace.
    pub(crate) fn global(kind: &str, name: &str) -> Self {
        Self {
            kind: kind.to_owned(),
            namespace: None,
            name: name.to_owned(),
            container: None,
            is_inside: false,
        }
    }

    /// Names an object of the hosted cluster that has no namespace.
    pub(super) fn inside(kind: &str, name: &str) -> Self {
        Self { is_inside: true, ..Self::global(kind, name) }
    }
}

impl fmt::Display for ObjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", Printable::new(&self.kind))?;
        if let Some(namespace) = &self.namespace {
            write!(f, "{}/", Printable::new(namespace))?;
        }
        write!(f, "{}", Printable::new(&self.name))?;
        if let Some(container) = &self.container {
            write!(f, ", container {}", Printable::new(container))?;
        }
        if self.is_inside {
            f.write_str(" in the hosted cluster")?;
        }
        Ok(())
    }
}
