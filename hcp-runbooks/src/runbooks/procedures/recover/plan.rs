//! Plans a recovery: chooses the backup, and finds the obstacles and the notices.

use hcp_core::version::ReleaseVersion;
use hcp_etcd::backup::Backup;

use super::context::DecisionContext;
use super::state::RecoverState;
use crate::runbooks::data::decision::{
    Decision, SideReader, all_of, if_answered, refuse, refuse_each,
};
use crate::runbooks::data::effect::every_one;
use crate::runbooks::data::reason::{Refusal, Risk};
use crate::runbooks::data::recovered::Nodes;
use crate::runbooks::data::view::addresses::Addresses;
use crate::runbooks::data::view::object::Object;
use crate::runbooks::rules::forecast::{Forecast, StopScope, compare_sites, forecast};
use crate::runbooks::rules::notice::{self, Notice};
use crate::runbooks::rules::{
    addresses, backups, configuration, contents, destination, hosts, machines, member_restore,
    space,
};

/// The risks with which a recovery begins, but does not end well without a person.
pub(crate) const NEEDS_HELP: [&str; 8] = [
    "copy-denied",
    "endpoint-stays",
    "machines-outdated",
    "manual-work",
    "no-default-storage-class",
    "no-oidc-bucket",
    "pools-roll",
    "too-few-nodes",
];

