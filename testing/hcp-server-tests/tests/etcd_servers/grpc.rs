//! The gRPC client with real etcd members and TLS. Its answers are compared with those of `etcdctl`. Other tests make
//! faults in members, networks and certificates, and check the errors.
//!
//! Needs `etcd`, `etcdctl` and `etcdutl` in `$KUBEBUILDER_ASSETS`, `PATH` or `target/assets`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod auth;
mod bad_input;
mod probe;
mod rotation;
mod self_signed;
mod support;
mod writes;
