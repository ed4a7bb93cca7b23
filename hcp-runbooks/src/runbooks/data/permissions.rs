//! The requests that a run will send, so that no permission is missing when an API is down.

use std::collections::BTreeSet;

use super::location::Location;
use super::view::object::Collection;
use crate::permissions::Request;

/// The verbs and the resources that all runbooks need in a control-plane namespace.
const REFILL: [(&str, &str); 7] = [
    ("get list create patch delete", "pods"),
    ("get create patch delete", "secrets"),
    ("get list", "persistentvolumeclaims"),
    ("get list patch", "deployments.apps"),
    ("get list patch", "statefulsets.apps"),
    ("get patch", "jobs.batch"),
    ("get create update delete", "leases.coordination.k8s.io"),
];

/// The verbs and resources that a move or its undo needs in both control-plane namespaces, besides those for etcd and the machines.
const MOVE: [(&str, &str); 7] = [
    ("list update", "secrets"),
    ("list create update delete", "configmaps"),
    ("list create patch", "serviceaccounts"),
    ("list create delete", "services"),
    ("create", "statefulsets.apps"),
    ("delete", "routes.route.openshift.io"),
    ("list patch delete", "hostedcontrolplanes.hypershift.openshift.io"),
];

/// The requests for one management cluster.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Permissions(pub(crate) BTreeSet<Request>);

impl Permissions {
    /// Returns what it takes to pause a cluster, and to replace the data of its etcd.
    pub(crate) fn to_restore(location: &Location) -> Self {
        let mut needed = Self(BTreeSet::new());
        needed.add("patch", "hostedclusters.hypershift.openshift.io", &location.target.namespace);
        needed.add("patch", "nodepools.hypershift.openshift.io", &location.target.namespace);
        for (verbs, resource) in REFILL {
            needed.add(verbs, resource, &location.namespace);
        }
        needed
    }

    /// Returns what it takes to run a command in a pod. A WebSocket needs `get`, and newer servers also ask for `create`.
    pub(crate) fn to_exec(location: &Location) -> Self {
        let mut needed = Self(BTreeSet::new());
        needed.add("get create", "pods/exec", &location.namespace);
        needed
    }

    /// Returns what it takes to keep health checks from replacing machines.
    pub(crate) fn to_hold_machines(location: &Location) -> Self {
        let mut needed = Self(BTreeSet::new());
        needed.add("patch", "machines.cluster.x-k8s.io", &location.namespace);
        needed
    }

    /// Returns what it takes to note that a key was used.
    pub(crate) fn to_record_key(location: &Location) -> Self {
        let mut needed = Self(BTreeSet::new());
        needed.add("create update", "leases.coordination.k8s.io", &location.target.namespace);
        needed
    }

    /// Returns what a move and its undo need on the source. `moved` has the roots and the machines.
    pub(crate) fn to_send<'a>(
        location: &Location,
        moved: impl Iterator<Item = &'a Collection>,
    ) -> Self {
        let mut needed = Self::to_restore(location);
        needed.add("patch delete", "namespaces", &location.namespace);
        for (verbs, resource) in MOVE {
            needed.add(verbs, resource, &location.namespace);
        }
        // OpenShift lets only those change the owners of an object who may delete it.
        for resource in ["secrets", "configmaps"] {
            needed.add("create patch delete", resource, &location.target.namespace);
        }
        for Collection { namespace, resource } in moved {
            needed.add(
                "create patch delete",
                &format!("{}.{}", resource.plural, resource.group),
                namespace,
            );
            // It demands this for an owner reference with `blockOwnerDeletion`.
            let finalizers = format!("{}/finalizers.{}", resource.plural, resource.group);
            needed.add("update", &finalizers, namespace);
        }
        needed
    }

    /// Returns the same for the destination.
    pub(crate) fn to_receive<'a>(
        location: &Location,
        moved: impl Iterator<Item = &'a Collection>,
    ) -> Self {
        let mut needed = Self::to_send(location, moved);
        needed.add("create", "namespaces", "");
        needed.add("patch", "nodepools/status.hypershift.openshift.io", &location.target.namespace);
        needed
    }

    /// Adds verbs, which spaces separate.
    fn add(&mut self, verbs: &'static str, resource: &str, namespace: &str) {
        let request =
            |verb| Request { verb, resource: resource.to_owned(), namespace: namespace.to_owned() };
        self.0.extend(verbs.split(' ').map(request));
    }
}
