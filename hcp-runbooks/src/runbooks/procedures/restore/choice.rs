//! The choice of the backup, and the checks that must fail before the cluster is down.

use std::sync::Arc;

use hcp_etcd::backup::Backup;

use crate::runbooks::data::decision::{Decision, Probe, SideReader, all_of, if_answered, refuse};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::rules::fitness::members_are_reachable;
use crate::runbooks::rules::forecast::{StopScope, allows_stop};
use crate::runbooks::rules::{backups, keys, member_restore, space, workloads};

/// Returns the named backup, or else the newest one. Refuses with all obstacles to its restore.
pub(super) fn choose(reader: SideReader<'_>, named: Option<&Backup>) -> Decision<Arc<Backup>> {
    if if_answered(reader.etcd_certificates())?.is_some_and(|found| found.have_lost_signer) {
        return refuse(Refusal::SignerReplaced);
    }
    // This comes alone, because each request to a pod on a dead node would wait for its timeout.
    allows_stop(reader, StopScope::EtcdAndServers)?;
    let chosen = select(reader, named).map(Arc::new);
    all_of([
        workloads::etcd_can_restart(reader),
        reader.probe(Probe::Permissions(Vec::new())).map(drop),
        members_are_reachable(reader),
        chosen.clone().and_then(|backup| {
            all_of([space::fits_volumes(reader, &backup), keys::are_known(reader, &backup)])
        }),
        chosen.clone().and_then(|backup| member_restore::can_deliver(reader, &backup)),
        chosen.clone().and_then(|backup| reader.probe(Probe::AdmitsScript(backup)).map(drop)),
    ])?;
    chosen
}

fn select(reader: SideReader<'_>, named: Option<&Backup>) -> Decision<Backup> {
    let id = reader.cluster()?.and_then(|cluster| cluster.openshift_id.as_deref());
    let backup = match named {
        Some(named) => named.clone(),
        None => backups::default_backup(reader)?.map_or_else(|| refuse(Refusal::NoBackup), Ok)?,
    };
    if backup.cluster != reader.location().target.to_string() || !backup.may_be_of(id) {
        let [its_id, id] =
            [backup.openshift_id.as_deref(), id].map(|id| id.unwrap_or("unknown").to_owned());
        return refuse(Refusal::ForeignBackup { name: backup.cluster, its_id, id });
    }
    Ok(backup)
}
