//! Checks the version skew of a Kubernetes or OpenShift cluster. Start with
//! [`version::check_skew`], which needs no feature.
//!
//! ```
//! use hcp_core::version::check_skew;
//!
//! let report = check_skew("4.17.3", "v1.26.9"); // the control plane, and its nodes
//! print!("{report}"); // says why, and what to do
//! assert!(!report.is_allowed());
//! ```
//!
//! # Start here
//!
//! | task | use | feature |
//! | --- | --- | --- |
//! | compare a control plane with its nodes | [`version::check_skew`] | |
//! | check all components of a cluster | [`version::ClusterVersions`] | `api`; `kube` if live |
//! | check whether a hosted cluster may be upgraded | [`upgrade::Fleet`] | `api` |
//! | read the result of a check | [`Report`] | |
//!
//! # Hosted control planes
//!
//! The crate also has the objects and the rules of `OpenShift` `HyperShift`.
//!
//! | task | use |
//! | --- | --- |
//! | check upgrades, plan their steps, and prove that a rollout is finished | [`upgrade`] |
//! | pause hosted clusters, and prove that their operators stand still | [`pause`] |
//! | validate identity providers | [`oauth::validate`] |
//! | validate feature sets and node pools | [`features::check`], [`platform::check_node_pool`] |
//! | compare, mirror and read release images | [`release::ImageRef`], `release::read_release` |
//! | read files and directories; write YAML | [`input`], [`yaml::to_string`] |
//! | use the custom resources and their definitions | [`api`] |
//! | read conditions, and compare objects with their spec | [`conditions::find`], [`facts`] |
//! | remove secrets from a message | [`redact`] |
//! | add your `--context` to the commands in a message | [`ShellCommand`] |
//!
//! This program asks whether each hosted cluster may be upgraded:
//!
//! ```
//! # #[cfg(all(feature = "api", feature = "yaml"))] {
//! use hcp_core::upgrade::{Fleet, Release, UpgradePolicy};
//!
//! # let now = "2026-03-01T12:00:00Z".parse()?;
//! # let text = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/preflight.yaml"));
//! let fleet = Fleet::from_yaml(text)?; // or Fleet::read(&client).await?
//! let image = "quay.io/openshift-release-dev/ocp-release:4.17.12-x86_64";
//! let target = Release::new("4.17.12", image)?;
//! for cluster in fleet.clusters() {
//!     let check = cluster.check_upgrade(&target, &UpgradePolicy::default(), now);
//!     println!("{check}"); // the findings, then the steps in order
//! }
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Supporting items
//!
//! ## Findings
//!
//! - A [`Finding`] is one problem in a report. It has a [`Severity`], a broken [`Rule`], and a
//!   [`JsonPath`] of [`Step`]s to the field. [`FindingRow`] is a finding as plain text.
//! - [`rules!`] defines the rules for a check of your own.
//!
//! ## Names in HyperShift
//!
//! - [`ClusterName`], [`control_plane_namespace`] and [`NameError`] validate the name of a hosted
//!   cluster, and derive its control-plane namespace.
//! - [`Operator`], [`OperatorError`], [`OPERATOR_NAMESPACE`] and [`SUPPORTED_VERSIONS`] describe
//!   the HyperShift operator and the versions that it supports.
//! - [`CAPI_PAUSED`], [`NODE_POOL`], [`OWN_REPLICAS`] and [`RUN_ANNOTATION`] are annotation keys.
//!
//! ## Values in objects
//!
//! - [`Time`] and [`GoDuration`] are timestamps and durations that keep their original text. Their
//!   errors are [`TimeError`] and [`GoDurationError`].
//! - [`parse_duration`] reads a duration from a user, such as `90s` or `2d`.
//! - [`Other`] holds the fields that this crate does not model.
//!
//! ## Messages
//!
//! - [`Printable`] escapes control characters in untrusted text.
//! - [`OtherCluster`] marks a printed command that acts on another cluster.
//!
//! ## Clients and credentials
//!
//! - `with_time_limit` adds a request timeout to a `kube::Client`, and `with_readable_times` drops
//!   timestamps that `kube` cannot parse. Both need the feature `kube`.
//! - `list_in_pages`, `list_within` and `ListError` list objects with bounded memory, and
//!   `kube_error` classifies API errors. They need the feature `kube`.
//! - `Reloading` (feature `reload`) reads a token or a certificate again when its file changes.
//! - `ServerVerifier` (feature `tls`) trusts a self-signed server certificate.
//! - [`user_agent`](mod@user_agent) has the `User-Agent` header that the `hcp` crates send.
//!
//! # Add the crate
//!
//! ```toml
//! [dependencies]
//! # Use the URL from which you cloned this repository. `protoc` is not needed.
//! hcp-core = { git = "https://example.com/hcp.git", features = ["kube"] }
//! k8s-openapi = { version = "0.29", features = ["latest"] } # required: chooses the Kubernetes version
//! kube = "5" # chooses the TLS library and its crypto provider
//! ```
//!
//! The crates whose types are in signatures are re-exported, such as [`jiff`] and `kube`. Use them
//! through this crate, and their versions always match. [`version::check_skew`] needs no feature,
//! and no other dependency.
//!
//! # Features
//!
//! | feature | default | adds |
//! | --- | --- | --- |
//! | `api` | yes | the custom resources, the checks of whole objects, pauses and OAuth |
//! | `yaml` | yes | reading and writing YAML |
//! | `kube` | no | access to a cluster through your `kube::Client` |
//! | `registry` | no | access to image registries |
//! | `reload` | no | `Reloading`: a token or a certificate that follows its files |
//! | `tls` | no | `ServerVerifier`: trusts a self-signed server |
//!
//! The crate reads no clock: functions that depend on the time take a [`jiff::Timestamp`].

