//! The status pages. The server renders and filters them, so they work without their script, which only refreshes them.

mod cluster;
mod filter;
mod fleet;
mod frame;
mod upgrade;

pub(super) use self::cluster::cluster;
pub(super) use self::filter::Filter;
pub(super) use self::fleet::fleet;
