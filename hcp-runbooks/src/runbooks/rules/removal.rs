//! Removes a control plane from a side. All that it stands for stays: instances, hosts and volumes.

use super::{configuration, hosts};
use crate::runbooks::data::decision::{Decision, SideReader, refuse};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::roots::Root;

/// Refuses if the control-plane namespace has data of the cluster's users, which no backup has.
pub(crate) fn has_no_user_volumes(reader: SideReader<'_>) -> Decision {
    let claims = reader.user_volumes()?;
    let Some(claim) = claims.first().cloned() else { return Ok(()) };
    refuse(Refusal::UserVolumes { side: reader.side, count: claims.len(), claim })
}

/// Removes the hosts, and then the machines and these roots. `agents` is the namespace of the hosts.
pub(crate) fn side(reader: SideReader<'_>, roots: &[&Root], agents: Option<&str>) -> Decision {
    has_no_user_volumes(reader)?;
    hosts::release(reader, agents)?;
    let removal = configuration::removal_of_side(reader, roots)?;
    // A twin may not have got its namespace yet.
    let has_namespace = reader.namespace()?.is_some();
    reader.apply(if has_namespace {
        Effect::RemoveSide(removal)
    } else {
        Effect::RemoveRoots(removal)
    })
}

/// Deletes the control-plane namespace with this UID. No other rule asks for that.
pub(crate) fn namespace(reader: SideReader<'_>, uid: &str) -> Decision {
    has_no_user_volumes(reader)?;
    reader.apply(Effect::DeleteNamespace(uid.to_owned()))
}