/// Returns the state in which the recovery begins or continues. The archive is not open yet.
pub(crate) fn choose(
    begun: Option<&RecoverState>,
    named: Option<&Backup>,
    run: &str,
    destination: SideReader<'_>,
) -> Decision<RecoverState> {
    if let Some(begun) = begun {
        let is_other = named.is_some_and(|named| named.file != begun.backup.file);
        refuse_each(
            is_other.then(|| Refusal::RecoveryUnfinished { backup: begun.backup.id().to_owned() }),
        )?;
        return Ok(begun.clone());
    }
    if let Some(cluster) = destination.cluster()? {
        return refuse(Refusal::ClusterExists { is_deleted: cluster.root.meta.is_deleted });
    }
    let backup = match named {
        Some(named) => Some(named.clone()),
        None => backups::default_backup(destination)?,
    };
    let cluster = destination.location().target.to_string();
    let Some(backup) = backup.filter(|backup| backup.cluster == cluster && backup.has_attachment())
    else {
        return refuse(Refusal::NoWholeBackup);
    };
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

/// Refuses with every obstacle to the start of a recovery. Otherwise, returns its risks.
pub(crate) fn has_no_obstacle(context: DecisionContext<'_>) -> Decision<Vec<Risk>> {
    let DecisionContext { state, archive, destination, .. } = context;
    all_of([
        destination::supports(context.sides(), context.original()?),
        destination::operator_is_up(destination),
        destination::root_names_are_free(context.sides()),
        destination::has_storage_classes(context.sides()),
        configuration::names_are_free(context.sides()),
        destination::kinds_are_usable(context.sides(), context.saved_machines()?, &[destination]),
        hosts::have_namespace(context.sides()),
        addresses::ports_are_free(context.sides()),
        member_restore::can_deliver(destination, &state.backup),
        refuse_each(archive.key_obstacle()?.clone()),
        compare_sites(context.sides(), StopScope::Nothing).and_then(Forecast::verdict),
        space::fits_template(archive, &state.backup),
    ])?;
    // This downloads the whole backup, so the quick answers do not wait for it.
    let mut risks = forecast(archive, StopScope::Nothing, Some(&state.backup))?.risks;
    objects_fit_data(context)?;
    risks.extend(compare_sites(context.sides(), StopScope::Nothing)?.risks);
    risks.extend(outdated_machines(context)?);
    if context.original()?.history.is_empty() {
        let cause = "its image names no version".to_owned();
        risks.push(Risk::NotChecked { what: "the release", cause });
    }
    Ok(risks)
}

/// Refuses to create a control plane that lacks a key of the data, or is older than they are.
/// The journal keeps neither a key nor a release that the caller gives, so each process asks.
pub(crate) fn objects_fit_data(context: DecisionContext<'_>) -> Decision {
    let backup = &context.state.backup;
    if context.destination.cluster()?.is_some() {
        return Ok(());
    }
    refuse_each(context.archive.key_obstacle()?.clone())?;
    let cluster = context.original()?;
    let parse = |text: &String| text.parse::<ReleaseVersion>().ok();
    let installed = cluster.history.first().map(|newest| &newest.version);
    let objects = cluster.wanted_version.as_ref().or(installed).and_then(parse);
    // The forecast names a backup whose objects cannot be read.
    let saved = if_answered(context.archive.inventory(backup))?;
    let data = saved.and_then(|saved| parse(saved.version.as_ref()?));
    let older = data.zip(objects).filter(|(data, objects)| data.minor() > objects.minor());
    refuse_each(older.map(|(data, objects)| Refusal::DataNewer {
        data: data.to_string(),
        objects: objects.to_string(),
    }))
}

/// Names the saved machines whose nodes were gone, down or still starting at the time of the data.
fn outdated_machines(context: DecisionContext<'_>) -> Decision<Option<Risk>> {
    let Some(saved) = if_answered(context.archive.inventory(&context.state.backup))? else {
        return Ok(None);
    };
    let silent = context.saved_machines()?.iter().filter(|machine| {
        let node = machine.node.as_ref().and_then(|name| saved.nodes.get(name));
        machine.is_machine()
            && !node.is_some_and(|node| node.is_healthy_for(machine.provider_id.as_ref()))
    });
    let machines = every_one(silent.map(Object::id));
    Ok((!machines.is_empty()).then_some(Risk::MachinesOutdated { machines }))
}

/// Returns the whole backup from which a fold has its objects.
fn origin_of_objects(context: DecisionContext<'_>) -> Decision<Option<&Backup>> {
    let fold = &context.state.backup;
    let mut others = if_answered(context.destination.backups())?.into_iter().flatten();
    Ok(others.find(|other| {
        fold.folded.is_some() && other.folded.is_none() && other.has_attachment_of(fold)
    }))
}

pub(crate) fn notices(context: DecisionContext<'_>) -> Decision<Vec<Notice>> {
    let backup = &context.state.backup;
    let mut notices = vec![Notice::Nodes(context.nodes()?)];
    // A named backup does not depend on the other manifests.
    let mut others = if_answered(context.destination.backups())?.into_iter().flatten();
    let newer = others.find(|other| {
        other.openshift_id == backup.openshift_id && other.revision > backup.revision
    });
    notices.extend(newer.map(|newer| Notice::NewerSnapshot(newer.time)));
    if let Some(history) = if_answered(backups::history(context.destination))? {
        let unread = history.in_doubt(Some(backup)).into_iter();
        notices.extend(unread.map(|entry| Notice::FlawedEntry(entry.to_string())));
    }
    let cluster = context.original()?;
    notices.extend(contents::user_volumes(context.archive)?.map(Notice::Unsaved));
    notices.extend(cluster.addresses.unnamed_services.iter().cloned().map(Notice::NoHostName));
    // With external infrastructure, that router stays where it is.
    if context.nodes()? == Nodes::Lost {
        notices.extend(cluster.addresses.router_domain.clone().map(Notice::RouterDomain));
    }
    notices.extend(notice::of_copy(context.archive, cluster)?);
    if !context.saved_machines()?.is_empty() {
        let rolling =
            machines::rolling_pools(&context.archive.roots()?.pools, context.saved_machines()?);
        notices.extend(rolling.into_iter().map(|pool| Notice::PoolRollsOut(pool.to_owned())));
    }
    let external = backup.encryption_keys.iter().filter(|key| key.is_external());
    notices.extend(external.map(|key| Notice::ExternalKey(key.name.clone())));
    notices.extend(origin_of_objects(context)?.map(|whole| Notice::ObjectsOlder {
        saved: whole.time,
        by_seconds: backup.time.duration_since(whole.time).as_secs().max(0),
    }));
    Ok(notices)
}

/// Returns the names and addresses that must lead to the destination.
pub(crate) fn addresses(context: DecisionContext<'_>) -> Decision<Addresses> {
    Ok(context.original()?.addresses.clone())
}
