//! Sends the writes since the first backup, so that the whole database is not sent during the outage.

use std::sync::Arc;

use hcp_etcd::backup::Backup;

use super::context::DecisionContext;
use super::forward::{baseline_at_stop, member_restore};
use super::state::{Event, start_of};
use crate::runbooks::data::decision::{Decision, refuse};
use crate::runbooks::data::effect::{Effect, Outcome};
use crate::runbooks::data::reason::{Refusal, Remedy};
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::rules::fitness::{ReadinessCriteria, health};
use crate::runbooks::rules::repairs;

pub(super) fn restart_base(context: DecisionContext<'_>) -> Decision<Event> {
    member_restore(context)?.remove_script(context.destination)?;
    context.destination.apply(Effect::AcceptCluster)?;
    Ok(Event::Done)
}

/// Checks both sides just before the stop. The move may have stood still for days.
pub(super) fn base_serves(context: DecisionContext<'_>) -> Decision {
    if !context.source.workloads()?.wants_api() {
        return Ok(());
    }
    let base = base(context)?;
    ReadinessCriteria::data(base.revision, Remedy::RestoreTrial(base.clone()))
        .are_met(context.source)?;
    fits(context, base, context.state.replicas_of(ETCD))
}

pub(super) fn send(context: DecisionContext<'_>) -> Decision<Event> {
    let DecisionContext { source, destination, .. } = context;
    let base = base(context)?;
    let generation = source.workloads()?.api_generation();
    let before = baseline_at_stop(context)?;
    fits(context, base, 1)?;
    let Outcome::TailSent(tail) = *destination.outcome_of(Effect::SendTail(base.clone()))? else {
        return refuse(Refusal::NoBackupOnRecord);
    };
    repairs::allow(destination, before.hands_off.as_deref())?;
    Ok(Event::TailSent { tail, before, generation })
}

/// Waits until this many members on the destination take writes. Refuses if a side has lost the base.
fn fits(context: DecisionContext<'_>, base: &Arc<Backup>, members: i32) -> Decision {
    match health(context.source)?.revision {
        Some(revision) if revision < base.revision => {
            return refuse(Refusal::SourceLostData { remedy: Remedy::RestoreTrial(base.clone()) });
        }
        // Clients would see revisions twice.
        Some(revision) if revision >= start_of(base) => return refuse(Refusal::BaseOutdated),
        _ => {}
    }
    ReadinessCriteria {
        members,
        writes: true,
        ..ReadinessCriteria::data(start_of(base), Remedy::UndoMove)
    }
    .are_met(context.destination)
}

fn base(context: DecisionContext<'_>) -> Decision<&Arc<Backup>> {
    context.state.base().map_or_else(|| refuse(Refusal::NoBackupOnRecord), Ok)
}
