//! The tests that start servers or other programs.

#[cfg(feature = "backup")]
mod any_etcd;
#[cfg(all(feature = "backup", feature = "metrics"))]
mod backup;
#[cfg(feature = "grpc")]
mod data_directory;
#[cfg(feature = "grpc")]
mod following;
#[cfg(feature = "grpc")]
mod grpc;
#[cfg(feature = "metrics")]
mod monitor;
#[cfg(feature = "grpc")]
mod performance;
#[cfg(feature = "kube")]
mod pods;
#[cfg(all(feature = "backup", feature = "metrics"))]
mod protector;
#[cfg(all(feature = "backup", feature = "kube"))]
mod released;
#[cfg(feature = "grpc")]
mod restore;
mod snapshot_oracle;
#[cfg(all(feature = "backup", feature = "kube"))]
mod tunnel;
