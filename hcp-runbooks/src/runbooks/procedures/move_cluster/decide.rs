//! The decision of a move: the guards of its step, then the work of that step.

use super::context::{Look, wanted_nodes};
use super::guards::{expected, holds, needs, ownership, signers, writes};
use super::state::Event;
use super::table::{Guard, Step};
use super::{forward, obstacles, outage, plan, tail, undo};
use crate::runbooks::data::decision::Decision;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::rules::{addresses, dns};

/// Decides what the run does next. This is pure: `look` has the state, the views and the time.
pub(crate) fn decide(look: Look<'_>) -> Decision<Event> {
    outage::limit(look, decide_with(look, look.state.row().map_or(&[], |row| row.guards)))
}

/// Decides with these guards in place of those in the table.
pub(crate) fn decide_with(look: Look<'_>, guards: &[Guard]) -> Decision<Event> {
    for guard in guards {
        check(*guard, look)?;
    }
    match look.state.step() {
        Step::Pause => plan::baseline(look).map(Event::Paused),
        Step::TryStore => forward::try_store(look),
        Step::CopyConfiguration => forward::copy_configuration(look),
        Step::BackUp => forward::back_up(look),
        Step::SendTail => tail::send(look),
        Step::RestartBase => tail::restart_base(look),
        Step::AddBase | Step::AddScript => forward::add_script(look),
        Step::StartBase | Step::StartEtcd => forward::start_etcd(look),
        Step::RemoveScript => forward::remove_script(look),
        Step::CopyMachines => forward::copy_machines(look),
        Step::StartCluster => forward::start_cluster(look),
        Step::StartPools => forward::start_pools(look),
        Step::RemoveSource => forward::remove_source(look),
        Step::StopDestination => undo::stop_destination(look),
        Step::BackUpDestination => undo::back_up_destination(look),
        Step::StopEtcd => undo::stop_etcd(look),
        Step::StartSource => undo::start_source(look),
        Step::Unpause => undo::unpause(look),
        Step::StartChecks => undo::start_checks(look),
        Step::RemoveDestination => undo::remove_destination(look),
        // The goal of these steps is their last guard, which all later steps keep.
        Step::StopSource => {
            let stopped = look.source.workloads()?.api_stopped_at();
            Ok(Event::SourceStopped(stopped.unwrap_or(look.source.now)))
        }
        Step::Unpublish | Step::End => Ok(Event::Done),
    }
}

fn check(guard: Guard, look: Look<'_>) -> Decision {
    match guard {
        Guard::PlanHolds => plan::holds(look),
        Guard::Movable => plan::is_still_movable(look),
        Guard::BaseServes => tail::base_serves(look),
        Guard::SameDestination => ownership::same_destination(look),
        Guard::NoTakeover => ownership::no_takeover(look),
        Guard::NoOtherCluster => ownership::no_other_cluster(look),
        Guard::AsExpected => expected::all(look),
        Guard::SignersKept => signers::are_kept(look),
        Guard::NoLateWrites => writes::none_is_late(look, look.state.step()),
        Guard::RouteHolds => writes::route_holds(look),
        Guard::Fit => needs::of_step(look.state, look.state.step()).are_met(look.staying()),
        Guard::SourcePaused => holds::source_paused(look),
        Guard::SourceStopped => holds::source_stopped(look),
        Guard::AddressesFollow => obstacles::addresses_still_follow(look),
        Guard::SourceUnpublished => addresses::unpublish(look.source),
        Guard::NamesFollow => {
            let wanted = wanted_nodes(look.choices, look.state);
            dns::refresh(look.staying(), look.leaving(), wanted.values().any(|nodes| *nodes > 0))
        }
        Guard::SourceEtcdUp => holds::source_etcd_up(look),
        Guard::DestinationDown => holds::destination_down(look),
    }
}
