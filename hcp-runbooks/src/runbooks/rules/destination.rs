//! Checks that a management cluster can take a hosted cluster.

use hcp_core::Operator;
use hcp_core::version::ReleaseVersion;

use super::hosts;
use super::member_restore::etcd_set;
use super::sides::Sides;
use crate::runbooks::data::decision::{
    Decision, Probe, SideReader, all_of, if_answered, refuse, refuse_each,
};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::Object;
use crate::runbooks::data::view::roots::Cluster;

/// Refuses if no operator would start the cluster on this side.
pub(crate) fn operator_is_up(reader: SideReader<'_>) -> Decision {
    refuse_each(reader.operator_is_down()?.then_some(Refusal::OperatorDown { side: reader.side }))
}

pub(crate) fn supports(sides: Sides<'_>, cluster: &Cluster) -> Decision {
    // The version of the source matters only for a comparison.
    let source = if_answered(sides.source.operator())?.and_then(|found| found.clone()?.ok());
    match sides.destination.operator()? {
        None => refuse(Refusal::NoSupportedVersions),
        Some(Err(error)) => refuse(Refusal::BadSupportedVersions { error: error.clone() }),
        Some(Ok(destination)) => refuse_each(unsupported(cluster, source, *destination)),
    }
}

/// Returns the reason why the operator of the destination cannot look after the cluster.
pub(crate) fn unsupported(
    cluster: &Cluster,
    source: Option<Operator>,
    destination: Operator,
) -> Option<Refusal> {
    let version = match cluster.history.first()?.version.parse::<ReleaseVersion>() {
        Ok(version) => version,
        Err(error) => return Some(Refusal::UnknownVersion { error: error.to_string() }),
    };
    let oldest = destination.oldest(&cluster.platform);
    let newest = destination.newest();
    if !(oldest..=newest).contains(&version.minor()) {
        return Some(Refusal::UnsupportedVersion {
            version: version.to_string(),
            oldest: oldest.to_string(),
            newest: newest.to_string(),
        });
    }
    let source = source?.newest();
    (source > newest).then(|| Refusal::OlderOperator {
        source: source.to_string(),
        destination: newest.to_string(),
    })
}

pub(crate) fn root_names_are_free(Sides { source, destination, .. }: Sides<'_>) -> Decision {
    // A pool of another name would join the cluster.
    let ours = source.roots()?.all().chain(destination.roots()?.all());
    let taken =
        destination.all_roots()?.iter().filter(|found| found.counterpart(ours.clone()).is_some());
    refuse_each(taken.map(|found| Refusal::RootNameTaken { object: format!("{:#}", found.id()) }))
}

pub(crate) fn has_storage_classes(sides: Sides<'_>) -> Decision {
    all_of(etcd_set(sides.source)?.storage_classes.iter().map(|class| {
        let exists = sides.destination.probe(Probe::HasStorageClass(class.clone()))?;
        refuse_each((!exists).then(|| Refusal::NoStorageClass { class: class.clone() }))
    }))
}

/// Refuses unless the destination serves the kinds of the roots, machines and hosts, and the caller may write them on each `written` side.
pub(crate) fn kinds_are_usable(
    Sides { source, destination, .. }: Sides<'_>,
    machines: &[CapiObject],
    written: &[SideReader<'_>],
) -> Decision {
    let hosts = hosts::moving(source)?;
    let objects = source.roots()?.all().map(Object::id).chain(machines.iter().map(Object::id));
    let objects = objects.chain(&hosts);
    let mut kinds: Vec<_> = objects.map(|object| object.collection.clone()).collect();
    kinds.dedup();
    let served = kinds.iter().map(|kind| destination.probe(Probe::ServesKind(kind.clone())));
    let allowed = written.iter().map(|reader| reader.probe(Probe::Permissions(kinds.clone())));
    all_of(served.chain(allowed).map(|answer| answer.map(drop)))
}
