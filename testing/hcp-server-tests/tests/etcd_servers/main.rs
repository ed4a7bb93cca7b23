//! The tests of `hcp-etcd` that start servers or other programs.

mod any_etcd;
mod backup;
mod data_directory;
mod following;
mod grpc;
mod monitor;
mod performance;
mod pods;
mod protector;
mod released;
mod restore;
mod snapshot_oracle;
mod tunnel;
