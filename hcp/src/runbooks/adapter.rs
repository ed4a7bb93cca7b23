//! Reads parts and applies effects on real servers. Nothing here decides.

mod addresses;
pub(crate) mod apply;
pub(crate) mod capture;
pub(crate) mod connection;
mod copy;
mod disks;
mod etcd;
mod exec;
mod hosts;
mod hub;
mod network;
mod objects;
pub(crate) mod observe;
mod pausing;
mod permissions;
mod pool_status;
mod preparers;
pub(crate) mod reader;
mod remove;
mod saved_roots;
mod script;
mod send;
mod side_pod;
pub(crate) mod survivor;
#[cfg(test)]
mod tests;
mod trial;
mod trial_cluster;
