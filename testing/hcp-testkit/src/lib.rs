//! Real servers on loopback for tests and examples: etcd clusters, a Kubernetes API, Prometheus, an image registry and
//! S3.
//!
//! # Tasks
//!
//! | task | use |
//! | --- | --- |
//! | start etcd, and damage a member | [`EtcdCluster`] |
//! | prove that no write is lost | [`Writer`] |
//! | judge backups and restores on generated days | [`days`] |
//! | start an API server, and disturb requests | [`KubeEnv`], [`faulty_client`] |
//! | stand in for HyperShift | [`played`] |
//! | run the real operators, or real kubelets | [`hypershift`], [`RealNodes`] |
//!
//! # Servers
//!
//! [`EtcdCluster`] starts etcd members with mutual TLS as processes of this machine. Dropping it stops all of them,
//! even after a panic. [`process::LocalMembers`] controls the processes.
//!
//! ```no_run
//! # async fn example() -> Result<(), hcp_testkit::TestkitError> {
//! let cluster = hcp_testkit::EtcdCluster::builder().start().await?;
//! cluster.kill(2).await?;
//! cluster.wipe_data(2).await?;
//! # Ok(()) }
//! ```
//!
//! [`KubeEnv`] is a real `kube-apiserver` with its own etcd. [`faulty_client`] loses, delays and refuses requests to
//! it, and [`HostedEtcd`] runs the etcd of a hosted cluster in its pods.
//!
//! [`RealNodes`] is a cluster with real kubelets and containers, whose nodes can lose power.
//!
//! The module `hypershift` (a feature) runs whole management clusters with the real operators.
//!
//! Large functions return a boxed future. Their code is then compiled once in this crate, and not again in every test.
//!
//! [`Prometheus`] starts a server with the configuration of a test, and sends it queries. [`Registry`] is an image
//! registry with TLS and passwords. `S3Server` (feature `s3`) checks signatures, and fails requests when a test asks
//! for it.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(
    not(all(feature = "hypershift", feature = "played")),
    allow(rustdoc::broken_intra_doc_links, reason = "the tasks link to optional items")
)]
#![cfg_attr(
    not(feature = "kube"),
    allow(dead_code, reason = "the other servers share helpers with etcd")
)]

mod assets;
mod attach;
mod builder;
#[cfg(feature = "kube")]
mod changes;
mod client;
mod cluster;
mod damage;
#[cfg(feature = "days")]
pub mod days;
mod error;
mod eventually;
mod extent;
#[cfg(feature = "kube")]
mod hosted_etcd;
#[cfg(feature = "hypershift")]
pub mod hypershift;
#[cfg(feature = "kube")]
mod kube_env;
#[cfg(feature = "kube")]
mod kube_faults;
#[cfg(feature = "manual")]
pub mod manual;
mod membership;
mod pki;
#[cfg(feature = "played")]
pub mod played;
#[cfg(feature = "kube")]
mod played_nodes;
mod ports;
pub mod process;
#[cfg(feature = "kube")]
mod prometheus;
mod proxy;
mod quota;
#[cfg(feature = "kube")]
mod real_nodes;
#[cfg(feature = "kube")]
mod registry;
#[cfg(feature = "s3")]
mod s3;
mod self_signed;
mod server_process;
mod shifted_clock;
mod slow_link;
mod stores;
mod writer;

pub use assets::{EtcdAssets, find_asset};
pub use attach::{AttachConfig, AttachMember, ClientTls};
pub use builder::EtcdClusterBuilder;
pub use cluster::EtcdCluster;
pub use damage::FlipTarget;
pub use error::TestkitError;
pub use eventually::eventually;
pub use extent::{is_full_run, repeats};
#[cfg(feature = "kube")]
pub use hosted_etcd::{HostedEtcd, KubeletServer};
#[cfg(feature = "kube")]
pub use kube_env::{KubeAssets, KubeEnv, KubeEnvBuilder, KubeShare, SharedKubeEnv};
#[cfg(feature = "kube")]
pub use kube_faults::{
    Harm, KubeCall, KubeFault, KubeFaults, fast_clock_client, faulty_client, frozen_clock_client,
    jumping_clock_client, killed_after_write, random_faults,
};
pub use pki::{Certificate, Pki};
#[cfg(feature = "kube")]
pub use played_nodes::PlayedNodes;
pub use ports::Ports;
#[cfg(feature = "kube")]
pub use prometheus::{Prometheus, PrometheusProgram, PrometheusSample, PrometheusSeries};
pub use proxy::PeerProxies;
#[cfg(feature = "kube")]
pub use real_nodes::{RealControlPlane, RealNode, RealNodes, RealNodesBuilder};
#[cfg(feature = "kube")]
pub use registry::Registry;
#[cfg(feature = "s3")]
pub use s3::S3Server;
pub use self_signed::SelfSigned;
pub use shifted_clock::ShiftedClock;
pub use slow_link::SlowLink;
pub use writer::{Ledger, LostWrite, LostWrites, Writer};

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
