//! Asks an API server for everything that a run will do there, so that no permission is missing when an API is down.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use kube::Client;
use kube::api::{Api, PostParams};

use super::{RunbookError, refused};

/// The verbs and the resources that both runbooks need in a control-plane namespace.
const REFILL: [(&str, &str); 7] = [
    ("get list create patch delete", "pods"),
    ("get create patch delete", "secrets"),
    ("get list", "persistentvolumeclaims"),
    ("get list patch", "deployments.apps"),
    ("get list patch", "statefulsets.apps"),
    ("get patch", "jobs.batch"),
    ("get create update delete", "leases.coordination.k8s.io"),
];

/// The requests that a run will send to one management cluster.
#[derive(Clone)]
pub(super) struct Permissions(Vec<Request>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Request {
    verb: &'static str,
    /// The resource as `kubectl` names it, such as `deployments.apps`.
    resource: String,
    namespace: String,
}

impl Permissions {
    /// Returns what it takes to pause a cluster, and to replace the data of its etcd.
    pub(super) fn to_refill(cluster_namespace: &str, control_plane: &str) -> Self {
        let mut needed = Self(Vec::new());
        needed.add("patch", "hostedclusters.hypershift.openshift.io", cluster_namespace);
        needed.add("patch", "nodepools.hypershift.openshift.io", cluster_namespace);
        for (verbs, resource) in REFILL {
            needed.add(verbs, resource, control_plane);
        }
        needed
    }

    /// Adds verbs, which spaces separate. An empty namespace stands for the whole cluster.
    pub(super) fn add(&mut self, verbs: &'static str, resource: &str, namespace: &str) {
        let request =
            |verb| Request { verb, resource: resource.to_owned(), namespace: namespace.to_owned() };
        self.0.extend(verbs.split(' ').map(request));
    }

    /// Refuses with all requests that `client` must not send. `place` names its management cluster.
    pub(super) async fn require(
        mut self,
        client: &Client,
        place: &str,
    ) -> Result<(), RunbookError> {
        let failed = || RunbookError::api(format!("ask the {place} for permissions"));
        let everything =
            Request { verb: "*", resource: "*.*".to_owned(), namespace: String::new() };
        if everything.is_allowed(client).await.map_err(failed())? {
            return Ok(());
        }
        self.0.sort();
        self.0.dedup();
        let answers = try_join_all(self.0.iter().map(|request| request.is_allowed(client)))
            .await
            .map_err(failed())?;
        let denied: Vec<_> =
            self.0.iter().zip(answers).filter(|(_, is_allowed)| !is_allowed).collect();
        if denied.is_empty() {
            return Ok(());
        }
        let namespaces = denied.iter().map(|(request, _)| match &*request.namespace {
            "" => "the whole cluster",
            namespace => namespace,
        });
        let namespaces: Vec<_> = namespaces.collect::<BTreeSet<_>>().into_iter().collect();
        let namespaces = namespaces.join(" and ");
        let by_verb = denied.chunk_by(|a, b| a.0.verb == b.0.verb).map(|requests| {
            let mut resources: Vec<_> =
                requests.iter().map(|(request, _)| request.resource.as_str()).collect();
            resources.dedup();
            format!("{} {}", requests[0].0.verb, resources.join(", "))
        });
        let denied = by_verb.collect::<Vec<_>>().join(", nor ");
        Err(refused(format!(
            "permissions are missing on the {place}: you must not {denied}; ask for them in {namespaces}"
        )))
    }
}

impl Request {
    async fn is_allowed(&self, client: &Client) -> kube::Result<bool> {
        let (resource, group) = self.resource.split_once('.').unwrap_or((&self.resource, ""));
        let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
        let resource_attributes = Some(ResourceAttributes {
            verb: Some(self.verb.to_owned()),
            group: Some(group.to_owned()),
            resource: Some(resource.to_owned()),
            subresource: Some(subresource.to_owned()),
            namespace: Some(self.namespace.clone()),
            ..ResourceAttributes::default()
        });
        let spec = SelfSubjectAccessReviewSpec { resource_attributes, ..Default::default() };
        let review = SelfSubjectAccessReview { spec, ..Default::default() };
        let answer = Api::all(client.clone()).create(&PostParams::default(), &review).await?;
        Ok(answer.status.is_some_and(|status| status.allowed))
    }
}
