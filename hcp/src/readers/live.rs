//! Reads the parts of an observation. Nothing here judges, and nothing changes a cluster.
//!
//! A part that cannot be read becomes a `Seen` with its error, so that the other parts still count.

mod address;
pub(crate) mod details;
pub(crate) mod etcd;
pub(crate) mod etcd_setup;
pub(crate) mod events;
pub(crate) mod free_space;
mod handshake;
pub(crate) mod hosted;
mod inside;
pub(crate) mod journal;
pub(crate) mod monitor;
pub(crate) mod nodes;
pub(crate) mod objects;
pub(crate) mod operators;
pub(crate) mod own_certificates;
pub(crate) mod pools;
mod related;
pub(crate) mod remnants;
mod secrets;
pub(crate) mod usage;
pub(crate) mod user_view;