#![cfg_attr(docsrs, feature(doc_cfg))]

#[macro_use]
mod string_enum;
#[macro_use]
mod text_serde;

#[cfg(feature = "api")]
pub mod api;
#[cfg(feature = "api")]
mod cel;
#[cfg(feature = "kube")]
mod client;
mod cluster_name;
pub mod conditions;
mod duration;
#[cfg(feature = "api")]
pub mod facts;
pub mod features;
mod finding;
mod go_duration;
#[cfg(feature = "yaml")]
pub mod input;
#[doc(hidden)]
pub mod internal;
#[cfg(feature = "workloads")]
pub mod kube_error;
mod names;
#[cfg(feature = "api")]
pub mod oauth;
mod operator;
mod path;
#[cfg(feature = "api")]
pub mod pause;
pub mod platform;
mod printable;
pub mod redact;
pub mod release;
#[cfg(feature = "reload")]
mod reload;
mod shell_command;
mod time;
#[cfg(feature = "api")]
pub mod upgrade;
pub mod user_agent;
#[cfg(feature = "tls")]
mod verifier;
pub mod version;
#[cfg(feature = "yaml")]
pub mod yaml;

#[cfg(feature = "kube")]
pub use client::list::{ListError, list_in_pages, list_within};
#[cfg(feature = "kube")]
pub use client::{with_readable_times, with_time_limit};
pub use cluster_name::ClusterName;
pub use duration::parse_duration;
pub use finding::{Finding, FindingRow, Report, Rule, Severity};
pub use go_duration::{GoDuration, GoDurationError};
pub use jiff;
#[cfg(feature = "api")]
pub use k8s_openapi;
#[cfg(feature = "kube")]
pub use kube;
#[cfg(feature = "api")]
pub use kube_core;
pub use names::{
    CAPI_PAUSED, NODE_POOL, NameError, OWN_REPLICAS, RUN_ANNOTATION, control_plane_namespace,
};
pub use operator::{OPERATOR_NAMESPACE, Operator, OperatorError, SUPPORTED_VERSIONS};
pub use path::{JsonPath, Step};
pub use printable::Printable;
#[cfg(feature = "reload")]
pub use reload::Reloading;
#[cfg(feature = "api")]
pub use schemars;
pub use semver;
pub use serde;
pub use serde_json;
pub use shell_command::{OtherCluster, ShellCommand};
pub use time::{Time, TimeError};
#[cfg(feature = "tls")]
pub use verifier::ServerVerifier;

/// Fields of an object that this crate does not model. They are kept, so that an object can be written back unchanged.
pub type Other = std::collections::BTreeMap<String, serde_json::Value>;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
