//! Asks the API server what this client may do.

use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview};
use kube::Client;
use kube::api::{Api, PostParams};

use super::discovery::{KubeError, answer};

/// A permission of RBAC.
#[derive(Debug, Clone, Copy)]
pub(super) struct Permission<'a> {
    pub(super) verb: &'a str,
    group: &'a str,
    /// The resource, perhaps with a subresource after a slash.
    pub(super) resource: &'a str,
    /// A role may list the names of objects.
    name: Option<&'a str>,
}

impl<'a> Permission<'a> {
    pub(super) const fn new(verb: &'a str, group: &'a str, resource: &'a str) -> Self {
        Self { verb, group, resource, name: None }
    }

    pub(super) const fn named(self, name: &'a str) -> Self {
        Self { name: Some(name), ..self }
    }
}

/// Returns the permissions that the client lacks in a namespace.
pub(super) async fn denied<'a>(
    client: &Client,
    namespace: &str,
    needed: Vec<Permission<'a>>,
) -> Result<Vec<Permission<'a>>, KubeError> {
    let (reviews, post) = (Api::all(client.clone()), PostParams::default());
    let mut missing = Vec::new();
    for permission in needed {
        let mut parts = permission.resource.split('/').map(str::to_owned);
        let mut review = SelfSubjectAccessReview::default();
        review.spec.resource_attributes = Some(ResourceAttributes {
            namespace: (permission.resource != "persistentvolumes").then(|| namespace.to_owned()),
            verb: Some(permission.verb.to_owned()),
            group: Some(permission.group.to_owned()),
            resource: parts.next(),
            subresource: parts.next(),
            name: permission.name.map(str::to_owned),
            ..ResourceAttributes::default()
        });
        let review = answer("review a permission", reviews.create(&post, &review)).await?;
        if !review.status.is_some_and(|status| status.allowed) {
            missing.push(permission);
        }
    }
    Ok(missing)
}
