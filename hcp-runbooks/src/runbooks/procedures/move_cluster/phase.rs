//! [`Phase`]: the direction of a move, and its next step.

use super::table::{Row, Step, UNDO_EARLY, UNDO_WITH_OWN_DATA, UNDO_WITH_REFILL};
use crate::runbooks::data::steps::position;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    Forward(Step),
    Undo {
        route: Route,
        step: Step,
        /// The step of the move that was unfinished when the undo began.
        turned_at: Step,
    },
}

/// The steps that an undo needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    /// The destination has no `HostedCluster`, so the source starts at once.
    Early,
    /// The destination stops, and the source starts with the data that it has.
    OwnData,
    /// The destination stops, and the source starts with the data of the destination.
    Refill,
}

/// The data with which the source must start after an undo.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum DataChoice {
    /// The data that the source has, without those of the destination.
    Keep,
    /// The backup of the destination, which the source has got already.
    Given,
    /// The backup of the destination, which the source must still get.
    Saved,
    /// A new backup of the destination.
    New,
}

impl Route {
    pub(crate) const fn rows(self) -> &'static [Row] {
        match self {
            Self::Early => UNDO_EARLY,
            Self::OwnData => UNDO_WITH_OWN_DATA,
            Self::Refill => UNDO_WITH_REFILL,
        }
    }
}

impl Phase {
    /// Returns the first step of an undo on this route.
    pub(crate) const fn turned(self, route: Route) -> Self {
        Self::Undo { route, step: route.rows()[0].step, turned_at: self.reached() }
    }

    pub(crate) const fn step(self) -> Step {
        let (Self::Forward(step) | Self::Undo { step, .. }) = self;
        step
    }

    pub(crate) const fn route(self) -> Option<Route> {
        match self {
            Self::Forward(_) => None,
            Self::Undo { route, .. } => Some(route),
        }
    }

    pub(crate) const fn is_early_undo(self) -> bool {
        matches!(self, Self::Undo { route: Route::Early, .. })
    }

    /// Returns the same direction and route, at another step.
    pub(crate) const fn at(self, step: Step) -> Self {
        match self {
            Self::Forward(_) => Self::Forward(step),
            Self::Undo { route, turned_at, .. } => Self::Undo { route, step, turned_at },
        }
    }

    /// Returns the phase after this step of a table.
    pub(crate) fn next(self, rows: &[Row]) -> Self {
        let next = rows.get(position(rows, &self.step()) + 1);
        self.at(next.map_or(Step::End, |row| row.step))
    }

    /// Returns the last step of the move that may have begun.
    pub(crate) const fn reached(self) -> Step {
        let (Self::Forward(step) | Self::Undo { turned_at: step, .. }) = self;
        step
    }

    /// Returns `true` if this step of the move may have begun.
    pub(crate) fn has_reached(self, step: Step) -> bool {
        self.reached() >= step
    }

    /// Returns `true` if the undo has finished this step of its route.
    pub(crate) fn has_undone(self, finished: Step) -> bool {
        let Self::Undo { route, step, .. } = self else { return false };
        position(route.rows(), &finished) < position(route.rows(), &step)
    }

    /// Changes the route of an undo, so that the source gets the chosen data.
    pub(crate) fn following(self, choice: DataChoice) -> Self {
        let is_refilling = self.route() == Some(Route::Refill);
        match (choice, is_refilling) {
            (DataChoice::Keep, true) if self.has_undone(Step::StopDestination) => {
                self.turned(Route::OwnData).next(UNDO_WITH_OWN_DATA)
            }
            (DataChoice::Keep, true) => self.turned(Route::OwnData),
            (DataChoice::New, true) if self.has_undone(Step::BackUpDestination) => {
                self.turned(Route::Refill)
            }
            (DataChoice::Keep, false) | (_, true) => self,
            (DataChoice::Given | DataChoice::Saved | DataChoice::New, false) => {
                self.turned(Route::Refill)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wherever_an_undo_stands_it_stops_the_destination_and_saves_its_new_writes() {
        for route in [Route::Early, Route::OwnData, Route::Refill] {
            for (done, row) in route.rows().iter().enumerate() {
                let phase = Phase::Forward(Step::StartPools).turned(route).at(row.step);
                let new = phase.following(DataChoice::New);
                assert!(
                    new.route() == Some(Route::Refill) && !new.has_undone(Step::BackUpDestination)
                );
                let own = phase.following(DataChoice::Keep);
                assert!(
                    own.route() != Some(Route::Refill)
                        && position(own.route().unwrap().rows(), &own.step()) <= done
                );
                assert_eq!(
                    own.has_undone(Step::StopDestination),
                    route != Route::Early && done > 0
                );
            }
        }
    }
}
