//! Sends the writes since the first backup, so that the whole database is not sent during the outage.

use std::sync::Arc;

use hcp_etcd::backup::Backup;

use super::context::Look;
use super::forward::{baseline_at_stop, refill};
use super::state::{Event, start_of};
use crate::runbooks::data::decision::{Decision, refuse};
use crate::runbooks::data::effect::{Effect, Outcome};
use crate::runbooks::data::reason::{Refusal, Remedy};
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::rules::fitness::{Needs, health};
use crate::runbooks::rules::repairs;

pub(super) fn restart_base(look: Look<'_>) -> Decision<Event> {
    refill(look)?.remove_script(look.destination)?;
    look.destination.apply(Effect::AcceptCluster)?;
    Ok(Event::Done)
}

/// Checks both sides just before the stop. The move may have stood still for days.
pub(super) fn base_serves(look: Look<'_>) -> Decision {
    if !look.source.workloads()?.wants_api() {
        return Ok(());
    }
    let base = base(look)?;
    Needs::data(base.revision, Remedy::RestoreTrial(base.clone())).are_met(look.source)?;
    fits(look, base, look.state.replicas_of(ETCD))
}

pub(super) fn send(look: Look<'_>) -> Decision<Event> {
    let Look { source, destination, .. } = look;
    let base = base(look)?;
    let generation = source.workloads()?.api_generation();
    let before = baseline_at_stop(look)?;
    fits(look, base, 1)?;
    let Outcome::TailSent(tail) = *destination.outcome_of(Effect::SendTail(base.clone()))? else {
        return refuse(Refusal::NoBackupOnRecord);
    };
    repairs::allow(destination, before.hands_off.as_deref())?;
    Ok(Event::TailSent { tail, before, generation })
}

/// Waits until this many members on the destination take writes. Refuses if a side has lost the base.
fn fits(look: Look<'_>, base: &Arc<Backup>, members: i32) -> Decision {
    match health(look.source)?.revision {
        Some(revision) if revision < base.revision => {
            return refuse(Refusal::SourceLostData { remedy: Remedy::RestoreTrial(base.clone()) });
        }
        // Clients would see revisions twice.
        Some(revision) if revision >= start_of(base) => return refuse(Refusal::BaseOutdated),
        _ => {}
    }
    Needs { members, writes: true, ..Needs::data(start_of(base), Remedy::UndoMove) }
        .are_met(look.destination)
}

fn base(look: Look<'_>) -> Decision<&Arc<Backup>> {
    look.state.base().map_or_else(|| refuse(Refusal::NoBackupOnRecord), Ok)
}
