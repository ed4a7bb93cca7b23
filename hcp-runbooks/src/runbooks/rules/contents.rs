//! The objects of which a hosted cluster consists.

use super::fitness::ESSENTIAL;
use super::refill::etcd_set;
use super::{configuration, hosts, workloads};
use crate::BackupGap;
use crate::runbooks::data::decision::{Decision, Site, all_of, refuse, refuse_each};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{Collection, Object as _, ObjectId, ids};
use crate::runbooks::data::view::platform::NodeHome;
use crate::runbooks::data::view::roots::Cluster;

/// Returns the objects of a whole backup. Refuses if no cluster could be rebuilt from them.
pub(crate) fn of_cluster(site: Site<'_>) -> Decision<Vec<ObjectId>> {
    let Some(cluster) = site.cluster()? else {
        return refuse(Refusal::NotWhole { state: "does not exist", may_pass: false });
    };
    if cluster.meta().is_deleted {
        return refuse(Refusal::NotWhole { state: "is being deleted", may_pass: false });
    } else if site.lease()?.is_some() {
        let state =
            "has an unfinished move, restore or recovery, which must be resumed or undone first";
        return refuse(Refusal::NotWhole { state, may_pass: true });
    }
    all_of([keys_exist(site, cluster), workloads::etcd_has_no_shards(site)])?;
    objects(site)
}

/// Returns the objects of a whole backup, without a check.
pub(crate) fn objects(site: Site<'_>) -> Decision<Vec<ObjectId>> {
    // A recovery starts etcd itself, and waits for those Deployments that the cluster has had.
    let essential = site
        .workloads()?
        .deployments()
        .filter(|deployment| ESSENTIAL.contains(&deployment.name.as_str()));
    let workloads = essential.chain([&etcd_set(site)?.workload]).map(|workload| ObjectId {
        collection: Collection::new(&site.location().namespace, "apps/v1", workload.kind),
        name: workload.name.clone(),
        uid: String::new(),
    });
    let parts = [configuration::moving(site)?, hosts::moving(site)?, machines_and_roots(site)?];
    Ok(parts.into_iter().flatten().chain(workloads).collect())
}

/// Returns the parts of a cluster that a whole backup would lack.
pub(crate) fn gaps(site: Site<'_>) -> Decision<Vec<BackupGap>> {
    let mut gaps = Vec::from_iter(user_volumes(site)?);
    if let Some(namespace) = hosts::namespace(site)?
        && site.hosts(namespace)?.are_hidden
    {
        gaps.push(BackupGap::Hosts { namespace: namespace.to_owned() });
    }
    Ok(gaps)
}

pub(crate) fn user_volumes(site: Site<'_>) -> Decision<Option<BackupGap>> {
    let cluster = site.cluster()?.filter(|found| found.node_home == NodeHome::ManagementCluster);
    Ok(cluster.map(|_| BackupGap::UserVolumes { namespace: site.location().namespace.clone() }))
}

pub(crate) fn machines_and_roots(site: Site<'_>) -> Decision<Vec<ObjectId>> {
    Ok([ids(site.machines()?), ids(site.roots()?.all())].concat())
}

pub(crate) fn keys_exist(site: Site<'_>, cluster: &Cluster) -> Decision {
    let namespace = &site.location().target.namespace;
    all_of(cluster.key_names.iter().map(|name| {
        let is_missing = site.key(name)?.is_none();
        refuse_each(
            is_missing
                .then(|| Refusal::KeyMissing { secret: format!("Secret {namespace}/{name}") }),
        )
    }))
}
