//! The help that a new control plane needs before it can start.

use crate::runbooks::data::decision::{Decision, SideReader};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::data::view::roots::Cluster;

/// Gives the copy of a cluster what the operators would wait for in vain.
pub(crate) fn assist(reader: SideReader<'_>, copy: &Cluster) -> Decision {
    // A run that 0.1.0 has begun has copied the mark.
    if copy.has_been_available && reader.planes()?.is_empty() {
        reader.apply(Effect::ForgetAvailability(copy.id().clone()))?;
    }
    // KubeVirt's cloud controller needs this label. Cluster API does not write it while its
    // `Cluster` is paused, and that has the name of the infrastructure.
    let Some(name) = &copy.infra_id else { return Ok(()) };
    let planes = reader.unlabelled_planes()?.iter();
    reader.apply_all(planes.map(|plane| Effect::LabelPlane(plane.id.clone(), name.clone())))
}
