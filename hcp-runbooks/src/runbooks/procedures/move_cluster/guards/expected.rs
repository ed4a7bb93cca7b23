//! The general guard: stops the run when an object differs from what the run expects.
//!
//! [`all`] says what each phase expects, and [`difference`] compares that with a side. A new rule
//! for people is one more [`Expected`] here, and one more line under "During a run" in the manual.

use hcp_etcd::snapshot::Sha256Digest;

use super::needs::{Trust, trust};
use super::ownership::{own_copy, own_namespace};
use crate::runbooks::data::decision::{Decision, Site, refuse};
use crate::runbooks::data::reason::{Change, Refusal, Remedy};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::object::{Meta, Object};
use crate::runbooks::procedures::move_cluster::context::Look;
use crate::runbooks::procedures::move_cluster::phase::Phase;
use crate::runbooks::procedures::move_cluster::table::Step;

const PLANE: &str = "HostedControlPlane";

/// A fact about one side.
#[derive(Clone, Copy)]
enum Expected<'a> {
    /// The control-plane namespace is the one that the run has created.
    OwnNamespace,
    /// Kubernetes begins to empty a deleted namespace only after some seconds.
    LiveNamespace,
    NoCluster,
    Release(&'a str),
    Encryption,
    /// If the Secret exists, it has this encryption key.
    Key(&'a str, Sha256Digest),
    KeyExists(&'a str),
    /// The object of this kind and name exists, and is not being deleted.
    Object(&'a str, &'a str),
    /// No object of these kinds is being deleted.
    NoDeletion(fn(&str) -> bool),
}

/// Checks all that the present phase expects.
pub(crate) fn all(look: Look<'_>) -> Decision {
    match look.state.phase {
        Phase::Forward(_) => during_move(look)?,
        Phase::Undo { .. } => during_undo(look)?,
    }
    staying_side_is_whole(look)
}

fn during_move(look: Look<'_>) -> Decision {
    let Look { state, source, destination, .. } = look;
    if !state.phase.has_reached(Step::StartCluster) {
        expect(look, destination, Expected::NoCluster, &Remedy::UndoMove)?;
    }
    if state.phase.has_reached(Step::AddBase) && own_copy(look)?.is_none() {
        expect(look, destination, Expected::OwnNamespace, &Remedy::UndoMove)?;
        // The copy gets the spec of the source, unless an undo has saved one. Its operator takes it
        // for a new installation, and so checks no upgrade and rotates no key.
        if !state.phase.has_reached(Step::Unpublish) && destination.saved_roots()?.cluster.is_none()
        {
            expect(look, source, Expected::Encryption, &Remedy::WriteEncryptionBack)?;
            if let Some(images) = &state.before.releases
                && state.backups.handover().is_some()
            {
                expect(
                    look,
                    source,
                    Expected::Release(images),
                    &Remedy::WriteReleaseBack(images.clone()),
                )?;
            }
        }
    }
    if look.source_is_partial()? { Ok(()) } else { same_keys(look) }
}

fn during_undo(look: Look<'_>) -> Decision {
    let Look { state, source, destination, .. } = look;
    if state.step() == Step::BackUpDestination && !state.destination_is_given_up {
        expect(look, destination, Expected::OwnNamespace, &Remedy::GiveUpDestination)?;
    }
    if look.source_is_frozen()? {
        source_can_start(look)?;
    }
    if state.phase.has_undone(Step::StartSource) {
        // A person may have begun a proper rotation, so only the keys in the present spec count.
        for name in source.cluster()?.iter().flat_map(|cluster| &cluster.key_names) {
            expect(look, source, Expected::KeyExists(name), &Remedy::WriteKeyBack)?;
            if let Some(hash) = state.before.keys.get(name) {
                expect(look, source, Expected::Key(name, *hash), &Remedy::WriteKeyBack)?;
            }
        }
    }
    Ok(())
}

/// Expects the encryption keys of the plan on both sides. With another key, the API server starts,
/// and cannot read a Secret.
pub(crate) fn same_keys(look: Look<'_>) -> Decision {
    for (name, hash) in &look.state.before.keys {
        for site in [look.source, look.destination] {
            expect(look, site, Expected::Key(name, *hash), &Remedy::WriteKeyBack)?;
        }
        if look.state.is_undo() || look.destination.key(name)?.is_none() {
            expect(look, look.source, Expected::KeyExists(name), &Remedy::WriteKeyBack)?;
        }
    }
    Ok(())
}

/// Expects no deletion on the stopped source. Its controllers would act on one when they start.
pub(crate) fn source_can_start(look: Look<'_>) -> Decision {
    let Look { state, source, .. } = look;
    let remedy = Remedy::NoWayBack(if state.is_undo() {
        &Remedy::AbandonUndo
    } else {
        &Remedy::ContinueMove
    });
    has_roots(look, source, &remedy, &remedy)?;
    // If no controller has run, the instance of a missing Machine still runs, and only the
    // destination knows it.
    if source.workloads()?.api_generation() == state.stops.source {
        for name in state.copies.machines.iter().flatten() {
            expect(look, source, Expected::Object("Machine", name), &remedy)?;
        }
    }
    expect(look, source, Expected::NoDeletion(|kind| kind != "NodePool"), &remedy)
}

/// Expects that nobody is removing the side on which an API starts or runs.
fn staying_side_is_whole(look: Look<'_>) -> Decision {
    let site = look.staying();
    let remedy = look.other_way();
    match trust(look.state, look.state.step()) {
        Trust::Nothing => return Ok(()),
        Trust::Everything if look.state.copies.machines.is_some() => {
            has_roots(look, site, remedy, &Remedy::RecreatePoolOr(remedy))?;
        }
        Trust::Api | Trust::Everything => {}
    }
    expect(look, site, Expected::NoDeletion(|kind| kind == PLANE || kind == "Cluster"), remedy)?;
    expect(look, site, Expected::LiveNamespace, remedy)
}

/// Expects the cluster. Its pools count once the destination has copies of their machines.
fn has_roots(look: Look<'_>, site: Site<'_>, for_cluster: &Remedy, for_pool: &Remedy) -> Decision {
    for kind in ["HostedCluster", PLANE] {
        expect(look, site, Expected::Object(kind, &site.location().target.name), for_cluster)?;
    }
    if look.state.copies.machines.is_some() {
        for pool in look.state.before.nodes.keys() {
            expect(look, site, Expected::Object("NodePool", pool), for_pool)?;
        }
    }
    Ok(())
}

/// Expects the `HostedCluster` on a side.
pub(crate) fn has_cluster(look: Look<'_>, site: Site<'_>) -> Decision {
    expect(
        look,
        site,
        Expected::Object("HostedCluster", &site.location().target.name),
        look.other_way(),
    )
}

fn expect(look: Look<'_>, site: Site<'_>, expected: Expected<'_>, remedy: &Remedy) -> Decision {
    let Some((change, object)) = difference(look, site, expected)? else { return Ok(()) };
    refuse(Refusal::ObjectDiffers { side: site.side, change, object, remedy: remedy.clone() })
}

fn difference(
    look: Look<'_>,
    site: Site<'_>,
    expected: Expected<'_>,
) -> Decision<Option<(Change, String)>> {
    let target = &site.location().target;
    let namespace = || format!("namespace {}", site.location().namespace);
    let secret = |name| format!("Secret {}/{name}", target.namespace);
    Ok(match expected {
        Expected::OwnNamespace if site.namespace()?.is_none() => {
            Some((Change::Deleted, namespace()))
        }
        Expected::OwnNamespace => {
            own_namespace(look)?.is_none().then(|| (Change::Replaced, namespace()))
        }
        Expected::LiveNamespace => {
            let is_deleted = site.namespace()?.as_ref().is_some_and(|found| found.is_deleted);
            is_deleted.then(|| (Change::Deleted, namespace()))
        }
        Expected::NoCluster => {
            site.cluster()?.map(|found| (Change::Created, found.id().to_string()))
        }
        Expected::Release(images) => {
            let differs = site.cluster()?.is_some_and(|found| found.releases != images);
            differs.then(|| (Change::Changed, format!("the release of {target}")))
        }
        Expected::Encryption => {
            let differs = site
                .cluster()?
                .is_some_and(|found| found.encryption != look.state.before.encryption);
            differs.then(|| (Change::Changed, format!("spec.secretEncryption of {target}")))
        }
        Expected::Key(name, hash) => site
            .key(name)?
            .is_some_and(|found| found != hash)
            .then(|| (Change::Changed, secret(name))),
        Expected::KeyExists(name) => {
            site.key(name)?.is_none().then(|| (Change::Deleted, secret(name)))
        }
        Expected::Object(kind, name) => {
            let exists = objects(site)?.any(|found| found.id.is(kind, name) && !found.is_deleted);
            (!exists).then(|| (Change::Deleted, format!("{kind} {name}")))
        }
        Expected::NoDeletion(is_vital) => {
            let deleted =
                objects(site)?.find(|found| found.is_deleted && is_vital(found.id.kind()));
            deleted.map(|found| (Change::Deleted, found.id.to_string()))
        }
    })
}

fn objects(site: Site<'_>) -> Decision<impl Iterator<Item = &Meta>> {
    let roots = site.roots()?.all().map(Object::meta);
    Ok(roots.chain(site.planes()?).chain(site.machines()?.iter().map(Object::meta)))
}
