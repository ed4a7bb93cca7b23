//! The decision of a move: the guards of its step, then the work of that step.

use super::context::{DecisionContext, wanted_nodes};
use super::guards::{criteria, expected, holds, ownership, signers, writes};
use super::state::Event;
use super::table::{Guard, Step};
use super::{forward, obstacles, outage, plan, tail, undo};
use crate::runbooks::data::decision::Decision;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::rules::{addresses, dns};

/// Decides what the run does next. This is pure: `context` has the state, the views and the time.
pub(crate) fn decide(context: DecisionContext<'_>) -> Decision<Event> {
    outage::limit(context, decide_with(context, context.state.row().map_or(&[], |row| row.guards)))
}

/// Decides with these guards in place of those in the table.
pub(crate) fn decide_with(context: DecisionContext<'_>, guards: &[Guard]) -> Decision<Event> {
    for guard in guards {
        check(*guard, context)?;
    }
    match context.state.step() {
        Step::Pause => plan::baseline(context).map(Event::Paused),
        Step::TryStore => forward::try_store(context),
        Step::CopyConfiguration => forward::copy_configuration(context),
        Step::BackUp => forward::back_up(context),
        Step::SendTail => tail::send(context),
        Step::RestartBase => tail::restart_base(context),
        Step::AddBase | Step::AddScript => forward::add_script(context),
        Step::StartBase | Step::StartEtcd => forward::start_etcd(context),
        Step::RemoveScript => forward::remove_script(context),
        Step::CopyMachines => forward::copy_machines(context),
        Step::StartCluster => forward::start_cluster(context),
        Step::StartPools => forward::start_pools(context),
        Step::RemoveSource => forward::remove_source(context),
        Step::StopDestination => undo::stop_destination(context),
        Step::BackUpDestination => undo::back_up_destination(context),
        Step::StopEtcd => undo::stop_etcd(context),
        Step::StartSource => undo::start_source(context),
        Step::Unpause => undo::unpause(context),
        Step::StartChecks => undo::start_checks(context),
        Step::RemoveDestination => undo::remove_destination(context),
        // The goal of these steps is their last guard, which all later steps keep.
        Step::StopSource => {
            let stopped = context.source.workloads()?.api_stopped_at();
            Ok(Event::SourceStopped(stopped.unwrap_or(context.source.now)))
        }
        Step::Unpublish | Step::End => Ok(Event::Done),
    }
}

fn check(guard: Guard, context: DecisionContext<'_>) -> Decision {
    match guard {
        Guard::PlanHolds => plan::holds(context),
        Guard::Movable => plan::is_still_movable(context),
        Guard::BaseServes => tail::base_serves(context),
        Guard::SameDestination => ownership::same_destination(context),
        Guard::NoTakeover => ownership::no_takeover(context),
        Guard::NoOtherCluster => ownership::no_other_cluster(context),
        Guard::AsExpected => expected::all(context),
        Guard::SignersKept => signers::are_kept(context),
        Guard::NoLateWrites => writes::none_is_late(context, context.state.step()),
        Guard::RouteHolds => writes::route_holds(context),
        Guard::Fit => {
            criteria::of_step(context.state, context.state.step()).are_met(context.staying())
        }
        Guard::SourcePaused => holds::source_paused(context),
        Guard::SourceStopped => holds::source_stopped(context),
        Guard::AddressesFollow => obstacles::addresses_still_follow(context),
        Guard::SourceUnpublished => addresses::unpublish(context.source),
        Guard::NamesFollow => {
            let wanted = wanted_nodes(context.choices, context.state);
            dns::refresh(
                context.staying(),
                context.leaving(),
                wanted.values().any(|nodes| *nodes > 0),
            )
        }
        Guard::SourceEtcdUp => holds::source_etcd_up(context),
        Guard::DestinationDown => holds::destination_down(context),
    }
}
