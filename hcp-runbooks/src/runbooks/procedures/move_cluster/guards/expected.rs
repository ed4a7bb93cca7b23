//! The general guard: stops the run when an object differs from what the run expects.
//!
//! [`all`] says what each phase expects, and [`difference`] compares that with a side. A new rule
//! for people is one more [`Expected`] here, and one more line under "During a run" in the manual.

use hcp_etcd::snapshot::Sha256Digest;

use super::criteria::{Trust, trust};
use super::ownership::{own_copy, own_namespace};
use crate::runbooks::data::decision::{Decision, SideReader, refuse};
use crate::runbooks::data::reason::{Change, Refusal, Remedy};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::object::{Meta, Object};
use crate::runbooks::procedures::move_cluster::context::DecisionContext;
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
pub(crate) fn all(context: DecisionContext<'_>) -> Decision {
    match context.state.phase {
        Phase::Forward(_) => during_move(context)?,
        Phase::Undo { .. } => during_undo(context)?,
    }
    staying_side_is_whole(context)
}

fn during_move(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { state, source, destination, .. } = context;
    if !state.phase.has_reached(Step::StartCluster) {
        expect(context, destination, Expected::NoCluster, &Remedy::UndoMove)?;
    }
    if state.phase.has_reached(Step::AddBase) && own_copy(context)?.is_none() {
        expect(context, destination, Expected::OwnNamespace, &Remedy::UndoMove)?;
        // The copy gets the spec of the source, unless an undo has saved one. Its operator takes it
        // for a new installation, and so checks no upgrade and rotates no key.
        if !state.phase.has_reached(Step::Unpublish) && destination.saved_roots()?.cluster.is_none()
        {
            expect(context, source, Expected::Encryption, &Remedy::WriteEncryptionBack)?;
            if let Some(images) = &state.before.releases
                && state.backups.handover().is_some()
            {
                expect(
                    context,
                    source,
                    Expected::Release(images),
                    &Remedy::WriteReleaseBack(images.clone()),
                )?;
            }
        }
    }
    if context.source_is_partial()? { Ok(()) } else { same_keys(context) }
}

fn during_undo(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { state, source, destination, .. } = context;
    if state.step() == Step::BackUpDestination && !state.destination_is_given_up {
        expect(context, destination, Expected::OwnNamespace, &Remedy::GiveUpDestination)?;
    }
    if context.source_is_frozen()? {
        source_can_start(context)?;
    }
    if state.phase.has_undone(Step::StartSource) {
        // A person may have begun a proper rotation, so only the keys in the present spec count.
        for name in source.cluster()?.iter().flat_map(|cluster| &cluster.key_names) {
            expect(context, source, Expected::KeyExists(name), &Remedy::WriteKeyBack)?;
            if let Some(hash) = state.before.keys.get(name) {
                expect(context, source, Expected::Key(name, *hash), &Remedy::WriteKeyBack)?;
            }
        }
    }
    Ok(())
}

/// Expects the encryption keys of the plan on both sides. With another key, the API server starts,
/// and cannot read a Secret.
pub(crate) fn same_keys(context: DecisionContext<'_>) -> Decision {
    for (name, hash) in &context.state.before.keys {
        for reader in [context.source, context.destination] {
            expect(context, reader, Expected::Key(name, *hash), &Remedy::WriteKeyBack)?;
        }
        if context.state.is_undo() || context.destination.key(name)?.is_none() {
            expect(context, context.source, Expected::KeyExists(name), &Remedy::WriteKeyBack)?;
        }
    }
    Ok(())
}

/// Expects no deletion on the stopped source. Its controllers would act on one when they start.
pub(crate) fn source_can_start(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { state, source, .. } = context;
    let remedy = Remedy::NoWayBack(if state.is_undo() {
        &Remedy::AbandonUndo
    } else {
        &Remedy::ContinueMove
    });
    has_roots(context, source, &remedy, &remedy)?;
    // If no controller has run, the instance of a missing Machine still runs, and only the
    // destination knows it.
    if source.workloads()?.api_generation() == state.stop_generations.source {
        for name in state.copies.machines.iter().flatten() {
            expect(context, source, Expected::Object("Machine", name), &remedy)?;
        }
    }
    expect(context, source, Expected::NoDeletion(|kind| kind != "NodePool"), &remedy)
}

