//! Asks an API server for the permissions of a run.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::try_join_all;
use kube::Client;

use super::connection::Connection;
use crate::permissions::Request;
use crate::runbooks::data::effect::joined;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::permissions::Permissions;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::Collection;

/// Refuses with all requests that the client must not send.
pub(super) async fn require(
    connection: Connection<'_>,
    moved: &[Arc<Collection>],
) -> Result<(), Fault> {
    let everything = Request { verb: "*", resource: "*.*".to_owned(), namespace: String::new() };
    if is_allowed(connection.client, &everything).await? {
        return Ok(());
    }
    let needed = match connection.side {
        Side::Only => Permissions::to_restore(&connection.shared.location),
        Side::Source => {
            Permissions::to_send(&connection.shared.location, moved.iter().map(Arc::as_ref))
        }
        Side::Destination => {
            Permissions::to_receive(&connection.shared.location, moved.iter().map(Arc::as_ref))
        }
    };
    require_all(connection, needed).await
}

pub(super) async fn require_all(
    connection: Connection<'_>,
    Permissions(needed): Permissions,
) -> Result<(), Fault> {
    let questions: Vec<_> =
        needed.iter().map(|request| is_allowed(connection.client, request)).collect();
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
    Err(Refusal::Permissions { side: connection.side, denied, namespaces }.into())
}

pub(super) async fn is_allowed(client: &Client, request: &Request) -> Result<bool, Fault> {
    request.is_allowed(client).await.map_err(Fault::api("ask for permissions"))
}
