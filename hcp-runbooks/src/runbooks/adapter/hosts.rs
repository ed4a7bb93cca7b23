//! Reads the namespace of the Agents.

use futures_util::future::try_join5;

use super::connection::{Connection, unless_forbidden};
use super::objects::Objects;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::hosts::{ASSISTED, Hosts, METAL};

pub(super) async fn view(connection: Connection<'_>, namespace: &str) -> Result<Hosts, Fault> {
    let all = |api_version, kind| Objects::new(connection.client, namespace, api_version, kind);
    let lists = try_join5(
        all(ASSISTED, "Agent").views(),
        all(METAL, "BareMetalHost").views(),
        all(ASSISTED, "InfraEnv").views(),
        all(ASSISTED, "NMStateConfig").views(),
        all("v1", "Secret").views(),
    );
    let Some((agents, metal, environments, networks, secrets)) = unless_forbidden(lists.await)?
    else {
        return Ok(Hosts { are_hidden: true, ..Hosts::default() });
    };
    Ok(Hosts { agents, metal, environments, networks, secrets, are_hidden: false })
}
