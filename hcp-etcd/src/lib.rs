//! Finds out what is wrong with an etcd cluster, and brings a failed member back without ever risking the data.
//!
//! ```
//! use hcp_etcd::recovery::{RecoveryPolicy, plan};
//! use hcp_etcd::{DiagnosisPolicy, History, Observation, diagnose};
//!
//! let json = include_str!("../tests/data/one-member-lost.json");
//! let observation: Observation = serde_json::from_str(json)?;
//! let now = observation.at;
//!
//! let diagnosis = diagnose(&observation, &History::default(), &DiagnosisPolicy::default(), now);
//! let plan = plan(&diagnosis, None, &RecoveryPolicy::default(), now);
//! assert!(plan.to_string().contains("etcd-2 is data-lost; it has time until"));
//! # Ok::<(), serde_json::Error>(())
//! ```
//!
//! Data flows in one direction. An [`Observation`] contains the answers of the members. A [`Diagnosis`] names the
//! problems and their evidence. A [`Plan`](recovery::Plan) names the next action and its reasons. An
//! [`Executor`](recovery::Executor) carries it out, one step at a time.
//!
//! **No data are deleted unless another copy is proved to contain them.** A recovery only sets old data aside.
//!
//! # Three ways to use this crate
//!
//! 1. Call pure functions on your own data: [`diagnose`], [`recovery::plan`], [`Quorum`], [`snapshot::verify`].
//! 2. Talk to real members: [`Client`] probes and changes a cluster. [`recovery::Executor`] repairs it through your
//!    [`recovery::MemberControl`].
//! 3. Embed a [`Monitor`], which watches a cluster, or repairs it, for as long as your program runs.
//!
//! # Add the crate
//!
//! ```toml
//! [dependencies]
//! hcp-etcd = { path = "../hcp/hcp-etcd", features = ["kube"] }
//! k8s-openapi = { version = "0.29", features = ["latest"] } # required: chooses the Kubernetes version
//! kube = "5" # chooses the TLS library and its crypto provider
//! ```
//!
//! # Features
//!
//! | feature | default | adds |
//! | --- | --- | --- |
//! | `grpc` | yes | [`Client`], [`recovery::Executor`], [`Monitor`], with tokio, tonic and rustls |
//! | `metrics` | yes | [`EtcdMetrics`] for a `prometheus-client` registry |
//! | `backup` | no | `backup`: take, keep and test backups, in S3 or in a directory |
//! | `kube` | no | `kube`: find and repair the etcd of every hosted cluster of a management cluster |
//!
//! Without features, this crate does not depend on tokio. To build it with `grpc`, you need `protoc`. Use
//! `hcp_etcd::jiff` and `hcp_etcd::prometheus_client`, so that their versions match.
//!
//! Your program owns the process. This crate installs no crypto provider, subscriber or signal handler, spawns no detached
//! task, and reads the clock only through a [`Clock`].

#[cfg(feature = "backup")]
pub mod backup;
mod clock;
pub mod diagnosis;
#[cfg(feature = "grpc")]
mod grpc;
pub mod health;
#[cfg(feature = "kube")]
pub mod kube;
#[cfg(feature = "metrics")]
mod metric_types;
#[cfg(feature = "metrics")]
mod metrics;
#[cfg(feature = "grpc")]
mod monitor;
mod quorum;
pub mod recovery;
#[cfg(feature = "grpc")]
mod report;
pub mod snapshot;
mod time;
mod topology;
mod transient;
mod version;

pub use jiff;
#[cfg(feature = "metrics")]
pub use prometheus_client;
#[cfg(feature = "schemars")]
pub use schemars;

pub use clock::{Clock, SystemClock};
pub use diagnosis::{
    ClusterState, Diagnosis, DiagnosisPolicy, Evidence, History, KnownBug, MemberDiagnosis,
    MemberState, diagnose,
};
#[cfg(feature = "grpc")]
pub use grpc::{
    Client, ClientError, ClientOptions, DiscoveryError, FailedEndpoint, HealthCheck, SavedSnapshot,
    Secret, Tls, TlsError, Write,
};
pub use health::Observation;
#[cfg(feature = "metrics")]
pub use metrics::EtcdMetrics;
#[cfg(feature = "grpc")]
pub use monitor::{Monitor, MonitorConfig, NoControl};
pub use quorum::{Quorum, Role, Seat, quorum_size};
#[cfg(feature = "grpc")]
pub use report::Report;
pub use topology::{
    ClusterId, EtcdUrl, MemberId, MemberName, Topology, TopologyError, TopologyMember,
};
