//! The objects of a management cluster as plain data. A view has no client and no secret value.

pub(crate) mod addresses;
pub(crate) mod etcd;
pub(crate) mod heartbeats;
pub(crate) mod hosts;
pub(crate) mod hub;
pub(crate) mod inventory;
pub(crate) mod machines;
pub(crate) mod marks;
pub(crate) mod network;
pub(crate) mod object;
pub(crate) mod placement;
pub(crate) mod platform;
pub(crate) mod roots;
pub(crate) mod settings;
pub(crate) mod site;
pub(crate) mod survivors;
pub(crate) mod workloads;
