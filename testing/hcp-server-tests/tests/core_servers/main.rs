//! The tests of `hcp-core` that start servers or other programs.

mod api_server;
mod crd_acceptance;
mod kube_fleet;
mod kube_pause;
mod kube_pause_faults;
mod pause_fixtures;
mod pause_oracle;
mod registry;
mod shared;
mod yaml_oracle;
