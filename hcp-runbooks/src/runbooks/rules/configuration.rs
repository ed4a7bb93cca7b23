//! The Secrets and ConfigMaps that move with a cluster. Other clusters share their namespace, and
//! may share the objects.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;

use super::sides::Sides;
use crate::runbooks::data::decision::{Decision, SideReader, refuse_each};
use crate::runbooks::data::effect::{Effect, Removal};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{
    HYPERSHIFT, Meta, Object as _, ObjectId, ids, leaves_first,
};
use crate::runbooks::data::view::roots::Root;
use crate::runbooks::data::view::settings::{SIGNERS, Setting};

/// Returns `true` if these roots name or own a Secret or ConfigMap. Older backups need a
/// retired encryption key, for example. The operator writes those that a status names.
fn belongs(setting: &Meta, roots: &[&Root]) -> bool {
    let is_in =
        |names: &[(&str, String)]| names.iter().any(|(kind, name)| setting.id.is(kind, name));
    let is_owned = setting.owners.iter().any(|owner| named_by(owner, roots).is_some());
    roots.iter().any(|root| is_in(&root.named_in_spec))
        || (is_owned && !roots.iter().any(|root| is_in(&root.named_in_status)))
}

fn of_roots<'a>(reader: SideReader<'a>, roots: &[&Root]) -> Decision<Vec<&'a Setting>> {
    Ok(reader.shared_settings()?.iter().filter(|setting| belongs(&setting.meta, roots)).collect())
}

fn of_source(sides: Sides<'_>) -> Decision<Vec<&Setting>> {
    of_roots(sides.source, &roots_of(sides.source)?)
}

pub(crate) fn roots_of(reader: SideReader<'_>) -> Decision<Vec<&Root>> {
    Ok(reader.roots()?.all().collect())
}

/// Returns the objects of the control-plane namespace that no operator can make again.
fn of_plane(reader: SideReader<'_>) -> Decision<impl Iterator<Item = &Setting>> {
    Ok(reader.plane_settings()?.iter().filter(|setting| setting.is_portable))
}

/// Returns all settings that move.
pub(crate) fn moving(reader: SideReader<'_>) -> Decision<Vec<ObjectId>> {
    let roots = roots_of(reader)?;
    let shared =
        reader.metas_of_shared_settings()?.into_iter().filter(|setting| belongs(setting, &roots));
    Ok([ids(shared), ids(of_plane(reader)?)].concat())
}

/// Copies the settings, or brings the copies up to date.
pub(crate) fn copy(sides: Sides<'_>) -> Decision {
    let destination = sides.destination;
    none_is_overwritten(sides)?;
    let mut pairs = with_copies(of_plane(sides.source)?, destination.plane_settings()?);
    pairs.retain(|(original, copy)| {
        !(may_be_injected(original) && copy.is_some_and(|copy| !copy.is_of(sides.run)))
    });
    pairs.extend(with_copies(of_source(sides)?, destination.shared_settings()?));
    refuse_each(conflicts(&pairs, |copy| !copy.is_of(sides.run)))?;
    // A copy that another move has made must lose its mark, or the undo of that move deletes it.
    pairs.retain(|(original, copy)| {
        copy.is_none_or(|copy| {
            copy.content != original.content || (copy.meta.run.is_some() && !copy.is_of(sides.run))
        })
    });
    destination.apply(Effect::CopySettings(ids(pairs.iter().map(|(original, _)| *original))))
}

/// Returns `true` if a tool of the destination may put its own version of this object into the new
/// namespace, as Istio does with its CA.
fn may_be_injected(original: &Setting) -> bool {
    matches!(original.id().kind(), "Secret" | "ConfigMap")
        && !SIGNERS.contains(&original.id().name.as_str())
        && hypershift_owner(original).is_none()
}

/// Refuses if the destination has other data under a name that the cluster needs, or would delete
/// them with another cluster.
pub(crate) fn names_are_free(sides: Sides<'_>) -> Decision {
    let pairs = with_copies(of_source(sides)?, sides.destination.shared_settings()?);
    let owned = pairs.iter().filter_map(|(original, found)| {
        let owner = hypershift_owner((*found)?)?;
        Some(Refusal::OwnedByNeighbour {
            object: original.id().to_string(),
            owner: format!("{} {}", owner.kind, owner.name),
        })
    });
    refuse_each(conflicts(&pairs, |_| true).into_iter().chain(owned))
}

/// Refuses if somebody has put other data under the name of a setting on the destination.
pub(crate) fn none_is_overwritten(sides: Sides<'_>) -> Decision {
    let pairs = with_copies(of_source(sides)?, sides.destination.shared_settings()?);
    refuse_each(conflicts(&pairs, |copy| copy.has_foreign_data))
}

/// Returns the effect that gives the side that stays the settings of these roots that it has lost.
pub(crate) fn lost_by_roots(sides: Sides<'_>, roots: &[&Root]) -> Decision<Effect> {
    Ok(lost(sides, of_roots(sides.leaving(), roots)?, sides.staying().shared_settings()?))
}

/// Does the same for the control plane. Its operator would make a new CA or signing key instead.
pub(crate) fn lost_by_plane(sides: Sides<'_>) -> Decision<Effect> {
    Ok(lost(sides, of_plane(sides.leaving())?.collect(), sides.staying().plane_settings()?))
}

