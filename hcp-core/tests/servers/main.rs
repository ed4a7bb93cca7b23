//! The tests that start servers or other programs.

mod api_server;
mod crd_acceptance;
mod kube_fleet;
mod kube_pause;
mod kube_pause_faults;
#[cfg(feature = "kube")]
mod pause_fixtures;
mod pause_oracle;
#[cfg(feature = "registry")]
mod registry;
#[cfg(feature = "kube")]
mod shared;
#[cfg(feature = "yaml")]
mod yaml_oracle;
