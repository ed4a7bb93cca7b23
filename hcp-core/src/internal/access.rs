//! Asks the API server what a client may do. Every user may ask this by default.

use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview};
use kube::Client;
use kube::api::{Api, PostParams};

/// A permission of RBAC.
#[derive(Debug, Clone, Copy)]
pub struct Permission<'a> {
    pub verb: &'a str,
    group: &'a str,
    /// The resource, perhaps with a subresource after a slash.
    pub resource: &'a str,
    /// A role may list the names of objects.
    pub name: Option<&'a str>,
}

impl<'a> Permission<'a> {
    pub const fn new(verb: &'a str, group: &'a str, resource: &'a str) -> Self {
        Self { verb, group, resource, name: None }
    }

    #[must_use]
    pub const fn named(self, name: &'a str) -> Self {
        Self { name: Some(name), ..self }
    }

    /// An empty `namespace` means all namespaces, or a resource without one.
    pub async fn is_granted(self, client: &Client, namespace: &str) -> kube::Result<bool> {
        let mut parts = self.resource.split('/').map(str::to_owned);
        let mut review = SelfSubjectAccessReview::default();
        review.spec.resource_attributes = Some(ResourceAttributes {
            namespace: Some(namespace.to_owned()),
            verb: Some(self.verb.to_owned()),
            group: Some(self.group.to_owned()),
            resource: parts.next(),
            subresource: parts.next(),
            name: self.name.map(str::to_owned),
            ..ResourceAttributes::default()
        });
        // A review stores nothing. As a dry run, it also does not look like a write.
        let parameters = PostParams { dry_run: true, ..PostParams::default() };
        let answer = Api::all(client.clone()).create(&parameters, &review).await?;
        Ok(answer.status.is_some_and(|status| status.allowed))
    }
}
