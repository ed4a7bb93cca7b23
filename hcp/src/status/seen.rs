//! [`Seen`]: something that was read, or the reason why it was not.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::causes::{causes, is_refusal};
use hcp_core::redact;

/// A part of an observation. The status names each part that is not [`Read`](Self::Read).
#[non_exhaustive]
#[derive(Clone, Debug, Default)]
pub enum Seen<T> {
    /// Nobody has tried to read it.
    #[default]
    NotAsked,
    /// The first attempt has not ended.
    Pending,
    /// A permission is missing, which the text names.
    Forbidden(String),
    /// The attempt has failed with this error.
    Failed(String),
    /// The data.
    Read(T),
    /// The cluster or the files do not have it. The text says why.
    Absent(String),
}

/// A check that a status lacks.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotChecked {
    /// The thing that was not checked.
    pub part: Part,
    /// The reason.
    pub cause: Omission,
    /// The error, if there was one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub error: String,
}

/// The things that a status checks besides objects, the health of etcd and backups.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Part {
    /// The pods of the control plane.
    Pods,
    /// The zones of the management cluster's nodes.
    Zones,
    /// The claims, nodes and certificates of etcd.
    EtcdSetup,
    /// The quota of etcd.
    EtcdQuota,
    /// The certificate that etcd serves.
    EtcdCertificate,
    /// The kinds and namespaces that fill etcd.
    EtcdUsage,
    /// The certificates that the user has given the API.
    OwnCertificates,
    /// The certificates in the Secrets of the control plane.
    Secrets,
    /// The certificates that its pods serve.
    ServedCertificates,
    /// The `ClusterOperator` objects.
    ClusterOperators,
    /// The certificate requests of nodes.
    NodeRequests,
    /// The webhooks of the hosted cluster.
    Webhooks,
    /// The objects that a deletion waits for.
    Deletion,
    /// The published address of the API.
    Address,
    /// The Events of recent actions.
    Actions,
    /// The nodes and Events behind failing pods.
    Causes,
    /// The free space of etcd's volumes.
    EtcdVolumes,
    /// The disk syncs of etcd.
    EtcdSyncs,
    /// The API as users see it.
    UserView,
    /// The readiness checks of the API.
    Readiness,
    /// Rejected and failed requests.
    Traffic,
    /// Aggregated APIs.
    ApiServices,
    /// Logs and exec.
    Tunnel,
    /// The ingress certificate.
    IngressCertificate,
    /// The nodes of the hosted cluster.
    HostedNodes,
    /// The health of etcd.
    Etcd,
    /// The operators of HyperShift.
    Operators,
    /// Node pools.
    NodePools,
    /// Machines.
    Machines,
    /// The leaders of the controller manager and the scheduler.
    Leaders,
    /// Logins, and the routes of applications.
    Logins,
    /// Whether unfinished work is overdue.
    Deadlines,
    /// The volumes of the hosted cluster's workloads.
    UserVolumes,
    /// The journal of an unfinished restore, move or recovery.
    Runs,
    /// Conditions that the operator should know, and reports as `Unknown`.
    Conditions,
    /// Conditions that an older control plane does not report.
    NewerConditions,
    /// The nodes that Karpenter creates.
    Karpenter,
    /// The Routes, components and Events that may explain a problem.
    RelatedObjects,
    /// The Deployments of the control plane.
    Workloads,
}

/// The reason why a check is missing.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Omission {
    /// The attempt has failed. The cluster is at best `unknown`.
    Failed,
    /// The first attempt has not ended. The cluster is at best `unknown`.
    Pending,
    /// A permission is missing. That is the choice of an administrator, and changes no severity.
    Forbidden,
    /// The check needs a look at this cluster alone, or a request. This changes no severity.
    NotAsked,
    /// The cluster or the files do not have what the check needs. Only for the node pools, the
    /// deadlines and the conditions is the cluster at best `unknown`.
    Absent,
}

impl<T> Seen<T> {
    /// Keeps the data, or the words of the error.
    pub(crate) fn of(result: Result<T, crate::readers::Error>) -> Self {
        result.map_or_else(|error| Self::of_error(&*error), Self::Read)
    }