fn lost(sides: Sides<'_>, mut others: Vec<&Setting>, present: &[Setting]) -> Effect {
    // On the destination, an object of that name may belong to somebody else.
    others.retain(|other| {
        other.counterpart(present).is_none() && (!sides.is_undo || other.is_of(sides.run))
    });
    Effect::CopyMissing(ids(others))
}

/// Gives our copies the owners that their originals have, so that the next move finds them. Copies
/// that others use or own get none.
pub(crate) fn rebuild_owners(sides: Sides<'_>) -> Decision {
    let Sides { source, destination, .. } = sides;
    let new_roots = roots_of(destination)?;
    let mut shared = used_by_others(destination, &new_roots)?;
    // A neighbour on the source may follow.
    shared.extend(used_by_others(source, &roots_of(source)?)?);
    let pairs = with_copies(of_source(sides)?, destination.shared_settings()?);
    destination.apply_all(pairs.into_iter().filter_map(|(original, copy)| {
        let copy = copy.filter(|copy| {
            copy.is_of(sides.run)
                && copy.meta.owners.is_empty()
                && !shared.contains(copy.id().name.as_str())
        })?;
        let owners = original.meta.owners.iter().map(|owner| {
            Some(OwnerReference {
                uid: named_by(owner, &new_roots)?.id().uid.clone(),
                ..owner.clone()
            })
        });
        let owners = owners.collect::<Option<Vec<_>>>().filter(|owners| !owners.is_empty())?;
        Some(Effect::SetOwners(copy.id().clone(), owners))
    }))
}

/// Returns our copies on the destination that can go with these roots: nobody else uses or has
/// written them, and the source has their data.
pub(crate) fn needless_copies(sides: Sides<'_>, removed: &[&Root]) -> Decision<Vec<ObjectId>> {
    let used = used_by_others(sides.destination, removed)?;
    let originals = sides.source.shared_settings()?;
    Ok(ids(sides.destination.shared_settings()?.iter().filter(|copy| {
        copy.is_of(sides.run)
            && !copy.has_foreign_data
            && !used.contains(copy.id().name.as_str())
            && copy.counterpart(originals).is_some_and(|original| original.content == copy.content)
    })))
}

/// Returns the removal of roots that may come back, so all their settings stay.
pub(crate) fn removal_of_roots(reader: SideReader<'_>, roots: &[&Root]) -> Decision<Removal> {
    let mut needed = used_by_others(reader, &[])?;
    needed.extend(of_roots(reader, roots)?.iter().map(|setting| setting.id().name.as_str()));
    Ok(Removal {
        objects: leaves_first(roots.iter().copied()),
        kept: endangered(reader, roots, &needed)?,
    })
}

/// Returns the removal of a whole side. Only the settings that other clusters use stay.
pub(crate) fn removal_of_side(reader: SideReader<'_>, roots: &[&Root]) -> Decision<Removal> {
    let objects = [
        leaves_first(reader.machines()?),
        ids(reader.planes()?),
        leaves_first(roots.iter().copied()),
    ]
    .concat();
    Ok(Removal { objects, kept: endangered(reader, roots, &used_by_others(reader, roots)?)? })
}

/// Returns the `needed` settings that the garbage collector would delete with these roots.
fn endangered(
    reader: SideReader<'_>,
    roots: &[&Root],
    needed: &BTreeSet<&str>,
) -> Decision<Vec<ObjectId>> {
    Ok(ids(reader.shared_settings()?.iter().filter(|setting| {
        needed.contains(setting.id().name.as_str())
            && setting.meta.owners.iter().any(|owner| has_uid(roots, &owner.uid))
    })))
}

/// Returns the names to which all clusters and pools of a side refer, except for `ours`.
fn used_by_others<'a>(reader: SideReader<'a>, ours: &[&Root]) -> Decision<BTreeSet<&'a str>> {
    let others = reader.all_roots()?.iter().filter(|root| !has_uid(ours, &root.id().uid));
    Ok(others.flat_map(|root| &root.named_in_spec).map(|(_, name)| name.as_str()).collect())
}

/// An original, and the object of its name on the destination.
type Pair<'a> = (&'a Setting, Option<&'a Setting>);

fn with_copies<'a>(
    originals: impl IntoIterator<Item = &'a Setting>,
    copies: &'a [Setting],
) -> Vec<Pair<'a>> {
    originals.into_iter().map(|original| (original, original.counterpart(copies))).collect()
}

fn conflicts(pairs: &[Pair<'_>], is_foreign: impl Fn(&Setting) -> bool) -> Vec<Refusal> {
    let taken = pairs.iter().filter(|(original, copy)| {
        copy.is_some_and(|copy| copy.content != original.content && is_foreign(copy))
    });
    taken
        .map(|(original, _)| Refusal::NameTaken { object: format!("{:#}", original.id()) })
        .collect()
}

fn hypershift_owner(setting: &Setting) -> Option<&OwnerReference> {
    setting.meta.owners.iter().find(|owner| owner.api_version == HYPERSHIFT)
}

fn named_by<'a>(owner: &OwnerReference, roots: &[&'a Root]) -> Option<&'a Root> {
    roots.iter().copied().find(|root| root.id().is(&owner.kind, &owner.name))
}

fn has_uid(roots: &[&Root], uid: &str) -> bool {
    roots.iter().any(|root| root.id().uid == uid)
}