/// Expects that nobody is removing the side on which an API starts or runs.
fn staying_side_is_whole(context: DecisionContext<'_>) -> Decision {
    let reader = context.staying();
    let remedy = context.other_way();
    match trust(context.state, context.state.step()) {
        Trust::Nothing => return Ok(()),
        Trust::Everything if context.state.copies.machines.is_some() => {
            has_roots(context, reader, remedy, &Remedy::RecreatePoolOr(remedy))?;
        }
        Trust::Api | Trust::Everything => {}
    }
    expect(
        context,
        reader,
        Expected::NoDeletion(|kind| kind == PLANE || kind == "Cluster"),
        remedy,
    )?;
    expect(context, reader, Expected::LiveNamespace, remedy)
}

/// Expects the cluster. Its pools count once the destination has copies of their machines.
fn has_roots(
    context: DecisionContext<'_>,
    reader: SideReader<'_>,
    for_cluster: &Remedy,
    for_pool: &Remedy,
) -> Decision {
    for kind in ["HostedCluster", PLANE] {
        expect(
            context,
            reader,
            Expected::Object(kind, &reader.location().target.name),
            for_cluster,
        )?;
    }
    if context.state.copies.machines.is_some() {
        for pool in context.state.before.nodes.keys() {
            expect(context, reader, Expected::Object("NodePool", pool), for_pool)?;
        }
    }
    Ok(())
}

/// Expects the `HostedCluster` on a side.
pub(crate) fn has_cluster(context: DecisionContext<'_>, reader: SideReader<'_>) -> Decision {
    expect(
        context,
        reader,
        Expected::Object("HostedCluster", &reader.location().target.name),
        context.other_way(),
    )
}

fn expect(
    context: DecisionContext<'_>,
    reader: SideReader<'_>,
    expected: Expected<'_>,
    remedy: &Remedy,
) -> Decision {
    let Some((change, object)) = difference(context, reader, expected)? else { return Ok(()) };
    refuse(Refusal::ObjectDiffers { side: reader.side, change, object, remedy: remedy.clone() })
}

fn difference(
    context: DecisionContext<'_>,
    reader: SideReader<'_>,
    expected: Expected<'_>,
) -> Decision<Option<(Change, String)>> {
    let target = &reader.location().target;
    let namespace = || format!("namespace {}", reader.location().namespace);
    let secret = |name| format!("Secret {}/{name}", target.namespace);
    Ok(match expected {
        Expected::OwnNamespace if reader.namespace()?.is_none() => {
            Some((Change::Deleted, namespace()))
        }
        Expected::OwnNamespace => {
            own_namespace(context)?.is_none().then(|| (Change::Replaced, namespace()))
        }
        Expected::LiveNamespace => {
            let is_deleted = reader.namespace()?.as_ref().is_some_and(|found| found.is_deleted);
            is_deleted.then(|| (Change::Deleted, namespace()))
        }
        Expected::NoCluster => {
            reader.cluster()?.map(|found| (Change::Created, found.id().to_string()))
        }
        Expected::Release(images) => {
            let differs = reader.cluster()?.is_some_and(|found| found.releases != images);
            differs.then(|| (Change::Changed, format!("the release of {target}")))
        }
        Expected::Encryption => {
            let differs = reader
                .cluster()?
                .is_some_and(|found| found.encryption != context.state.before.encryption);
            differs.then(|| (Change::Changed, format!("spec.secretEncryption of {target}")))
        }
        Expected::Key(name, hash) => reader
            .key(name)?
            .is_some_and(|found| found != hash)
            .then(|| (Change::Changed, secret(name))),
        Expected::KeyExists(name) => {
            reader.key(name)?.is_none().then(|| (Change::Deleted, secret(name)))
        }
        Expected::Object(kind, name) => {
            let exists = objects(reader)?.any(|found| found.id.is(kind, name) && !found.is_deleted);
            (!exists).then(|| (Change::Deleted, format!("{kind} {name}")))
        }
        Expected::NoDeletion(is_vital) => {
            let deleted =
                objects(reader)?.find(|found| found.is_deleted && is_vital(found.id.kind()));
            deleted.map(|found| (Change::Deleted, found.id.to_string()))
        }
    })
}

fn objects(reader: SideReader<'_>) -> Decision<impl Iterator<Item = &Meta>> {
    let roots = reader.roots()?.all().map(Object::meta);
    Ok(roots.chain(reader.planes()?).chain(reader.machines()?.iter().map(Object::meta)))
}