    pub(crate) fn of_error(error: &(dyn std::error::Error + 'static)) -> Self {
        if is_refusal(error) { Self::Forbidden(causes(error)) } else { Self::Failed(causes(error)) }
    }

    pub(crate) const fn get(&self) -> Option<&T> {
        match self {
            Self::Read(data) => Some(data),
            _ => None,
        }
    }

    /// Returns what `pick` makes of the data, or the same reason.
    pub(crate) fn map<U>(&self, pick: impl FnOnce(&T) -> U) -> Seen<U> {
        match self {
            Self::NotAsked => Seen::NotAsked,
            Self::Pending => Seen::Pending,
            Self::Forbidden(error) => Seen::Forbidden(error.clone()),
            Self::Failed(error) => Seen::Failed(error.clone()),
            Self::Absent(why) => Seen::Absent(why.clone()),
            Self::Read(data) => Seen::Read(pick(data)),
        }
    }

    pub(crate) fn gap(&self, part: Part) -> Option<NotChecked> {
        let (cause, error) = match self {
            Self::NotAsked => (Omission::NotAsked, String::new()),
            Self::Pending => (Omission::Pending, String::new()),
            Self::Forbidden(error) => (Omission::Forbidden, redact::text(error).into_owned()),
            Self::Failed(error) => (Omission::Failed, redact::text(error).into_owned()),
            Self::Absent(why) => (Omission::Absent, redact::text(why).into_owned()),
            Self::Read(_) => return None,
        };
        Some(NotChecked { part, cause, error })
    }
}

impl Part {
    /// Returns the name in JSON and in metrics, and the words for people.
    pub(crate) const fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Pods => ("pods", "pods"),
            Self::Zones => ("zones", "zones"),
            Self::EtcdSetup => ("etcd-setup", "the claims, nodes and certificates of etcd"),
            Self::EtcdQuota => ("etcd-quota", "the quota of etcd"),
            Self::EtcdCertificate => ("etcd-certificate", "the certificate that etcd serves"),
            Self::EtcdUsage => ("etcd-usage", "what fills etcd"),
            Self::OwnCertificates => ("own-certificates", "your own certificates"),
            Self::Secrets => ("secrets", "certificates in Secrets"),
            Self::ServedCertificates => ("served-certificates", "served certificates"),
            Self::ClusterOperators => ("cluster-operators", "cluster operators"),
            Self::NodeRequests => ("node-requests", "certificate requests"),
            Self::Webhooks => ("webhooks", "webhooks"),
            Self::Deletion => ("deletion", "what the deletion waits for"),
            Self::Address => ("address", "the published address"),
            Self::Actions => ("actions", "recent actions"),
            Self::Causes => ("causes", "the nodes and Events behind failing pods"),
            Self::EtcdVolumes => ("etcd-volumes", "the free space of etcd's volumes"),
            Self::EtcdSyncs => ("etcd-syncs", "the disk syncs of etcd"),
            Self::UserView => ("user-view", "the API as users see it"),
            Self::Readiness => ("readiness", "the readiness checks of the API"),
            Self::Traffic => ("traffic", "rejected and failed requests"),
            Self::ApiServices => ("api-services", "aggregated APIs"),
            Self::Tunnel => ("tunnel", "logs and exec"),
            Self::IngressCertificate => ("ingress-certificate", "the ingress certificate"),
            Self::HostedNodes => ("hosted-nodes", "the nodes of the hosted cluster"),
            Self::Etcd => ("etcd", "the health of etcd"),
            Self::Operators => ("operators", "the operators of HyperShift"),
            Self::NodePools => ("node-pools", "node pools"),
            Self::Leaders => ("leaders", "the leaders of controllers"),
            Self::Logins => ("logins", "logins and routes"),
            Self::Machines => ("machines", "machines"),
            Self::Runs => ("runs", "unfinished restores, moves and recoveries"),
            Self::Deadlines => {
                ("deadlines", "whether a rollout or other ongoing change is overdue")
            }
            Self::Conditions => ("conditions", "conditions with the status Unknown"),
            Self::NewerConditions => ("newer-conditions", "conditions of newer releases"),
            Self::Karpenter => ("karpenter", "the nodes of Karpenter"),
            Self::RelatedObjects => ("related-objects", "Routes, components and Events"),
            Self::Workloads => ("workloads", "the Deployments of the control plane"),
            Self::UserVolumes => ("user-volumes", "new volumes"),
        }
    }
}

impl Omission {
    /// Returns the name in JSON and in metrics, and the words for people.
    pub(crate) const fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Failed => ("failed", "failed"),
            Self::Pending => ("pending", "not read yet"),
            Self::Forbidden => ("forbidden", "no permission"),
            Self::NotAsked => ("not-asked", "not asked for"),
            Self::Absent => ("absent", "not available"),
        }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.names().1)
    }
}
