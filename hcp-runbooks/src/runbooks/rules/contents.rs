//! The objects of which a hosted cluster consists.

use super::fitness::ESSENTIAL;
use super::member_restore::etcd_set;
use super::{configuration, hosts, workloads};
use crate::BackupGap;
use crate::runbooks::data::decision::{Decision, SideReader, all_of, refuse, refuse_each};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{Collection, Object as _, ObjectId, ids};
use crate::runbooks::data::view::platform::NodeHome;
use crate::runbooks::data::view::roots::Cluster;

/// Returns the objects of a whole backup. Refuses if no cluster could be rebuilt from them.
pub(crate) fn of_cluster(reader: SideReader<'_>) -> Decision<Vec<ObjectId>> {
    let Some(cluster) = reader.cluster()? else {
        return refuse(Refusal::NotWhole {
            state: "does not exist",
            remedy: "check its name, its namespace and the kubeconfig context",
            may_pass: false,
        });
    };
    if cluster.meta().is_deleted {
        return refuse(Refusal::NotWhole {
            state: "is being deleted",
            remedy: "keep its earlier backups if you may need the cluster again",
            may_pass: false,
        });
    } else if reader.lease()?.is_some() {
        return refuse(Refusal::NotWhole {
            state: "has an unfinished move, restore or recovery",
            remedy: "hcpctl status shows which; wait for its end if it still runs, or else resume \
                or undo it, and then take the backup again",
            may_pass: true,
        });
    }
    all_of([keys_exist(reader, cluster), workloads::etcd_has_no_shards(reader)])?;
    objects(reader)
}

/// Returns the objects of a whole backup, without a check.
pub(crate) fn objects(reader: SideReader<'_>) -> Decision<Vec<ObjectId>> {
    // A recovery starts etcd itself, and waits for those Deployments that the cluster has had.
    let essential = reader
        .workloads()?
        .deployments()
        .filter(|deployment| ESSENTIAL.contains(&deployment.name.as_str()));
    let workloads = essential.chain([&etcd_set(reader)?.workload]).map(|workload| ObjectId {
        collection: Collection::new(&reader.location().namespace, "apps/v1", workload.kind),
        name: workload.name.clone(),
        uid: String::new(),
    });
    let parts =
        [configuration::moving(reader)?, hosts::moving(reader)?, machines_and_roots(reader)?];
    Ok(parts.into_iter().flatten().chain(workloads).collect())
}

/// Returns the parts of a cluster that a whole backup would lack.
pub(crate) fn gaps(reader: SideReader<'_>) -> Decision<Vec<BackupGap>> {
    let mut gaps = Vec::from_iter(user_volumes(reader)?);
    if let Some(namespace) = hosts::namespace(reader)?
        && reader.hosts(namespace)?.are_hidden
    {
        gaps.push(BackupGap::Hosts { namespace: namespace.to_owned() });
    }
    Ok(gaps)
}

pub(crate) fn user_volumes(reader: SideReader<'_>) -> Decision<Option<BackupGap>> {
    let cluster = reader.cluster()?.filter(|found| found.node_home == NodeHome::ManagementCluster);
    Ok(cluster.map(|_| BackupGap::UserVolumes { namespace: reader.location().namespace.clone() }))
}

pub(crate) fn machines_and_roots(reader: SideReader<'_>) -> Decision<Vec<ObjectId>> {
    Ok([ids(reader.machines()?), ids(reader.roots()?.all())].concat())
}

pub(crate) fn keys_exist(reader: SideReader<'_>, cluster: &Cluster) -> Decision {
    let namespace = &reader.location().target.namespace;
    all_of(cluster.key_names.iter().map(|name| {
        let is_missing = reader.key(name)?.is_none();
        refuse_each(
            is_missing
                .then(|| Refusal::KeyMissing { secret: format!("Secret {namespace}/{name}") }),
        )
    }))
}
