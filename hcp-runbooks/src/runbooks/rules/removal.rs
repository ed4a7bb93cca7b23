//! Removes a control plane from a side. All that it stands for stays: instances, hosts and volumes.

use super::{configuration, hosts};
use crate::runbooks::data::decision::{Decision, Site, refuse};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::roots::Root;

/// Refuses if the control-plane namespace has data of the cluster's users, which no backup has.
pub(crate) fn has_no_user_volumes(site: Site<'_>) -> Decision {
    let claims = site.user_volumes()?;
    let Some(claim) = claims.first().cloned() else { return Ok(()) };
    refuse(Refusal::UserVolumes { side: site.side, count: claims.len(), claim })
}

/// Removes the hosts, and then the machines and these roots. `agents` is the namespace of the hosts.
pub(crate) fn side(site: Site<'_>, roots: &[&Root], agents: Option<&str>) -> Decision {
    has_no_user_volumes(site)?;
    hosts::release(site, agents)?;
    let removal = configuration::removal_of_side(site, roots)?;
    // A twin may not have got its namespace yet.
    let has_namespace = site.namespace()?.is_some();
    site.apply(if has_namespace {
        Effect::RemoveSide(removal)
    } else {
        Effect::RemoveRoots(removal)
    })
}

/// Deletes the control-plane namespace with this UID. No other rule asks for that.
pub(crate) fn namespace(site: Site<'_>, uid: &str) -> Decision {
    has_no_user_volumes(site)?;
    site.apply(Effect::DeleteNamespace(uid.to_owned()))
}
