//! The course that all runbooks share: the Lease, the journal, and the loop of a step.
//! Imports `data`, `procedures` and `adapter`.

pub(super) mod driver;
pub(super) mod journal;
pub(super) mod key;
pub(super) mod step_loop;
