//! The plain data that decisions see and return, with the options, results and errors of a run.
//! Imports no other folder.

pub(super) mod decision;
pub(super) mod delivery;
pub(super) mod effect;
pub(super) mod error;
pub(super) mod fold;
pub(super) mod location;
pub(super) mod options;
pub(super) mod outage;
pub(super) mod permissions;
pub(super) mod reason;
pub(super) mod recovered;
pub(super) mod result;
pub(super) mod steps;
pub(super) mod timing;
pub(super) mod view;
