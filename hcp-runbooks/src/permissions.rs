//! Finds missing permissions before they are needed.
//!
//! ```no_run
//! # use hcp_runbooks as hcp;
//! # async fn example(client: hcp::kube::Client) -> hcp::kube::Result<()> {
//! for request in hcp::permissions::Task::RepairEtcd.denied(&client).await? {
//!     println!("you lack permission to {request}");
//! }
//! # Ok(()) }
//! ```

use std::fmt;

use hcp_core::internal::access::Permission;
use kube::Client;
use serde::Serialize;

/// Work that needs more than the permission to read. The plan of a runbook checks its own permissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Task {
    /// Replace a member of etcd.
    RepairEtcd,
    /// Pause a cluster and its pools.
    Pause,
    /// Do anything.
    Administer,
    /// Leave an Event on a cluster that a command has changed.
    WriteEvents,
}

/// A kind of request to an API server. Prints as the arguments of `kubectl auth can-i`, without the namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[non_exhaustive]
pub struct Request {
    /// The verb, such as `patch`.
    pub verb: &'static str,
    /// The resource as `kubectl` names it, such as `deployments.apps`.
    pub resource: String,
    /// The namespace. Empty for the whole cluster.
    pub namespace: String,
}

impl Task {
    /// Returns the main writes of the task that the client must not send, or not in all namespaces.
    ///
    /// # Errors
    /// The error of an access review.
    pub async fn denied(self, client: &Client) -> kube::Result<Vec<Request>> {
        let mut denied = Vec::new();
        for &(verb, resource) in self.writes() {
            let request = Request { verb, resource: resource.to_owned(), namespace: String::new() };
            // A role may list the names that the task uses.
            let name = match (verb, resource) {
                ("delete", "pods") => Some("etcd-0"),
                ("delete", "persistentvolumeclaims") => Some("data-etcd-0"),
                ("update", "leases.coordination.k8s.io") => Some("hcp-etcd"),
                _ => None,
            };
            if !request.is_allowed_for(client, name).await? {
                denied.push(request);
            }
        }
        Ok(denied)
    }

    const fn writes(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::RepairEtcd => &[
                ("delete", "pods"),
                ("delete", "persistentvolumeclaims"),
                ("patch", "persistentvolumes"),
                ("create", "leases.coordination.k8s.io"),
                ("update", "leases.coordination.k8s.io"),
            ],
            Self::Pause => &[
                ("patch", "hostedclusters.hypershift.openshift.io"),
                ("patch", "nodepools.hypershift.openshift.io"),
            ],
            Self::Administer => &[("*", "*.*")],
            Self::WriteEvents => &[("create", "events")],
        }
    }
}

impl Request {
    pub(crate) async fn is_allowed(&self, client: &Client) -> kube::Result<bool> {
        self.is_allowed_for(client, None).await
    }

    async fn is_allowed_for(&self, client: &Client, name: Option<&str>) -> kube::Result<bool> {
        let (resource, group) = self.resource.split_once('.').unwrap_or((&self.resource, ""));
        let mut permission = Permission::new(self.verb, group, resource);
        permission.name = name;
        permission.is_granted(client, &self.namespace).await
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.verb, self.resource)
    }
}
