//! [`Namespace`]: the objects that bring a namespace back, in an order that applies.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;
use serde_json::Value;

use super::error::ObjectsError;
use super::id::ObjectId;
use super::object::Object;
use super::reader::Objects;
use super::selector::Selector;

/// The resources that others need, in their order. A role must exist before a user may bind it, and limits before the pods.
const FIRST: [&str; 11] = [
    "namespaces",
    "limitranges",
    "resourcequotas",
    "networkpolicies",
    "serviceaccounts",
    "roles",
    "rolebindings",
    "secrets",
    "configmaps",
    "persistentvolumeclaims",
    "services",
];
/// The `ConfigMap`s that the cluster puts into every namespace.
const PUBLISHED: [&str; 2] = ["kube-root-ca.crt", "openshift-service-ca.crt"];

/// A namespace with its objects, for `kubectl apply`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Namespace {
    /// The namespace, and then its objects, as [`Object::for_apply`] returns them.
    pub objects: Vec<Object>,
    /// The other objects of the namespace. Show them to the user.
    pub left_out: Vec<(ObjectId, Omission)>,
}

/// The reason why an object of a namespace is not applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Omission {
    /// A workload or a Service of the namespace makes it again.
    MadeByOwner,
    /// The cluster makes it for each namespace or account.
    MadeByCluster,
    /// It is an Event, a Lease, or a pod or a Job that has ended.
    Past,
}

impl Objects {
    /// Returns a whole namespace in a form and an order that `kubectl apply` accepts.
    ///
    /// # Errors
    /// [`ObjectsError::Terminating`] if its deletion has begun, because some objects are gone by then. Others if the namespace is
    /// missing, or an object has hidden values or unknown fields, or cannot be read.
    pub fn namespace_for_apply(&self, name: &str) -> Result<Namespace, ObjectsError> {
        let namespace = self.get(&Selector::of("namespaces").named(name))?;
        if !namespace.content["metadata"]["deletionTimestamp"].is_null() {
            return Err(ObjectsError::Terminating(name.to_owned()));
        }
        let (mut all, mut left_out) = (vec![namespace], Vec::new());
        for entry in self.list(&Selector::all().in_namespace(name))? {
            match entry.id.resource.as_str() {
                "events" | "leases" => left_out.push((entry.id, Omission::Past)),
                _ => all.push(self.read(&entry.id)?),
            }
        }
        let makers = Makers::of(&all);
        let mut objects = Vec::new();
        for object in all {
            match makers.omission(&object) {
                Some(reason) => left_out.push((object.id, reason)),
                None => objects.push(object.for_apply()?),
            }
        }
        objects.sort_by_key(|Object { id, .. }| {
            let place = FIRST.iter().position(|resource| *resource == id.resource);
            (place.unwrap_or(FIRST.len()), !id.is_built_in())
        });
        Ok(Namespace { objects, left_out })
    }
}

/// The objects that make others again.
struct Makers {
    uids: BTreeSet<String>,
    services_with_selectors: BTreeSet<String>,
}

impl Makers {
    fn of(objects: &[Object]) -> Self {
        let uid = |object: &Object| Some(object.content["metadata"]["uid"].as_str()?.to_owned());
        let selects = |object: &&Object| {
            object.id.resource == "services" && object.content["spec"]["selector"].is_object()
        };
        Self {
            uids: objects.iter().filter_map(uid).collect(),
            services_with_selectors: objects
                .iter()
                .filter(selects)
                .map(|service| service.id.name.clone())
                .collect(),
        }
    }

    /// An owned Secret or claim stays in the list. Its operator would make it again, but without its data.
    fn omission(&self, Object { id, content, .. }: &Object) -> Option<Omission> {
        let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
        let has_maker = list(&content["metadata"]["ownerReferences"]).iter().any(|owner| {
            owner["controller"] == true
                && owner["uid"].as_str().is_some_and(|uid| self.uids.contains(uid))
        });
        let has_ended = matches!(content["status"]["phase"].as_str(), Some("Succeeded" | "Failed"))
            || list(&content["status"]["conditions"]).iter().any(|it| {
                matches!(it["type"].as_str(), Some("Complete" | "Failed")) && it["status"] == "True"
            });
        let annotations = &content["metadata"]["annotations"];
        let is_pull_secret = content["type"] == "kubernetes.io/dockercfg"
            && [
                "kubernetes.io/service-account.name",
                "openshift.io/internal-registry-auth-token.service-account",
            ]
            .iter()
            .any(|name| annotations[name].is_string());
        match id.resource.as_str() {
            "pods" | "jobs" if has_ended => Some(Omission::Past),
            "pods"
            | "jobs"
            | "replicasets"
            | "replicationcontrollers"
            | "controllerrevisions"
            | "endpointslices"
                if has_maker =>
            {
                Some(Omission::MadeByOwner)
            }
            "endpoints" if self.services_with_selectors.contains(&id.name) => {
                Some(Omission::MadeByOwner)
            }
            "configmaps" if PUBLISHED.contains(&id.name.as_str()) => Some(Omission::MadeByCluster),
            "secrets" if is_pull_secret => Some(Omission::MadeByCluster),
            _ => None,
        }
    }
}

impl Namespace {
    /// Returns one YAML document for each object, after a comment for each that is left out.
    ///
    /// # Errors
    /// [`ObjectsError::Yaml`] if an object cannot be written.
    pub fn to_yaml(&self) -> Result<String, ObjectsError> {
        let comments = self.left_out.iter().map(|(id, why)| format!("# left out {id}: {why}\n"));
        let documents = self.objects.iter().map(Object::to_yaml).collect::<Result<Vec<_>, _>>()?;
        Ok(comments.chain([documents.join("---\n")]).collect())
    }
}

impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::MadeByOwner => "its owner recreates it",
            Self::MadeByCluster => "the cluster recreates it",
            Self::Past => "it only records the past",
        })
    }
}
