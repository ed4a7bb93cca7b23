//! Drains and updates the nodes of any Kubernetes cluster, within disruption budgets. Start with [`kube::NodeRollout`] of the feature `kube`.
//!
//! ```no_run
//! # #[cfg(feature = "kube")]
//! # async fn example(client: kube::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp_nodepool::{k8s_openapi::api::core::v1::Node, kube::NodeRollout};
//!
//! let kernel = |node: &Node| Some(node.status.clone()?.node_info?.kernel_version);
//! let is_outdated = |node: &Node| kernel(node).as_deref() != Some("6.12.9");
//! let mut rollout = NodeRollout::new(client, "default", "kernel");
//! while let Some(node) = rollout.next(is_outdated, |plan| println!("{plan}")).await? {
//!     println!("{node} is drained: update and reboot it now");
//! }
//! # Ok(()) }
//! ```
//!
//! # Start here
//!
//! | task | use, with the feature `kube` |
//! | --- | --- |
//! | drain all outdated nodes in turn, and update them yourself | [`kube::NodeRollout`] |
//! | drain one node | [`kube::NodeDrain`] |
//! | hold a rollout or a drain until your own check passes | [`kube::Gate`] |
//!
//! # Decisions without a cluster
//!
//! | task | use |
//! | --- | --- |
//! | decide the next actions of a rollout or a drain | [`rollout::plan`], [`rollout::Observed::from_nodes`], [`drain::plan`] |
//! | compare strategies | [`simulate::run`] |
//!
//! # Node pools of `HyperShift`
//!
//! | task | use |
//! | --- | --- |
//! | see what a change does to the nodes | [`preview_all`], [`preview()`], [`check_tuning`] |
//! | find fields in the wrong place; see whether nodes have their profile | [`check_config`], [`PoolTuning::check_applied`] |
//! | find out why a rollout is stuck | [`diagnosis::diagnose`] |
//! | roll out node pools | [`kube::Controller`], with the feature `kube` |
//! | give a pool to the controller, and back | [`Handover`] |
//! | scale a pool to zero and back | [`scale::to_zero`] |
//!
//! ```
//! use hcp_nodepool::{Manifests, preview};
//!
//! # let state = |pages| format!(r#"
//! # apiVersion: hypershift.openshift.io/v1beta1
//! # kind: NodePool
//! # metadata: {{name: workers, namespace: clusters}}
//! # spec:
//! #   clusterName: prod
//! #   release: {{image: "quay.io/openshift-release-dev/ocp-release:4.16.2-x86_64"}}
//! #   platform: {{type: None}}
//! #   replicas: 12
//! #   management: {{upgradeType: Replace}}
//! #   tuningConfig: [{{name: perf-tuning}}]
//! # ---
//! # apiVersion: v1
//! # kind: ConfigMap
//! # metadata: {{name: perf-tuning, namespace: clusters}}
//! # data:
//! #   tuning: |
//! #     apiVersion: tuned.openshift.io/v1
//! #     kind: Tuned
//! #     metadata: {{name: perf}}
//! #     spec:
//! #       profile: [{{name: perf, data: "[bootloader]\ncmdline_perf=hugepages={pages}"}}]
//! #       recommend: [{{priority: 20, profile: perf}}]
//! # "#);
//! # let (today, tomorrow) = (state(50), state(100));
//! let today = Manifests::from_yaml(&today)?; // `oc get hostedclusters,nodepools,configmaps -o yaml`
//! let tomorrow = Manifests::from_yaml(&tomorrow)?;
//! let previews = preview(&today, &tomorrow)?;
//! assert_eq!(
//!     previews[0].to_string(),
//!     "rolls 12 nodes of workers: kernel arguments changed in ConfigMap perf-tuning"
//! );
//! # Ok::<(), hcp_nodepool::ConfigError>(())
//! ```
//!
//! # Add the crate
//!
//! ```toml
//! [dependencies]
//! # Use the URL from which you cloned this repository. `protoc` is not needed.
//! hcp-nodepool = { git = "https://example.com/hcp.git", features = ["kube"] }
//! k8s-openapi = { version = "0.29", features = ["latest"] } # required: chooses the Kubernetes version
//! kube = "5" # chooses the TLS library and its crypto provider
//! ```
//!
//! # Features
//!
//! | feature | default | adds |
//! | --- | --- | --- |
//! | `kube` | no | the module `kube`: rollouts and diagnoses through your `kube::Client` |
//!
//! The crates whose types are in signatures are re-exported. The crate `kube` is `hcp_core::kube`.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(
    not(feature = "kube"),
    allow(rustdoc::broken_intra_doc_links, reason = "the tasks link to optional items")
)]

mod capi;
mod config;
pub mod diagnosis;
pub mod drain;
mod handover;
mod hash;
#[cfg(feature = "kube")]
pub mod kube;
mod node;
mod node_inputs;
mod preview;
pub mod rollout;
pub mod scale;
pub mod simulate;
mod taints;
mod tuning;

pub use config::{ConfigError, ManifestRule, Manifests, check_config, hypershift_hash};
#[cfg(feature = "kube")]
pub use futures_util;
pub use handover::Handover;
pub use hash::config_hash;
pub use hcp_core;
pub use jiff;
pub use k8s_openapi;
pub use kube_core;
pub use preview::{Change, Effect, PoolError, Preview, Previews, preview, preview_all};
pub use serde_json;
pub use tuning::{
    AppliedRule, AppliedTuning, PoolTuning, TuningRule, check_tuning, check_tuning_of_each,
};

#[cfg(all(doctest, feature = "kube"))]
#[doc = include_str!("../README.md")]
struct Readme;
