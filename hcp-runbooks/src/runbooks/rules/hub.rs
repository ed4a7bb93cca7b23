//! Keeps a cluster attached to its hub while one of its two `HostedCluster`s is removed.

use hcp_core::jiff::SignedDuration;

use crate::runbooks::data::decision::{Decision, SideReader, refuse, wait};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::hub::{Attachment, HubChange, ManagedCluster};

/// The time in which the addon has dealt with the end of a `HostedCluster`.
const ADDON_DELAY: SignedDuration = SignedDuration::from_mins(1);

/// The state of the run when the shield goes.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Ending {
    /// The destination has the cluster, and the `HostedCluster` on the source is gone.
    Moved,
    /// The source has the cluster, and the `HostedCluster` on the destination is gone.
    Returned,
    /// The destination has never had a `HostedCluster`.
    NeverLeft,
}

/// Shields the `ManagedCluster` of a hub that looks after both sides. Returns `true` if there is one.
///
/// A source that is its own hub must forget the cluster, so its object gets no shield.
pub(crate) fn shield(reader: SideReader<'_>) -> Decision<bool> {
    let Attachment::Found(cluster) = reader.attachment()? else { return Ok(false) };
    if cluster.shield.is_none() && cluster.destination.is_some() && cluster.created_via != "hive" {
        reader.enforce(&change(cluster, HubChange::Shield))?;
    }
    Ok(cluster.shield.is_some())
}

/// Refuses if the run has left a shield on a hub that this process does not reach.
pub(crate) fn is_in_reach(reader: SideReader<'_>, has_shield: bool) -> Decision {
    if has_shield && !matches!(reader.attachment()?, Attachment::Found(_) | Attachment::Absent) {
        return refuse(Refusal::HubMissing);
    }
    Ok(())
}

/// Names the side that has the cluster, and takes the shield away when the addon has let it pass.
pub(crate) fn unshield(reader: SideReader<'_>, ending: Ending) -> Decision {
    let Attachment::Found(cluster) = reader.attachment()? else { return Ok(()) };
    if cluster.shield.is_none() {
        return Ok(());
    }
    if ending == Ending::Moved
        && cluster.destination.is_some()
        && cluster.hosting != cluster.destination
    {
        reader.enforce(&change(cluster, HubChange::Rehost))?;
    }
    if ending != Ending::NeverLeft {
        let Some(removed) = cluster.removed_at else {
            return reader
                .apply(change(cluster, HubChange::NoteRemoval(reader.now)))
                .and(wait(Wait::AddonMustPass));
        };
        if reader.now.duration_since(removed).abs() < ADDON_DELAY {
            return wait(Wait::AddonMustPass);
        }
    }
    reader.enforce(&change(cluster, HubChange::Unshield))
}

fn change(cluster: &ManagedCluster, change: HubChange) -> Effect {
    Effect::ChangeHub(Box::new(cluster.clone()), change)
}
