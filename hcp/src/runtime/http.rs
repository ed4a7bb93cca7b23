//! The status address: its server, routes, pages and metrics. Nothing here changes a cluster.

pub(crate) mod admin;
mod host;
pub(crate) mod listener;
pub(crate) mod metrics;
pub(crate) mod page;
pub(crate) mod routes;
pub(crate) mod store_probe;
