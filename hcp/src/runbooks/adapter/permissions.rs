//! Asks an API server for the permissions of a run.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::try_join_all;
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use kube::Client;
use kube::api::{Api, PostParams};

use super::connection::Connection;
use crate::runbooks::effect::joined;
use crate::runbooks::error::Fault;
use crate::runbooks::location::Side;
use crate::runbooks::permissions::{Permissions, Request};
use crate::runbooks::reason::Refusal;
use crate::runbooks::view::object::Collection;

/// Refuses with all requests that the client must not send.
pub(super) async fn require(at: Connection<'_>, moved: &[Arc<Collection>]) -> Result<(), Fault> {
    let everything = Request { verb: "*", resource: "*.*".to_owned(), namespace: String::new() };
    if is_allowed(at.client, &everything).await? {
        return Ok(());
    }
    let needed = match at.side {
        Side::Only => Permissions::to_restore(&at.all.location),
        Side::Source => Permissions::to_send(&at.all.location, moved.iter().map(Arc::as_ref)),
        Side::Destination => {
            Permissions::to_receive(&at.all.location, moved.iter().map(Arc::as_ref))
        }
    };
    require_all(at, needed).await
}

pub(super) async fn require_all(
    at: Connection<'_>,
    Permissions(needed): Permissions,
) -> Result<(), Fault> {
    let questions: Vec<_> = needed.iter().map(|request| is_allowed(at.client, request)).collect();
    let answers = try_join_all(questions).await?;
    let denied: Vec<_> = needed
        .iter()
        .zip(answers)
        .filter_map(|(request, is_allowed)| (!is_allowed).then_some(request))
        .collect();
    if denied.is_empty() {
        return Ok(());
    }
    let namespaces = denied.iter().map(|request| match &*request.namespace {
        "" => "the whole cluster",
        namespace => namespace,
    });
    let namespaces = Vec::from_iter(namespaces.collect::<BTreeSet<_>>()).join(" and ");
    let by_verb = denied.chunk_by(|first, second| first.verb == second.verb).map(|requests| {
        let resources: BTreeSet<_> = requests.iter().map(|request| &request.resource).collect();
        format!("{} {}", requests[0].verb, joined(resources))
    });
    let denied = by_verb.collect::<Vec<_>>().join(", nor ");
    Err(Refusal::Permissions { side: at.side, denied, namespaces }.into())
}

async fn is_allowed(client: &Client, request: &Request) -> Result<bool, Fault> {
    let (resource, group) = request.resource.split_once('.').unwrap_or((&request.resource, ""));
    let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
    let resource_attributes = Some(ResourceAttributes {
        verb: Some(request.verb.to_owned()),
        group: Some(group.to_owned()),
        resource: Some(resource.to_owned()),
        subresource: Some(subresource.to_owned()),
        namespace: Some(request.namespace.clone()),
        ..ResourceAttributes::default()
    });
    let spec = SelfSubjectAccessReviewSpec { resource_attributes, ..Default::default() };
    let review = SelfSubjectAccessReview { spec, ..Default::default() };

    let answer = Api::all(client.clone()).create(&PostParams::default(), &review).await;
    Ok(answer
        .map_err(Fault::api("ask for permissions"))?
        .status
        .is_some_and(|status| status.allowed))
}
