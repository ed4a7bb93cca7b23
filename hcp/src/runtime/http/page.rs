//! The status pages. The server renders and filters them, so they work without their script, which only refreshes them.

mod cluster;
mod filter;
mod fleet;
mod frame;
mod upgrade;

pub(crate) use self::cluster::cluster;
pub(crate) use self::filter::Filter;
pub(crate) use self::fleet::fleet;
