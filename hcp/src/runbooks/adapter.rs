//! Reads parts and applies effects on real servers. Nothing here decides.

pub(crate) mod apply;
pub(crate) mod connection;
mod copy;
mod etcd;
mod objects;
pub(crate) mod observe;
mod pausing;
mod permissions;
mod pool_status;
mod remove;
mod saved_roots;
mod script;
#[cfg(test)]
mod tests;
mod trial;
