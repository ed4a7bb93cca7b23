//! The state that each step needs on the side that stays.

use crate::runbooks::data::reason::Remedy;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::procedures::move_cluster::phase::Route;
use crate::runbooks::procedures::move_cluster::state::{Backups, MoveState, start_of};
use crate::runbooks::procedures::move_cluster::table::Step;
use crate::runbooks::rules::fitness::{ESSENTIAL, ReadinessCriteria};

/// The work that a step entrusts to the side that stays.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Trust {
    Nothing,
    Api,
    /// The side gets the machines, or the other side is removed.
    Everything,
}

pub(crate) const fn trust(state: &MoveState, step: Step) -> Trust {
    match step {
        // Before its first backup, the move has stopped nothing.
        _ if state.backups.trial.is_none() => Trust::Nothing,
        Step::StartCluster | Step::Unpublish | Step::StartSource | Step::Unpause => Trust::Api,
        Step::StartPools | Step::RemoveSource | Step::StartChecks | Step::RemoveDestination => {
            Trust::Everything
        }
        _ => Trust::Nothing,
    }
}

/// Returns the state that the control plane must have before this step.
pub(crate) fn of_step(state: &MoveState, step: Step) -> ReadinessCriteria<'_> {
    let Backups { trial, returned, .. } = &state.backups;
    let last = state.backups.handover();
    let (revision, members) = match state.phase.route() {
        None => (last.map(|last| last.destination), state.replicas_of(ETCD)),
        Some(Route::Refill) => (returned.as_deref().map(start_of), state.replicas_of(ETCD)),
        Some(Route::Early | Route::OwnData) => {
            (last.map(|last| last.source).or_else(|| Some(trial.as_ref()?.revision)), 1)
        }
    };
    let remedy = match step {
        _ if state.is_undo() => Remedy::RestoreOnSource,
        Step::RemoveSource => Remedy::RestoreOnDestination,
        _ => Remedy::UndoMove,
    };
    match (trust(state, step), revision) {
        (Trust::Nothing, _) | (_, None) => ReadinessCriteria::default(),
        (Trust::Api, Some(revision)) => ReadinessCriteria::data(revision, remedy),
        (Trust::Everything, Some(revision)) => {
            // An undo cannot cure what was broken before. But it must not remove a destination that
            // may work better.
            let essential = ESSENTIAL
                .into_iter()
                .filter(|name| !state.phase.is_early_undo() && state.replicas_of(name) > 0);
            let deployments =
                essential.chain(state.before.working.iter().map(String::as_str)).collect();
            ReadinessCriteria { data: Some((revision, remedy)), members, writes: true, deployments }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runbooks::data::view::workloads::API_SERVER;
    use crate::runbooks::model::samples::backup;
    use crate::runbooks::procedures::move_cluster::phase::Phase;

    #[test]
    fn in_each_direction_an_api_needs_the_data_and_a_removal_needs_everything() {
        let mut state = MoveState::new(String::new(), String::new());
        let [trial, moved, returned] = [7; 3].map(|revision| Some(backup(revision).into()));
        state.backups = Backups { trial, moved, returned, ..Backups::default() };
        state.before.working = vec!["router".to_owned()];
        state.before.replicas = [ETCD, API_SERVER].map(|name| (name.to_owned(), 3)).into();
        for (route, members) in [
            (None, 3),
            (Some(Route::Early), 1),
            (Some(Route::OwnData), 1),
            (Some(Route::Refill), 3),
        ] {
            let forward = Phase::Forward(Step::Pause);
            state.phase = route.map_or(forward, |route| forward.turned(route));
            let steps = state.rows().iter().map(|row| row.step);
            let serving =
                steps.skip_while(|step| !matches!(step, Step::StartCluster | Step::StartSource));
            let all: Vec<_> = serving.map(|step| of_step(&state, step)).collect();
            assert!(
                all.iter()
                    .all(|criteria| criteria.members > 0 && criteria.data.as_ref().unwrap().0 >= 7),
                "{all:?}"
            );
            let last = all.last().unwrap();
            assert_eq!((last.members, last.writes), (members, true));
            // The API was not ready before the move.
            assert_eq!(
                last.deployments,
                [API_SERVER, "router"][usize::from(route == Some(Route::Early))..]
            );
        }
    }
}
