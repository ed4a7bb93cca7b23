//! Reads parts and applies effects on real servers. Nothing here decides.
//! Imports `data` and `rules`, and the `model` that replaces the servers in a fake.

mod addresses;
mod admission;
pub(crate) mod apply;
mod archive;
pub(crate) mod capture;
mod certificates;
pub(crate) mod connection;
mod copy;
mod disks;
mod etcd;
pub(crate) mod events;
mod exec;
pub(crate) mod failures;
mod hosted_nodes;
mod hosts;
mod hub;
mod inventory;
mod network;
mod objects;
pub(crate) mod observe;
mod pausing;
mod permissions;
mod placement;
mod pool_status;
mod preparers;
pub(crate) mod process;
pub(crate) mod reader;
mod remove;
pub(crate) mod restore_record;
mod saved_roots;
mod script;
mod send;
mod side_pod;
mod site;
mod stop;
pub(crate) mod survivor;
#[cfg(test)]
mod tests;
mod trial;
mod trial_cluster;
