//! Compares the site that a cluster has known with the one where it will run.
//!
//! A move refuses more than a recovery, because its cluster can stay where it is.

use hcp_core::platform::PlatformType;

use super::{Forecast, StopScope};
use crate::runbooks::data::decision::{Decision, Probe};
use crate::runbooks::data::effect::some_of;
use crate::runbooks::data::reason::{Refusal, Risk};
use crate::runbooks::data::view::addresses::ExternalDns;
use crate::runbooks::data::view::object::Object;
use crate::runbooks::data::view::roots::Cluster;
use crate::runbooks::data::view::site::{OperatorFlags, SiteRecord};
use crate::runbooks::data::view::workloads::EtcdSet;
use crate::runbooks::rules::sides::Sides;
use crate::runbooks::rules::{dns, placement};

const FLAGS: &str = "the registry mirrors and other flags of the two HyperShift operators";

pub(crate) fn compare_sites(sides: Sides<'_>, scope: StopScope) -> Decision<Forecast> {
    let Sides { source, destination, .. } = sides;
    let mut found = Forecast::default();
    let (Some(cluster), Some(etcd)) = (source.cluster()?, &source.workloads()?.etcd) else {
        return Ok(found);
    };
    let is_move = scope == StopScope::ControlPlane;
    let both = source.record().and_then(|old| Ok([old, destination.record()?]));
    if let Some([old, new]) = found.checked(FLAGS, both)? {
        mirrors(sides, [old, new], etcd, is_move, &mut found)?;
        if let Some(flags) = &new.operator {
            cloud_settings(cluster, old.operator.as_ref(), flags, &mut found);
        }
        let names = some_of(&old.broken_parts);
        found.risks.extend((!names.is_empty()).then_some(Risk::PartsBroken { names }));
    }
    match (cluster.addresses.is_private, &cluster.platform) {
        (true, PlatformType::Azure) if is_move => found.refusals.push(Refusal::PrivateOnAzure),
        (true, PlatformType::Azure) => found.risks.push(Risk::EndpointStays),
        (true, _) => found.risks.push(Risk::EndpointReplaced),
        (false, _) => {}
    }
    if cluster.encryption["type"] == "kms" {
        let cause = "only an API server on the destination can test the KMS".to_owned();
        found.risks.push(Risk::NotChecked { what: "the access to the KMS", cause });
    }
    room(sides, etcd, &mut found)?;
    if found.checked("the namespaces of the destination", destination.home_is_deleted())?
        == Some(&true)
    {
        let name = destination.location().target.namespace.clone();
        found.refusals.push(Refusal::NamespaceTerminating { name });
    } else if let Some(answers) =
        found.checked("admission on the destination", destination.copy_denials())?
    {
        found.risks.extend(answers.iter().cloned().map(|answer| Risk::CopyDenied { answer }));
    }
    let risk = found.checked("external DNS", dns_risk(sides, cluster))?;
    found.risks.extend(risk.flatten());
    Ok(found)
}

/// The image of etcd stands for that of the nodes' `HAProxy`: a release has one repository for all.
fn mirrors(
    sides: Sides<'_>,
    [old, new]: [&SiteRecord; 2],
    etcd: &EtcdSet,
    is_move: bool,
    found: &mut Forecast,
) -> Decision {
    if old.operator.is_none() || new.operator.is_none() {
        let side = if new.operator.is_none() { "destination" } else { "source" };
        let cause = format!(
            "Deployment hypershift/operator of the {side} management cluster was not found or not \
            readable; make sure yourself that both operators have the same flags"
        );
        found.risks.push(Risk::NotChecked { what: FLAGS, cause });
    }
    let image = old.image_at(new, &etcd.image);
    if image == etcd.image {
        return Ok(());
    }
    let image = some_of([image]);
    found.risks.push(Risk::ImageFollows { image: image.clone() });
    let pools = sides.source.roots()?.pools.iter();
    let rolling = pools.filter(|pool| pool.depends_on_mirror && pool.replicas != Some(0));
    match some_of(rolling.map(Object::id)) {
        pools if pools.is_empty() => {}
        pools if is_move => found.refusals.push(Refusal::MirrorDiffers { pools, image }),
        pools => found.risks.push(Risk::PoolsRoll { pools }),
    }
    Ok(())
}

fn cloud_settings(
    cluster: &Cluster,
    old: Option<&OperatorFlags>,
    new: &OperatorFlags,
    found: &mut Forecast,
) {
    let platform = cluster.platform.to_string();
    let serves = |flags: &OperatorFlags| flags.private_platform.as_ref() == Some(&platform);
    if cluster.addresses.is_private && old.is_none_or(serves) && !serves(new) {
        found.refusals.push(Refusal::NoPrivatePlatform { platform });
    }
    // A CDN may serve the bucket under another name.
    let is_same = old.is_some_and(|old| old.oidc_bucket == new.oidc_bucket);
    let Some(issuer) = cluster.uploaded_issuer.as_ref().filter(|_| !is_same) else { return };
    match &new.oidc_bucket {
        None => found.risks.push(Risk::NoOidcBucket),
        Some(bucket) if issuer.starts_with(&format!("https://{bucket}.s3.")) => {}
        Some(bucket) => {
            let (issuer, bucket) = (some_of([issuer]), some_of([bucket]));
            found.risks.push(Risk::OidcBucketDiffers { issuer, bucket });
        }
    }
}

/// These are only risks, because an autoscaler may add nodes, and volumes may exist without a class.
fn room(Sides { destination, .. }: Sides<'_>, etcd: &EtcdSet, found: &mut Forecast) -> Decision {
    let nodes = found.checked("the nodes of the destination", destination.management_nodes())?;
    let members = usize::try_from(etcd.members.unwrap_or(etcd.workload.replicas)).unwrap_or(0);
    let room = nodes.map(|nodes| placement::room_for(&etcd.workload.demands, nodes));
    let short = room.filter(|room| *room < members);
    found.risks.extend(short.map(|found| Risk::TooFewNodes { found, members }));
    if etcd.storage_classes.is_empty() {
        let has_default = destination.probe(Probe::HasDefaultStorageClass);
        if found.checked("the default storage class", has_default)? == Some(false) {
            found.risks.push(Risk::NoDefaultClass);
        }
    }
    Ok(())
}

fn dns_risk(Sides { destination, .. }: Sides<'_>, cluster: &Cluster) -> Decision<Option<Risk>> {
    Ok(match dns::cache(destination, cluster)? {
        Some(_) if destination.probe(Probe::MayRestartDns)? => Some(Risk::DnsRestart),
        Some(cache) => Some(Risk::DnsStaysCached { lifetime: cache.lifetime }),
        None => matches!(destination.external_dns()?, ExternalDns::Hidden).then(|| {
            let cause = "you lack permission to read its Deployment on the destination".to_owned();
            Risk::NotChecked { what: "external DNS", cause }
        }),
    })
}
