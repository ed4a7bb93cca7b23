//! Turns the results of requests into plain data, and keeps their errors for the caller.

use crate::causes::causes;
use crate::runbooks::data::decision::{Failure, ReadState};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::Side;

/// The errors of one attempt.
#[derive(Default)]
pub(crate) struct Failures(Vec<Fault>);

impl Failures {
    pub(crate) fn see<T>(&mut self, side: Side, result: Result<T, Fault>) -> ReadState<T> {
        let fault = match result {
            Ok(value) => return ReadState::Known(value),
            Err(fault) => fault.on(side),
        };
        let text = match fault {
            Fault::Refused(refusals) => return ReadState::Refused(refusals),
            Fault::Waiting(wait) => return ReadState::Pending(Box::new(wait)),
            Fault::Stuck(step, _) => format!("cannot {step}"),
            Fault::Failed(ref error, _) => causes(&**error),
        };
        let failure = Failure { serial: self.0.len(), is_final: fault.is_final(), text };
        self.0.push(fault);
        ReadState::Unreachable(failure)
    }

    /// Returns the error behind a failure that [`see`](Self::see) has made.
    pub(crate) fn into_fault(mut self, failure: &Failure) -> Fault {
        self.0.swap_remove(failure.serial)
    }
}
