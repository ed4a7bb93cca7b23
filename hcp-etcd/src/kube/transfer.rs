//! Sends the data of a restore to pods, through `pods/exec`. All restores in Kubernetes use this way.

pub mod data_directory;
pub(super) mod script;
pub mod sender;
