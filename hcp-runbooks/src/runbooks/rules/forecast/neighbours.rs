//! Finds other tools that act on the cluster or depend on it.
//!
//! Health checks and the autoscaler act on missing Nodes, so `changes.rs` has them.

use super::{Forecast, StopScope};
use crate::runbooks::data::decision::{Decision, SideReader};
use crate::runbooks::data::effect::some_of;
use crate::runbooks::data::reason::Risk;
use crate::runbooks::data::view::object::Object as _;

pub(super) fn check(reader: SideReader<'_>, scope: StopScope, found: &mut Forecast) -> Decision {
    let roots = reader.roots()?;
    let mut owners = Vec::new();
    // A move refuses such a cluster.
    for owner in
        roots.all().filter_map(|root| root.owner).filter(|_| scope != StopScope::ControlPlane)
    {
        if owners.contains(&owner) {
            continue;
        }
        owners.push(owner);
        let own: Vec<_> = roots.all().filter(|root| root.owner == Some(owner)).collect();
        let objects = some_of(own.iter().rev().map(|root| root.id()));
        found.risks.push(Risk::OwnerMayUnpause { owner, objects });
    }
    let Some(cluster) = &roots.cluster else { return Ok(()) };
    if cluster.is_rotating {
        found.risks.push(Risk::KeyRotates);
    }
    Ok(())
}
