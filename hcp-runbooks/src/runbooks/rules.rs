//! The pure decisions that all runbooks share, the forecast, and the notices of a plan.
//! Imports only `data`.

pub(crate) mod addresses;
pub(crate) mod backups;
pub(crate) mod configuration;
pub(crate) mod contents;
pub(crate) mod destination;
pub(crate) mod dns;
pub(crate) mod fitness;
pub(crate) mod forecast;
pub(crate) mod holds;
pub(crate) mod hosts;
pub(crate) mod hub;
pub(crate) mod keys;
pub(crate) mod machines;
pub(crate) mod member_restore;
pub(crate) mod notice;
pub(crate) mod owners;
pub(crate) mod pause;
pub(crate) mod placement;
pub(crate) mod preparation;
pub(crate) mod removal;
pub(crate) mod repairs;
pub(crate) mod sides;
pub(crate) mod space;
pub(crate) mod start;
pub(crate) mod survivors;
pub(crate) mod workloads;
