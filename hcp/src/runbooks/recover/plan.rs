//! Plans a recovery: chooses the backup, finds the obstacles, and turns in a direction.

use std::collections::BTreeSet;

use hcp_etcd::backup::Backup;

use super::look::Look;
use super::report::Notice;
use super::state::RecoverState;
use super::table::Step;
use crate::runbooks::decision::{Decision, Probe, Site, all_of, if_answered, refuse, refuse_each};
use crate::runbooks::effect::joined;
use crate::runbooks::reason::Refusal;
use crate::runbooks::rules::{backups, configuration, destination, machines, refill, space};

/// Returns the state in which the recovery begins or continues. The archive is not open yet.
pub(crate) fn choose(
    begun: Option<&RecoverState>,
    named: Option<&Backup>,
    run: &str,
    destination: Site<'_>,
) -> Decision<RecoverState> {
    if let Some(begun) = begun {
        let is_other = named.is_some_and(|named| named.file != begun.backup.file);
        refuse_each(
            is_other.then(|| Refusal::RecoveryUnfinished { backup: begun.backup.to_string() }),
        )?;
        return Ok(begun.clone());
    }
    if let Some(cluster) = destination.cluster()? {
        return refuse(Refusal::ClusterExists { is_deleted: cluster.root.meta.is_deleted });
    }
    let backup = named.cloned().map_or_else(|| newest(destination), Ok)?;
    if backup.cluster != destination.location().target.to_string() || !backup.has_attachment() {
        return refuse(Refusal::NoWholeBackup);
    }
    // The journal needs its namespace, so a killed process may have left an empty one.
    let run = match destination.namespace()? {
        None => run,
        Some(found) => match &found.run {
            Some(run)
                if !found.is_deleted
                    && destination.workloads()?.etcd.is_none()
                    && destination.claims()?.is_empty() =>
            {
                run
            }
            _ => return refuse(Refusal::NamespaceTaken),
        },
    };
    Ok(RecoverState::new(run.to_owned(), backup.into(), destination.now))
}

fn newest(destination: Site<'_>) -> Decision<Backup> {
    let mut whole = backups::all(destination)?.to_vec();
    whole.retain(Backup::has_attachment);
    let ids: BTreeSet<_> = whole.iter().filter_map(|backup| backup.openshift_id.as_ref()).collect();
    if ids.len() > 1 {
        return refuse(Refusal::SeveralClusters { ids: joined(ids) });
    }
    backups::newest_of(whole, None, &[])
        .and_then(|newest| newest.ok_or(Refusal::NoWholeBackup))
        .or_else(refuse)
}

/// Refuses with every obstacle to the begin of a recovery.
pub(crate) fn has_no_obstacle(look: Look<'_>) -> Decision {
    let Look { state, archive, destination, .. } = look;
    let lost_keys = state.backup.unsaved_keys.iter().filter(|key| key.provider == "aescbc");
    all_of([
        destination::supports(look.sides(), look.original()?),
        destination::operator_is_up(destination),
        destination::root_names_are_free(look.sides()),
        destination::has_storage_classes(look.sides()),
        configuration::names_are_free(look.sides()),
        destination::kinds_are_usable(look.sides(), look.saved_machines()?, &[destination]),
        refill::can_deliver(destination, &state.backup),
        refuse_each(lost_keys.map(|key| Refusal::KeyNotInBackup { key: key.name.clone() })),
        space::fits_template(archive, &state.backup),
    ])?;
    // This downloads the whole backup, so the quick answers do not wait for it.
    destination.probe(Probe::BackupIsIntact(state.backup.clone())).map(drop)
}

pub(crate) fn notices(look: Look<'_>) -> Decision<Vec<Notice>> {
    let backup = &look.state.backup;
    let mut notices = vec![Notice::Nodes(look.nodes()?)];
    // A named backup does not depend on the other manifests.
    let mut others = if_answered(look.destination.backups())?.into_iter().flatten();
    let newer = others.find(|other| {
        other.openshift_id == backup.openshift_id && other.revision > backup.revision
    });
    notices.extend(newer.map(|newer| Notice::NewerSnapshot(newer.time)));
    notices.extend(look.original()?.unnamed_services.iter().cloned().map(Notice::NoHostName));
    if !look.saved_machines()?.is_empty() {
        let rolling = machines::rolling_pools(&look.archive.roots()?.pools, look.saved_machines()?);
        notices.extend(rolling.into_iter().map(|pool| Notice::PoolRollsOut(pool.to_owned())));
    }
    notices.extend(backup.unsaved_keys.iter().map(|key| Notice::ExternalKey(key.name.clone())));
    Ok(notices)
}

/// Returns the state in which `run` begins.
pub(crate) fn forward(look: Look<'_>) -> Decision<RecoverState> {
    refuse_each(look.state.is_undo.then_some(Refusal::RecoveryBeingUndone))?;
    Ok(look.state.clone())
}

/// Returns the state in which `undo` begins. Refuses if the destination may have the newest writes.
pub(crate) fn back(look: Look<'_>) -> Decision<RecoverState> {
    if look.destination.cluster()?.is_some()
        || look.destination.workloads()?.api_generation().is_some()
    {
        return refuse(Refusal::RecoveryServes);
    }
    Ok(RecoverState { is_undo: true, step: Step::RemoveCopies, ..look.state.clone() })
}

/// Returns the names that DNS must lead to the destination.
pub(crate) fn host_names(look: Look<'_>) -> Decision<BTreeSet<String>> {
    Ok(look.original()?.host_names.clone())
}
